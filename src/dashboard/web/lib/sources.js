// Shared sources of live data. A view asks for one on every render; the first call starts it, and
// it stops when nobody has asked for a while. Every source has `loading` and `error`.
import { request, sleep } from './api.js';
import { Informer } from './informer.js';
import { renderSoon } from './render.js';
import { groupOf, RESOURCES } from './resources.js';
import { state } from './state.js';

const LINGER_MS = 30000;
const MAX_SOURCES = 80; // Browsers allow about 200 WebSockets.
const running = new Map();

function stop(key) {
  running.get(key).controller.abort();
  running.delete(key);
}

setInterval(() => {
  for (const [key, { used }] of running) if (performance.now() - used > LINGER_MS) stop(key);
}, 5000);

// `create` returns an object with run(abortSignal).
export function use(key, create) {
  let entry = running.get(key);
  if (!entry) {
    entry = { source: create(), controller: new AbortController() };
    entry.source.run(entry.controller.signal);
  }
  entry.used = performance.now();
  running.delete(key); // The map is ordered by last use.
  running.set(key, entry);
  const [oldestKey, oldest] = running.entries().next().value;
  if (running.size > MAX_SOURCES && entry.used - oldest.used > 3000) stop(oldestKey);
  return entry.source;
}

// The objects of a resource, in `items`. `query` may hold a labelSelector and a fieldSelector.
export function watch(resource, namespace = state.namespace, query = {}) {
  if (RESOURCES[resource].global) namespace = '';
  return use(
    JSON.stringify([resource, namespace, query]),
    () => new Informer(resource, namespace, query),
  );
}

// The latest response of a request that is repeated, in `value`. Slow responses lower the rate.
export function poll(path, intervalMs, options) {
  return use(JSON.stringify([path, options]), () => ({
    loading: true,
    error: null,
    value: null,
    async run(signal) {
      while (!signal.aborted) {
        const start = performance.now();
        try {
          Object.assign(this, { value: await request(path, options), error: null });
        } catch (error) {
          Object.assign(this, { value: null, error });
        }
        this.loading = false;
        renderSoon();
        await sleep(Math.min(Math.max(intervalMs, 10 * (performance.now() - start)), 30000));
      }
    },
  }));
}

// False only if the API server has said that the user may not do this.
export function may(verb, key, namespace, subresource = '', name = '') {
  const { api, plural: resource } = RESOURCES[key];
  const group = groupOf(api);
  const body = {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    spec: { resourceAttributes: { verb, group, resource, subresource, namespace, name } },
  };
  const review = poll('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', 30000, {
    method: 'POST',
    body,
  });
  return review.value?.status.allowed ?? true;
}

export const isConnectionError = error => [0, 401, 502].includes(error?.status);

// Why the cluster cannot be reached, or undefined.
export function connectionError() {
  for (const { source, used } of running.values()) {
    const inUse = source instanceof Informer && performance.now() - used < 2000;
    if (inUse && isConnectionError(source.error)) return source.error;
  }
}

// Caches a function of one object for as long as the object lives.
export function memoize(compute) {
  const cache = new WeakMap();
  return object => {
    if (!cache.has(object)) cache.set(object, compute(object));
    return cache.get(object);
  };
}
