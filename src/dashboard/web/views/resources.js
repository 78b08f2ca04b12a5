// Every kind that the API server serves: the index, a kind's list, and the page of an object whose
// kind has no view of its own.
import { discovery } from '../lib/discovery.js';
import { count, number } from '../lib/format.js';
import { render } from '../lib/render.js';
import { apiPath, findResource } from '../lib/resources.js';
import { poll } from '../lib/sources.js';
import { searched, state } from '../lib/state.js';
import { conditionsCard, detailPage, detailsCard } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { manifestEditor } from '../ui/editor.js';
import { card, empty, heading, link, notice, scopeText, sourceErrors } from '../ui/parts.js';
import { concealed } from '../ui/secret.js';
import { ageColumn, namespaceColumn, sortBy, table } from '../ui/table.js';

const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json';
const FIRST_ROWS = 500;
const LONG_CELL = 24; // Characters. A column that wraps has a minimum width.
const limits = new Map(); // How many rows the user has asked for, by resource.

const listHref = key => `#/resources/${encodeURIComponent(key)}`;

function indexPage() {
  const source = discovery();
  const kinds = searched(
    source.all
      .filter(one => one.key && one.verbs.includes('list'))
      .map(one => ({ ...one, metadata: { name: one.kind } })),
    one => `${one.plural} ${one.api} ${one.shortNames.join(' ')}`,
  );
  const groups = sortBy([...new Set(kinds.map(one => one.group))], group => group);
  const groupCard = group =>
    h(
      'section.card',
      { key: group },
      h('h2', group || 'core'),
      h(
        'div.kinds',
        sortBy(
          kinds.filter(one => one.group === group),
          one => one.kind,
        ).map(one => h('a', { href: listHref(one.key), title: one.api }, one.kind)),
      ),
    );
  return [
    heading('Resources', 'Every kind that the cluster serves, custom resources included'),
    sourceErrors(source),
    source.stale.length > 0 && notice('warn', 'Some APIs do not answer.', source.stale.join(', ')),
    groups.length === 0 &&
      !source.error &&
      card('', empty(source.loading ? 'Loading…' : 'No kinds match the search.')),
    h('div.kind-groups', groups.map(groupCard)),
  ];
}

const cellText = value =>
  typeof value === 'object' && value ? JSON.stringify(value) : String(value ?? '');

// The server's columns, except for those that the dashboard has for every kind.
const serverColumns = (definitions = [], rows = []) =>
  definitions.flatMap(({ name, type, priority }, index) => {
    if (priority > 0 || ['name', 'age', 'created at'].includes(name.toLowerCase())) return [];
    const numeric = ['integer', 'number'].includes(type);
    const cell = row => cellText(row.cells[index]);
    return {
      title: name,
      class: numeric ? 'number' : rows.some(row => cell(row).length > LONG_CELL) ? 'wrap' : '',
      cell,
      sort: numeric ? row => Number(cell(row)) || 0 : cell,
    };
  });

function listPage(key, { kind, api, global }) {
  const limit = limits.get(key) ?? FIRST_ROWS;
  const source = poll(`${apiPath(key, state.namespace)}?limit=${limit}`, 2000, { accept: TABLE });
  source.resource = key;
  const { columnDefinitions, rows, items, metadata } = source.value ?? {};
  // A server that has no Table for the kind returns a plain list.
  const all =
    rows?.map(({ cells, object }) => ({ cells, metadata: object.metadata })) ??
    items?.map(one => ({ cells: [], metadata: one.metadata })) ??
    [];
  const more = () => {
    limits.set(key, 4 * limit);
    render();
  };
  return [
    heading(kind, `${api}, ${global ? 'cluster-wide' : scopeText()}`),
    metadata?.continue &&
      notice(
        'idle',
        `The list and the search cover the first ${number(all.length)} objects.`,
        h('button.link', { onclick: more }, 'Load more'),
      ),
    card(
      '',
      table({
        id: `list-${key}`,
        noun: 'objects',
        sources: [source],
        rows: searched(all, row => row.cells.map(cellText).join(' ')),
        columns: [
          {
            title: 'Name',
            class: 'name',
            cell: ({ metadata: { namespace, name } }) => link(kind, namespace, name, name, api),
            sort: row => row.metadata.name,
          },
          !global && namespaceColumn,
          ...serverColumns(columnDefinitions, all),
          ageColumn,
        ],
      }),
    ),
  ];
}

function whenServed(key, page) {
  const source = discovery();
  const resource = findResource(key);
  if (resource) return page(resource);
  if (source.error) return sourceErrors(source);
  return empty(source.loading ? 'Loading…' : `The cluster has no resource ${key}.`);
}

export const resourcesPage = ({ namespace: key }) =>
  key ? whenServed(key, resource => listPage(key, resource)) : indexPage();

function decoded(base64) {
  const bytes = Uint8Array.from(atob(base64), character => character.charCodeAt(0));
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return `${count(bytes.length, 'byte')} of binary data, in Base64: ${base64}`;
  }
}

function dataCard({ apiVersion, kind, data, binaryData }) {
  if (apiVersion !== 'v1' || !['Secret', 'ConfigMap'].includes(kind)) return null;
  const code = text => h('div.code', text || ' ');
  const entries = [
    ...Object.entries(data ?? {}).map(([key, value]) => [
      key,
      kind === 'Secret'
        ? concealed(`data/${key}`, 'Show the value', () => code(decoded(value ?? '')))
        : code(value),
    ]),
    ...Object.entries(binaryData ?? {}).map(([key, value]) => [key, code(decoded(value))]),
  ];
  return card(
    'Data',
    entries.length === 0 && empty('No keys.'),
    entries.map(([key, value]) => h('div.field', { key }, h('span.title', key), value)),
  );
}

// The columns that `kubectl get -o wide` prints for the object.
function printedFacts({ page, namespace, name }) {
  const { columnDefinitions = [], rows } =
    poll(apiPath(page, namespace, name), 3000, { accept: TABLE }).value ?? {};
  return serverColumns(columnDefinitions.map(one => ({ ...one, priority: 0 }))).map(column => [
    column.title,
    rows?.[0] && column.cell(rows[0]),
  ]);
}

export const resourcePage = route =>
  whenServed(route.page, ({ api }) =>
    detailPage(route, {
      summary: object => [
        detailsCard(
          object,
          ['API version', h('a', { href: listHref(route.page) }, api)],
          ...printedFacts(route),
        ),
        dataCard(object),
        conditionsCard(object),
      ],
    }),
  );

export const createPage = () => [
  heading(
    'Create',
    'Creates or updates the objects of a YAML or JSON manifest, by server-side apply',
  ),
  manifestEditor(),
];
