// The frame of an object's page: its heading, and the tabs for a summary, events and YAML.
import { request } from '../lib/api.js';
import { ago } from '../lib/format.js';
import { renderSoon } from '../lib/render.js';
import { controllerOf, objectPath, pageOf, RESOURCES } from '../lib/resources.js';
import { use, watch } from '../lib/sources.js';
import { eventTable } from '../views/events.js';
import { h } from './dom.js';
import {
  badge,
  card,
  empty,
  facts,
  heading,
  labelChips,
  link,
  notice,
  sourceErrors,
} from './parts.js';
import { table } from './table.js';

export const watchEventsOf = ({ kind, metadata }) =>
  watch('events', metadata.namespace ?? '', {
    fieldSelector: `involvedObject.kind=${kind},involvedObject.name=${metadata.name}`,
  });

function eventsTab(object) {
  const source = watchEventsOf(object);
  // Earlier objects may have had the same name. Events of nodes may have the name as their UID.
  const rows = source.items.filter(
    ({ involvedObject: { uid } }) => !uid || object.kind === 'Node' || uid === object.metadata.uid,
  );
  return card('', eventTable({ id: 'object-events', source, rows, showObject: false }));
}

// Drops metadata.managedFields, as kubectl does.
const withoutManagedFields = yaml => yaml.replace(/^ {2}managedFields:\n(?: {2}[ -].*\n)*/m, '');

function yamlLine(line) {
  const [, indent, key, rest] = line.match(/^([ -]*)([\w./-]+:)( .*|)$/) ?? [];
  return h('div', key ? [indent, h('span.key', key), rest] : line || ' ');
}

function yamlTab(object) {
  const path = objectPath(object);
  const yaml = use(`yaml/${object.metadata.uid}`, () => ({ run() {} }));
  if (yaml.version !== object.metadata.resourceVersion && !yaml.loading) {
    Object.assign(yaml, { version: object.metadata.resourceVersion, loading: true });
    request(path, { accept: 'application/yaml' })
      .then(text => Object.assign(yaml, { text: withoutManagedFields(text), error: null }))
      .catch(error => {
        yaml.error = error;
      })
      .finally(() => {
        yaml.loading = false;
        renderSoon();
      });
  }
  return card(
    '',
    yaml.error && notice('warn', 'Cannot read the object.', yaml.error.message),
    yaml.text &&
      h(
        'div.code',
        { id: 'yaml', tabindex: 0, role: 'region', 'aria-label': 'YAML' },
        yaml.text.trimEnd().split('\n').map(yamlLine),
      ),
  );
}

export function detailsCard({ metadata }, ...rows) {
  const owner = controllerOf({ metadata });
  return card(
    'Details',
    facts(
      ...rows,
      [
        'Controlled by',
        owner && link(owner.kind, metadata.namespace, owner.name, `${owner.kind} ${owner.name}`),
      ],
      ['Created', ago(metadata.creationTimestamp)],
      ['Labels', labelChips(metadata.labels)],
    ),
  );
}

export const conditionsCard = ({ status: { conditions = [] } }) =>
  conditions.length > 0 &&
  card(
    'Conditions',
    table({
      id: 'conditions',
      noun: 'conditions',
      rows: conditions,
      columns: [
        { title: 'Type', cell: one => one.type },
        { title: 'Status', cell: one => one.status },
        { title: 'Reason', cell: one => one.reason },
        { title: 'Message', cell: one => one.message, class: 'wrap' },
        { title: 'Changed', cell: one => ago(one.lastTransitionTime), class: 'number' },
      ],
    }),
  );

// Each of `status`, `actions`, `summary` and the values of `tabs` is a function of the object.
export function detailPage(route, { status, actions, summary, tabs = {} }) {
  const { page: resource, namespace, name } = route;
  const { kind } = RESOURCES[resource];
  const source = watch(resource, namespace, { fieldSelector: `metadata.name=${name}` });
  const subtitle = namespace ? `${kind} in the namespace ${namespace}` : kind;
  const [object] = source.items;
  if (!object) {
    return [
      heading(name, subtitle),
      sourceErrors(source),
      !source.error &&
        card('', empty(source.loading ? 'Loading…' : `This ${kind} does not exist.`)),
    ];
  }
  const all = { Summary: summary, ...tabs, Events: eventsTab, YAML: yamlTab };
  const current = Object.keys(all).find(title => title.toLowerCase() === route.tab) ?? 'Summary';
  return [
    heading([name, status && badge(status(object))], subtitle, actions?.(object)),
    sourceErrors(source),
    h(
      'nav.tabs',
      { 'aria-label': 'Tabs' },
      Object.keys(all).map(title =>
        h(
          'a',
          {
            href: `${pageOf(kind, namespace, name)}/${title.toLowerCase()}`,
            'aria-current': title === current && 'page',
          },
          title,
        ),
      ),
    ),
    h('div.page', { key: current }, all[current](object)),
  ];
}
