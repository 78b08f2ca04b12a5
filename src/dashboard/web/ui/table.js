// A sortable table that shows one page of its rows at a time.
import { age, number } from '../lib/format.js';
import { render } from '../lib/render.js';
import { state } from '../lib/state.js';
import { h } from './dom.js';
import { dash, empty, objectLink, sourceErrors } from './parts.js';

const collator = new Intl.Collator('en', { numeric: true });
const settings = new Map(); // The order and page of each table, by id.

// A column is { title, cell(row), sort(row), class }. Only `title` and `cell` are required.
export const nameColumn = {
  title: 'Name',
  cell: objectLink,
  class: 'name',
  sort: row => row.metadata.name,
};
export const namespaceColumn = {
  title: 'Namespace',
  cell: row => row.metadata.namespace,
  sort: row => row.metadata.namespace,
};
export const ageColumn = {
  title: 'Age',
  class: 'number',
  cell: row => age(row.metadata.creationTimestamp),
  sort: row => -Date.parse(row.metadata.creationTimestamp),
};

function settingsOf(id, order) {
  if (!settings.has(id)) settings.set(id, { order, reversed: false, page: 0 });
  const chosen = settings.get(id);
  const scope = `${location.hash}\n${state.namespace}\n${state.search}`;
  if (chosen.scope !== scope) Object.assign(chosen, { scope, page: 0 });
  return chosen;
}

export function sortBy(rows, keyOf, reversed = false) {
  const compare = (a, b) => (typeof a === 'string' ? collator.compare(a, b) : a - b);
  return rows
    .map(row => [keyOf(row), row])
    .sort(([a], [b]) => (reversed ? compare(b, a) : compare(a, b)))
    .map(([, row]) => row);
}

// Returns the rows of the current page, and the buttons that turn it.
export function paginate(id, rows, size) {
  const chosen = settingsOf(id);
  const last = Math.max(Math.ceil(rows.length / size) - 1, 0);
  const page = (chosen.page = Math.min(chosen.page, last));
  const shown = rows.slice(page * size, (page + 1) * size);
  const turn = (text, to) =>
    h(
      'button',
      {
        'aria-disabled': (to < 0 || to > last) && 'true',
        onclick: () => {
          chosen.page = Math.max(to, 0);
          render();
        },
      },
      text,
    );
  const range = `${number(page * size + 1)}–${number(page * size + shown.length)}`;
  return [
    shown,
    last > 0 &&
      h(
        'div.pager',
        h('span.muted', `${range} of ${number(rows.length)}`),
        turn('Previous', page - 1),
        turn('Next', page + 1),
      ),
  ];
}

function headerCell(column, chosen) {
  const active = chosen.order === column.title;
  const onclick = () => {
    Object.assign(chosen, { order: column.title, reversed: active && !chosen.reversed, page: 0 });
    render();
  };
  return h(
    'th',
    {
      scope: 'col',
      class: column.class,
      'aria-sort': active && (chosen.reversed ? 'descending' : 'ascending'),
    },
    column.sort ? h('button', { onclick }, column.title) : column.title,
  );
}

// `noun` is plural. `sources` are where the rows come from; `order` is the title of a column.
export function table({ id, noun, rows, columns, sources = [], order = 'Name', pageSize = 50 }) {
  const errors = sourceErrors(...sources);
  if (rows.length === 0) {
    if (sources.some(source => source.loading)) return [errors, empty('Loading…')];
    if (sources.length > 0 && sources.every(source => source.error)) return [errors];
    return [errors, empty(state.search ? `No ${noun} match the search.` : `No ${noun}.`)];
  }
  columns = columns.filter(Boolean);
  const chosen = settingsOf(id, order);
  const sort = columns.find(column => column.title === chosen.order)?.sort;
  const [shown, pager] = paginate(id, sort ? sortBy(rows, sort, chosen.reversed) : rows, pageSize);
  const cell = (column, row) => {
    const content = column.cell(row);
    return h('td', { class: column.class }, content || content === 0 ? content : dash());
  };
  return [
    errors,
    h(
      'div.table',
      { id },
      h(
        'table',
        { 'aria-label': noun },
        h(
          'thead',
          h(
            'tr',
            columns.map(column => headerCell(column, chosen)),
          ),
        ),
        h(
          'tbody',
          shown.map(row =>
            h(
              'tr',
              { key: row.metadata?.uid },
              columns.map(column => cell(column, row)),
            ),
          ),
        ),
      ),
    ),
    pager,
  ];
}
