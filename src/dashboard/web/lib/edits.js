// The requests behind the editor. A plan is the result of a dry run:
// { changes: [{ title, secret, note, diff }], conflicts: [text], apply() }.
import { request, sleep } from './api.js';
import { diffLines } from './diff.js';
import { discover } from './discovery.js';
import { resourcePath } from './resources.js';

const WRITE = 'fieldManager=skiff-dashboard&fieldValidation=Strict';
const YAML = 'application/yaml';

// Drops metadata.managedFields, as kubectl does.
export const withoutManagedFields = yaml =>
  yaml.replace(/^metadata:\n(?:(?: .*)?\n)*/m, metadata =>
    metadata.replace(/^ {2}managedFields:\n(?: {2}[ -].*\n)*/m, ''),
  );

export const readYaml = path => request(path, { accept: YAML }).then(withoutManagedFields);

// JavaScript would round an integer above 2^53.
function keepDigits(key, value, context) {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return value;
  return JSON.rawJSON ? JSON.rawJSON(context.source) : value;
}

const parse = text =>
  request('/manifest', { method: 'POST', type: YAML, text, reviver: keepDigits });
const isMap = value => Boolean(value) && Object.getPrototypeOf(value) === Object.prototype;
const member = (map, key) => (isMap(map) && Object.hasOwn(map, key) ? map[key] : undefined);

const canonical = value =>
  JSON.stringify(value ?? null, (key, one) =>
    isMap(one) ? Object.fromEntries(Object.entries(one).sort(([a], [b]) => (a < b ? -1 : 1))) : one,
  );

// Returns the JSON merge patch (RFC 7386) from `base` to `mine`, or undefined if they are equal.
// Calls onConflict for each patched field that has a third value in `live`. A list is one field.
function patchBetween(base, mine, live, onConflict, path = []) {
  if (canonical(base) === canonical(mine)) return undefined;
  if (!isMap(mine) || !isMap(base ?? {}) || !isMap(live ?? {})) {
    if (![base, mine].map(canonical).includes(canonical(live))) onConflict(path.join('.'), live);
    return mine ?? null;
  }
  const entries = [...new Set([...Object.keys(base ?? {}), ...Object.keys(mine)])].map(key => [
    key,
    patchBetween(...[base, mine, live].map(map => member(map, key)), onConflict, [...path, key]),
  ]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}

const identity = ({ apiVersion, kind, metadata }) =>
  canonical([apiVersion, kind, metadata?.namespace, metadata?.name]);

// Plans to change the fields in which `text` differs from `original`, as `kubectl edit` does.
export async function planEdit(path, original, text) {
  const [[base], objects] = await Promise.all([parse(original), parse(text)]);
  if (objects.length !== 1 || identity(objects[0] ?? {}) !== identity(base)) {
    throw new Error(
      'The text must be one object with the same apiVersion, kind, namespace and name. ' +
        'Use Create for other objects.',
    );
  }
  const secret = base.kind === 'Secret';
  objects[0].metadata.resourceVersion = base.metadata.resourceVersion;
  let reviewed = null; // The conflicts that the user has seen.
  async function send(query) {
    for (let attempt = 1; ; attempt++) {
      const before = await readYaml(path);
      const [live] = await parse(before);
      if (live.metadata.uid !== base.metadata.uid) {
        throw new Error(
          'The object was deleted and created again. Copy your text, and discard it.',
        );
      }
      const found = [];
      const body = patchBetween(base, objects[0], live, (...pair) => found.push(pair)) ?? {};
      if (reviewed !== null && found.length > 0 && canonical(found) !== reviewed) {
        throw new Error('Someone changed the same fields after your review. Review again.');
      }
      body.metadata = { ...body.metadata, resourceVersion: live.metadata.resourceVersion };
      try {
        const options = { method: 'PATCH', type: 'application/merge-patch+json', accept: YAML };
        return { before, found, after: await request(`${path}?${query}`, { ...options, body }) };
      } catch (error) {
        if (error.status !== 409 || attempt === 5) throw error;
      }
    }
  }
  const { before, found, after } = await send(`${WRITE}&dryRun=All`);
  reviewed = canonical(found);
  const diff = diffLines(before, withoutManagedFields(after));
  return {
    changes: [{ title: `${base.kind} ${base.metadata.name}`, diff }],
    conflicts: found.map(([field, value]) => {
      if (value === undefined) return `${field} was removed after you began.`;
      const shown = secret || typeof value === 'object' ? '' : ` to ${canonical(value)}`;
      return `${field} was changed${shown} after you began.`;
    }),
    apply: () => send(WRITE),
  };
}

const titleOf = ({ kind, metadata }) => `${kind} ${metadata.name ?? `${metadata.generateName}…`}`;

const findResource = (all, { apiVersion, kind }) =>
  all.find(one => one.api === apiVersion && one.kind === kind);

// Server-side apply; an object with only a generateName is created.
function applyObject(resource, object, query) {
  const { namespace, name } = object.metadata;
  return request(
    `${resourcePath(resource, namespace, name)}?${name ? query.apply : query.create}`,
    {
      method: name ? 'PATCH' : 'POST',
      type: name ? 'application/apply-patch+yaml' : 'application/json',
      accept: YAML,
      body: object,
    },
  );
}

function writeQuery(dryRun, force) {
  const create = dryRun ? `${WRITE}&dryRun=All` : WRITE;
  return { create, apply: `${create}&force=${force}` };
}

// `earlier` are the objects before this one in the manifest.
async function planObject(object, resource, earlier) {
  const change = { title: titleOf(object), secret: object.kind === 'Secret' };
  const { namespace, name } = object.metadata;
  const defines = one =>
    one.kind === 'CustomResourceDefinition' && one.spec?.names?.kind === object.kind;
  const later = what => ({ ...change, note: `It is checked when its ${what} has been applied.` });
  if (!resource) {
    if (earlier.some(defines)) return later('CustomResourceDefinition');
    throw new Error(`the cluster has no such kind in ${object.apiVersion}`);
  }
  if (!resource.global) change.title += ` in ${namespace}`;
  let before = '';
  try {
    if (name) before = await readYaml(resourcePath(resource, namespace, name));
  } catch (error) {
    if (error.status !== 404) throw error;
  }
  let after;
  try {
    after = await applyObject(resource, object, writeQuery(true, false));
  } catch (error) {
    const isItsNamespace = one => one.kind === 'Namespace' && one.metadata.name === namespace;
    if (error.status === 404 && earlier.some(isItsNamespace)) return later('namespace');
    if (error.status !== 409) throw error;
    change.conflict = `${change.title}: ${error.message}`;
    after = await applyObject(resource, object, writeQuery(true, true));
  }
  return { ...change, diff: diffLines(before, withoutManagedFields(after)) };
}

// A new CustomResourceDefinition takes a moment to be served.
async function awaitResource(object) {
  for (let attempt = 0; attempt < 40; attempt++) {
    const resource = findResource((await discover()).all, object);
    if (resource) return resource;
    await sleep(500);
  }
  throw new Error(`the cluster has no such kind in ${object.apiVersion}`);
}

// Plans to apply the objects of `text` in their order. `namespace` is for those that name none.
export async function planManifest(text, namespace) {
  const [objects, { all }] = await Promise.all([parse(text), discover()]);
  if (objects.length === 0) throw new Error('The text has no objects.');
  const place = (object, resource) => {
    if (resource && !resource.global) object.metadata.namespace ||= namespace;
    return resource;
  };
  const changes = [];
  for (const [index, object] of objects.entries()) {
    const { apiVersion, kind, metadata } = object ?? {};
    if (!apiVersion || !kind || !(metadata?.name || metadata?.generateName)) {
      throw new Error(`Object ${index + 1} needs apiVersion, kind and metadata.name.`);
    }
    const resource = place(object, findResource(all, object));
    changes.push(
      await planObject(object, resource, objects.slice(0, index)).catch(error => {
        throw new Error(`${titleOf(object)}: ${error.message}`);
      }),
    );
  }
  async function apply() {
    for (const [index, object] of objects.entries()) {
      try {
        const resource = place(object, findResource(all, object) ?? (await awaitResource(object)));
        await applyObject(resource, object, writeQuery(false, Boolean(changes[index].conflict)));
      } catch (error) {
        const done = objects.slice(0, index).map(titleOf).join(', ') || 'nothing';
        throw new Error(`${titleOf(object)}: ${error.message} (Applied before that: ${done}.)`);
      }
    }
  }
  return { changes, conflicts: changes.flatMap(one => one.conflict ?? []), apply };
}
