// The frame of an object's page: its heading, and the tabs Summary, Events, YAML and Edit.
import { request } from '../lib/api.js';
import { discovery } from '../lib/discovery.js';
import { readYaml } from '../lib/edits.js';
import { ago } from '../lib/format.js';
import { renderSoon } from '../lib/render.js';
import {
  apiPath,
  controllerOf,
  objectPath,
  pageOf,
  resourceOf,
  RESOURCES,
} from '../lib/resources.js';
import { may, use, watch } from '../lib/sources.js';
import { eventTable } from '../views/events.js';
import { confirmButton, inputField } from './dialog.js';
import { h } from './dom.js';
import { hasDraft, objectEditor } from './editor.js';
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
import { concealed } from './secret.js';
import { table } from './table.js';

// Deleting one of these destroys more than the object, so the user must type its name.
const CONSEQUENCES = {
  namespaces: 'Everything in the namespace is deleted too.',
  nodes: 'Its pods are deleted too.',
  persistentvolumeclaims: 'The data of its volume may be deleted too.',
  persistentvolumes: 'Its data may be deleted too.',
  'customresourcedefinitions.apiextensions.k8s.io': 'All objects of this kind are deleted too.',
};

const escapeField = value => value.replace(/[\\,=]/g, '\\$&');

const watchEventsOf = ({ kind, metadata }) =>
  watch('events', metadata.namespace ?? '', {
    fieldSelector: `involvedObject.kind=${kind},involvedObject.name=${escapeField(metadata.name)}`,
  });

// Earlier objects may have had the same name. Events of nodes may have the name as their UID.
export const eventsOf = object =>
  watchEventsOf(object).items.filter(
    ({ involvedObject: { uid } }) => !uid || object.kind === 'Node' || uid === object.metadata.uid,
  );

function eventsTab(object) {
  const [source, rows] = [watchEventsOf(object), eventsOf(object)];
  return card('', eventTable({ id: 'object-events', source, rows, showObject: false }));
}

export function deleteButton(object, name = object.metadata.name, explanation) {
  const { apiVersion, kind, metadata } = object;
  const resource = resourceOf(kind, apiVersion);
  const owner = controllerOf(object);
  const consequence = CONSEQUENCES[resource];
  const obstacle =
    !may('delete', resource, metadata.namespace, '', metadata.name) &&
    `You do not have permission to delete this ${kind}.`;
  explanation ??= owner
    ? `Its ${owner.kind} may create a replacement.`
    : `The ${kind} is deleted, with the objects that it owns. This cannot be undone.`;
  return confirmButton('Delete', name, obstacle, {
    danger: true,
    body: [
      h('p', consequence ?? explanation),
      consequence && inputField(`Type ${name} to confirm`, 'typed', '', { autocomplete: 'off' }),
    ],
    run: async form => {
      if (consequence && form.elements.typed.value !== name) throw new Error('The name differs.');
      // Without a policy, the pods of a Job or a ReplicationController would be left running.
      const body = { preconditions: { uid: metadata.uid }, propagationPolicy: 'Background' };
      await request(objectPath(object), { method: 'DELETE', body });
      return `Deleting ${name}.`;
    },
  });
}

function yamlLine(line) {
  const [, indent, key, rest] = line.match(/^([ -]*)([\w./-]+:)( .*|)$/) ?? [];
  return h('div', key ? [indent, h('span.key', key), rest] : line || ' ');
}

function yamlTab(object) {
  const path = objectPath(object);
  // Some kinds, such as NodeMetrics, have neither a UID nor a resource version.
  const yaml = use(`yaml${path}/${object.metadata.uid}`, () => ({ version: null, run() {} }));
  if (yaml.version !== object.metadata.resourceVersion && !yaml.loading) {
    Object.assign(yaml, { version: object.metadata.resourceVersion, loading: true });
    readYaml(path)
      .then(text => Object.assign(yaml, { text, error: null }))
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
  if (owner && !resourceOf(owner.kind, owner.apiVersion)) discovery();
  return card(
    'Details',
    facts(
      ...rows,
      [
        'Controlled by',
        owner &&
          link(
            owner.kind,
            metadata.namespace,
            owner.name,
            `${owner.kind} ${owner.name}`,
            owner.apiVersion,
          ),
      ],
      ['Created', ago(metadata.creationTimestamp)],
      ['Deletion waits for', metadata.deletionTimestamp && metadata.finalizers?.join(', ')],
      ['Labels', labelChips(metadata.labels)],
    ),
  );
}

export const conditionsCard = ({ status: { conditions } }) =>
  Array.isArray(conditions) &&
  conditions.length > 0 &&
  card(
    'Conditions',
    table({
      id: 'conditions',
      noun: 'conditions',
      rows: conditions.filter(Boolean),
      columns: [
        { title: 'Type', cell: one => one.type },
        { title: 'Status', cell: one => String(one.status ?? '') },
        { title: 'Reason', cell: one => one.reason },
        { title: 'Message', cell: one => one.message, class: 'wrap' },
        { title: 'Changed', cell: one => ago(one.lastTransitionTime), class: 'number' },
      ],
    }),
  );

// Each of `status`, `actions`, `summary` and the values of `tabs` is a function of the object.
export function detailPage(route, { status, actions, summary, tabs = {} }) {
  const { page: resource, namespace, name } = route;
  const { kind, api, verbs = ['patch', 'delete'] } = RESOURCES[resource];
  const source = watch(resource, namespace, {
    fieldSelector: `metadata.name=${escapeField(name)}`,
  });
  const subtitle = namespace ? `${kind} in the namespace ${namespace}` : kind;
  const object = source.items.find(one => one.metadata.name === name);
  const [path, address] = [apiPath(resource, namespace, name), pageOf(kind, namespace, name, api)];
  const guarded = tab => one =>
    resource === 'secrets'
      ? concealed('yaml', 'Show the YAML with its values', () => tab(one))
      : tab(one);
  const editTab = guarded(() => objectEditor(path, address));
  if (!object) {
    return [
      heading(name, subtitle),
      sourceErrors(source),
      !source.error &&
        card('', empty(source.loading ? 'Loading…' : `This ${kind} does not exist.`)),
      // The key is that of the tab, so the editor keeps its focus when the object is deleted.
      route.tab === 'edit' &&
        !source.loading &&
        hasDraft(path) &&
        h('div.page', { key: 'Edit' }, editTab()),
    ];
  }
  const all = { Summary: summary, ...tabs, Events: eventsTab, YAML: guarded(yamlTab) };
  if (verbs.includes('patch')) all.Edit = editTab;
  const current = Object.keys(all).find(title => title.toLowerCase() === route.tab) ?? 'Summary';
  return [
    heading(
      [name, status && badge(status(object))],
      subtitle,
      actions?.(object),
      verbs.includes('delete') && deleteButton(object),
    ),
    sourceErrors(source),
    h(
      'nav.tabs',
      { 'aria-label': 'Tabs' },
      Object.keys(all).map(title =>
        h(
          'a',
          {
            href: `${address}/${title.toLowerCase()}`,
            'aria-current': title === current && 'page',
          },
          title,
        ),
      ),
    ),
    h('div.page', { key: current }, all[current](object)),
  ];
}
