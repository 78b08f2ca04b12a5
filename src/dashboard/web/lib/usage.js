// CPU and memory from metrics.k8s.io.
import { quantity, sum } from './format.js';
import { record } from './history.js';
import { memoize, poll } from './sources.js';
import { state } from './state.js';

const API = '/apis/metrics.k8s.io/v1beta1';
const INTERVAL_MS = 3000;
const MAX_NODE_HISTORIES = 50; // In larger clusters a node is recorded only while it is shown.

const usageOf = item => {
  const parts = item.containers ?? [item];
  return {
    cpu: sum(parts, one => quantity(one.usage?.cpu)),
    memory: sum(parts, one => quantity(one.usage?.memory)),
  };
};
const keyOf = ({ metadata }) => `${metadata.namespace ?? ''}/${metadata.name}`;
const index = memoize(list => new Map((list.items ?? []).map(one => [keyOf(one), usageOf(one)])));

// `of(object)` and `total(objects)` return { cpu, memory }, or undefined without a sample.
function usageSource(path) {
  const { loading, error, value } = poll(path, INTERVAL_MS);
  const samples = value ? index(value) : new Map();
  const add = parts =>
    parts.length === 0
      ? undefined
      : { cpu: sum(parts, one => one.cpu), memory: sum(parts, one => one.memory) };
  return {
    loading,
    error,
    samples,
    of: object => samples.get(keyOf(object)),
    total: objects =>
      add(objects?.map(one => samples.get(keyOf(one))).filter(Boolean) ?? [...samples.values()]),
  };
}

export const nodeUsage = () => usageSource(`${API}/nodes`);

export function podUsage(namespace = state.namespace, labelSelector = '') {
  const scope = namespace ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  const query = labelSelector ? `?${new URLSearchParams({ labelSelector })}` : '';
  return usageSource(`${API}${scope}/pods${query}`);
}

export function recordUsage(key, usage) {
  record(`${key}/cpu`, usage?.cpu ?? null);
  record(`${key}/memory`, usage?.memory ?? null);
}

export function recordNodeUsage() {
  const usage = nodeUsage();
  if (usage.loading) return;
  recordUsage('cluster', usage.total());
  if (usage.samples.size > MAX_NODE_HISTORIES) return;
  for (const [key, sample] of usage.samples) recordUsage(`node${key}`, sample);
}

export function whyNoUsage({ loading, error }) {
  if (loading) return 'Loading…';
  if (!error) return 'Waiting for the first sample.';
  if (error.status === 403) return 'You do not have permission to read metrics.k8s.io.';
  if (error.status === 404) return 'This cluster does not serve metrics.k8s.io.';
  return `Metrics are unavailable: ${error.message}`;
}
