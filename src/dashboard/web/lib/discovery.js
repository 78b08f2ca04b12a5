// The kinds that the API server serves, from aggregated discovery.
import { request, sleep } from './api.js';
import { renderSoon } from './render.js';
import { registerResource } from './resources.js';
import { use } from './sources.js';

const ACCEPT = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
const INTERVAL_MS = 10000;

// Resolves to the resources of all versions. `key` is set on the preferred version of each, and is
// its name in RESOURCES. `stale` names the API versions whose server does not answer.
export async function discover() {
  const lists = await Promise.all(['/api', '/apis'].map(path => request(path, { accept: ACCEPT })));
  const [all, stale, seen] = [[], [], new Set()];
  for (const { metadata, versions = [] } of lists.flatMap(list => list.items)) {
    const group = metadata?.name ?? '';
    for (const { version, resources = [], freshness } of versions) {
      const api = group ? `${group}/${version}` : version;
      if (freshness === 'Stale') stale.push(api);
      for (const { resource, responseKind, scope, verbs, shortNames = [] } of resources) {
        if (!responseKind?.kind) continue;
        const { kind } = responseKind;
        const one = { plural: resource, kind, api, group, global: scope === 'Cluster', shortNames };
        one.verbs = verbs ?? [];
        if (!seen.has(`${resource}.${group}`)) one.key = registerResource(one);
        seen.add(`${resource}.${group}`);
        all.push(one);
      }
    }
  }
  return { all, stale };
}

export const discovery = () =>
  use('discovery', () => ({
    resource: 'the API groups',
    loading: true,
    error: null,
    all: [],
    stale: [],
    async run(signal) {
      while (!signal.aborted) {
        try {
          Object.assign(this, await discover(), { error: null });
        } catch (error) {
          this.error = error;
        }
        this.loading = false;
        renderSoon();
        await sleep(INTERVAL_MS);
      }
    },
  }));
