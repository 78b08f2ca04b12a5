// The overview's cards for the last backup and for each server's manifest directory. The servers
// keep both states in ConfigMaps of kube-system.
import { ago, count } from '../lib/format.js';
import { watch } from '../lib/sources.js';
import { h } from '../ui/dom.js';
import { badge, facts, notice } from '../ui/parts.js';
import { sortBy } from '../ui/table.js';

const STALE_MS = 15 * 60000; // A server renews the state of its directory every five minutes.
const MAX_LINES = 3;
const BACKUP_STATES = {
  complete: { text: 'Complete', tone: 'good' },
  incomplete: { text: 'Incomplete', tone: 'warn' },
  partial: { text: 'Partial', tone: 'bad' },
  failed: { text: 'Failed', tone: 'bad' },
};

const when = time => time && h('span', { title: time }, ago(time));

// `text` has one problem a line. `total` counts also the problems that it omits.
function problemList(tone, text = '', total = 0) {
  const lines = text.split('\n').filter(Boolean);
  const more = Math.max(total, lines.length) - MAX_LINES;
  return (
    lines.length > 0 &&
    h(
      'div.notice',
      { class: tone },
      lines.slice(0, MAX_LINES).map(line => h('span', line)),
      more > 0 && h('span.muted', `The events have ${count(more, 'more problem')}.`),
    )
  );
}

function backupState(data) {
  const text = data.lastAttemptState || 'Unknown';
  const status = BACKUP_STATES[text] ?? { text, tone: 'warn' };
  return [
    facts(
      ['Last attempt', [badge(status), ' ', when(data.lastAttemptTime)]],
      ['Last usable backup', when(data.lastBackupTime) || 'None recorded'],
      ['Server', data.lastBackupServer],
      ['Name', data.lastBackupName],
    ),
    problemList(status.tone, data.lastAttemptMessage),
  ];
}

function directoryState(data) {
  const failing = Number(data.failingFiles ?? 0);
  const stale = !(Date.now() - Date.parse(data.time) < STALE_MS);
  let status = { text: 'Applied', tone: 'good' };
  if (failing > 0) status = { text: count(failing, 'problem'), tone: 'bad' };
  if (stale) status = { text: 'Not reporting', tone: 'warn' };
  const [objects, files] = [Number(data.objects ?? 0), Number(data.files ?? 0)];
  return [
    facts(
      ['State', [badge(status), ' ', when(data.time)]],
      ['Contents', `${count(objects, 'object')} in ${count(files, 'file')}`],
      ['Server', data.server],
      ['Directory', data.directory],
    ),
    stale &&
      notice('warn', 'The server is down, has a full disk, or no longer has --manifest-dir.'),
    problemList('bad', data.problems, failing),
  ];
}

function stateCard(id, title, query, show, absent) {
  const { items, loading, error } = watch('configmaps', 'kube-system', query);
  const states = items.map(one => one.data ?? {});
  let body = sortBy(states, data => data.server ?? '').map(show);
  if (states.length === 0) body = h('p.muted', loading ? 'Loading…' : absent);
  if (error) body = h('p.muted', error.status === 403 ? 'No permission' : 'Unavailable');
  return h('section.card', { id }, h('h2', title), body);
}

export const operationsCards = () =>
  h(
    'div.columns',
    stateCard(
      'backup-state',
      'Backups',
      { fieldSelector: 'metadata.name=skiff-backup-status' },
      backupState,
      'No backup has been recorded.',
    ),
    stateCard(
      'manifest-state',
      'Manifest directory',
      { labelSelector: 'skiff.dev/manifest-status' },
      directoryState,
      'No server reports a manifest directory.',
    ),
  );
