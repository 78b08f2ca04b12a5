// Events, newest first.
import { ago } from '../lib/format.js';
import { eventTime } from '../lib/pod_problems.js';
import { watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { h } from '../ui/dom.js';
import { badge, card, heading, link, scopeText } from '../ui/parts.js';
import { table } from '../ui/table.js';

export function eventTable({ id, source, rows, showObject = true, noun = 'events', pageSize }) {
  const repeats = event => event.series?.count ?? event.count ?? 1;
  return table({
    id,
    noun,
    rows,
    pageSize,
    sources: [source],
    order: 'Last seen',
    columns: [
      {
        title: 'Reason',
        sort: event => event.reason ?? '',
        cell: event =>
          badge({ text: event.reason, tone: event.type === 'Warning' ? 'warn' : 'idle' }),
      },
      showObject && {
        title: 'Object',
        class: 'name',
        sort: event => event.involvedObject.name ?? '',
        cell: ({ involvedObject: { apiVersion, kind, namespace, name } }) => [
          h('span.muted', `${kind} `),
          link(kind, namespace, name, name, apiVersion),
        ],
      },
      { title: 'Message', class: 'wrap', cell: event => event.message },
      { title: 'Count', class: 'number', cell: repeats, sort: event => -repeats(event) },
      {
        title: 'Last seen',
        class: 'number',
        cell: event => ago(eventTime(event)),
        sort: event => -Date.parse(eventTime(event)),
      },
    ],
  });
}

export function eventsPage() {
  const source = watch('events');
  const rows = searched(source.items, one => `${one.type} ${one.reason} ${one.message}`);
  return [
    heading('Events', `What has happened ${scopeText()}`),
    card('', eventTable({ id: 'events', source, rows })),
  ];
}
