// The Raft members of the control plane.
import { number } from '../lib/format.js';
import { poll } from '../lib/sources.js';
import { state } from '../lib/state.js';
import { h } from '../ui/dom.js';
import { badge, card, facts, heading, notice, sourceErrors } from '../ui/parts.js';
import { table } from '../ui/table.js';

function roleOf({ leader, voter }) {
  if (leader) return { text: 'Leader', tone: 'blue' };
  return { text: voter ? 'Follower' : 'Learner', tone: 'idle' };
}

function healthOf({ active }) {
  if (active === undefined) return h('span.muted', 'Known only to the leader');
  return badge(active ? { text: 'Active', tone: 'good' } : { text: 'Unreachable', tone: 'bad' });
}

export function membersPage() {
  const title = heading('Members', 'The servers that replicate the control plane with Raft');
  const source = { ...poll('/skiff/members', 2000), resource: 'members' };
  if (source.error?.status === 404) {
    return [
      title,
      notice(
        'idle',
        'This API server does not report its members.',
        'It is an earlier release of Skiff or another Kubernetes distribution.',
      ),
    ];
  }
  if (source.error) return [title, sourceErrors(source)];
  const { members = [], term, revision } = source.value ?? {};
  const voters = members.filter(member => member.voter).length;
  const wanted = state.search.trim().toLowerCase();
  return [
    title,
    source.value &&
      !members.some(member => member.leader) &&
      notice(
        'bad',
        'There is no leader.',
        'The cluster cannot serve until a majority of the voters reach each other.',
      ),
    source.value &&
      card(
        '',
        facts(
          ['Version', poll('/version', 30000).value?.gitVersion],
          ['Voters', voters],
          ['Failures tolerated', Math.max(Math.floor((voters - 1) / 2), 0)],
          ['Raft term', number(term)],
          ['Revision', number(revision)],
        ),
      ),
    card(
      '',
      table({
        id: 'members',
        noun: 'members',
        sources: [source],
        rows: members.filter(one => `${one.name} ${one.address}`.includes(wanted)),
        columns: [
          {
            title: 'Name',
            class: 'name',
            sort: one => one.name,
            cell: one =>
              one.name ? [one.name, one.self && h('span.muted', ' (this server)')] : 'This server',
          },
          { title: 'Role', cell: one => badge(roleOf(one)) },
          { title: 'Health', cell: healthOf },
          { title: 'Peer address', cell: one => one.address },
          { title: 'Entries behind', class: 'number', cell: one => one.behind },
        ],
      }),
    ),
  ];
}
