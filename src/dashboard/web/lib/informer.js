// An informer: lists a resource, follows its watch, and lists again when the history is gone.
import { ApiError, request, sleep, streamLines } from './api.js';
import { renderSoon } from './render.js';
import { apiPath, RESOURCES } from './resources.js';

const RETRY_MS = 2000;
const RENEW_MS = 120000; // A connection that broke silently is noticed when the watch is renewed.
const DENIED_RETRY_MS = 15000;

export class Informer {
  loading = true;
  error = null;
  #objects = new Map();
  #items = null;
  #version = '';

  constructor(resource, namespace, query) {
    this.resource = resource;
    this.path = more =>
      `${apiPath(resource, namespace)}?${new URLSearchParams({ ...query, ...more })}`;
  }

  // The same array until something changes.
  get items() {
    return (this.#items ??= [...this.#objects.values()]);
  }

  async run(signal) {
    while (!signal.aborted) {
      try {
        if (!this.#version) await this.#list();
        if (RESOURCES[this.resource].verbs?.includes('watch') === false) {
          this.#version = '';
          await sleep(DENIED_RETRY_MS);
          continue;
        }
        await this.#watch(AbortSignal.any([signal, AbortSignal.timeout(RENEW_MS)]));
        await sleep(250);
      } catch (error) {
        this.#version = '';
        this.loading = false;
        this.error = error;
        const denied = [403, 404].includes(error.status);
        if (denied && !error.inWatch) this.#replace([]);
        renderSoon();
        await sleep(denied ? DENIED_RETRY_MS : RETRY_MS);
      }
    }
  }

  #store(object) {
    const { kind, api } = RESOURCES[this.resource];
    Object.assign(object, { kind, apiVersion: api }); // The items of a list have neither.
    object.status ??= {};
    this.#objects.set(object.metadata.uid ?? object, object);
  }

  #replace(objects) {
    this.#objects.clear();
    for (const object of objects) this.#store(object);
    this.#items = null;
  }

  async #list() {
    const list = await request(this.path());
    this.#replace(list.items ?? []);
    this.#version = list.metadata.resourceVersion;
    this.loading = false;
    this.error = null;
    renderSoon();
  }

  async #watch(signal) {
    const path = this.path({ watch: 1, allowWatchBookmarks: true, resourceVersion: this.#version });
    let failure = null;
    try {
      await streamLines(path, signal, lines => {
        for (const line of lines.filter(Boolean)) {
          const { type, object } = JSON.parse(line);
          if (type === 'ERROR') failure = new ApiError(object.code, object.message ?? '');
          else this.#apply(type, object);
        }
      });
    } catch (error) {
      failure = error;
    }
    if (failure?.status === 410) this.#version = '';
    else if (failure) throw Object.assign(failure, { inWatch: true });
  }

  #apply(type, object) {
    this.#version = object.metadata.resourceVersion;
    if (type === 'BOOKMARK') return;
    if (type === 'DELETED') this.#objects.delete(object.metadata.uid);
    else this.#store(object);
    this.#items = null;
    renderSoon();
  }
}
