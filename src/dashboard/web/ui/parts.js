// Small building blocks of the views. A tone is 'good', 'warn', 'bad' or 'idle'.
import { pageOf } from '../lib/resources.js';
import { isConnectionError } from '../lib/sources.js';
import { state } from '../lib/state.js';
import { h } from './dom.js';

export const badge = ({ text, tone }) => h('span.badge', { class: tone }, text);
export const empty = text => h('p.empty', text);
export const dash = () => h('span.muted', '–');

export const notice = (tone, title, detail) =>
  h('div.notice', { class: tone }, h('strong', title), detail && h('span', detail));

export const heading = (title, subtitle, ...actions) =>
  h(
    'div.heading',
    h('div', h('h1', title), subtitle && h('p.muted', subtitle)),
    h('div.actions', actions),
  );

export const card = (title, ...children) => h('section.card', title && h('h2', title), children);

export const scopeText = () =>
  state.namespace ? `in the namespace ${state.namespace}` : 'in all namespaces';

export function link(kind, namespace, name, text = name, apiVersion) {
  const href = pageOf(kind, namespace, name, apiVersion);
  return href ? h('a', { href }, text) : text;
}

export const objectLink = ({ kind, metadata }) => link(kind, metadata.namespace, metadata.name);

export const chips = (texts = []) =>
  texts.length > 0 &&
  h(
    'span.chips',
    texts.map(text => h('span.chip', text)),
  );

export const labelChips = (labels = {}) =>
  chips(Object.entries(labels).map(([key, value]) => `${key}=${value}`));

// A definition list of the rows [name, value] that have a value.
export const facts = (...rows) =>
  h(
    'dl.facts',
    rows.map(([name, value]) => (value || value === 0) && h('div', h('dt', name), h('dd', value))),
  );

export function bar(fraction, tone) {
  const width = `${Math.min(Math.max(fraction || 0, 0), 1) * 100}%`;
  return h('span.bar', { class: tone, 'aria-hidden': 'true' }, h('span', { style: { width } }));
}

export const progress = (done, total, tone) =>
  h('span.progress', h('span', `${done}/${total}`), bar(done / total, tone));

// Explains the sources that failed. The shell reports a lost connection once for all of them.
export function sourceErrors(...sources) {
  const failed = sources.filter(({ error }) => error && !isConnectionError(error));
  const denied = failed.filter(({ error }) => error.status === 403);
  const verb = denied.every(({ error }) => error.inWatch) ? 'watch' : 'list';
  return [
    denied.length > 0 &&
      notice(
        'idle',
        `You do not have permission to ${verb} ${denied.map(one => one.resource).join(', ')}.`,
        denied[0].error.message,
      ),
    failed
      .filter(source => !denied.includes(source))
      .map(({ resource, error }) => notice('bad', `Cannot read ${resource}.`, error.message)),
  ];
}
