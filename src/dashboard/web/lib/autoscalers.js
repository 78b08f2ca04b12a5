// The metrics of HorizontalPodAutoscalers, and their history.
import { bytes, cores, number, percent, quantity, sum } from './format.js';
import { record as recordPoint } from './history.js';
import { resourceOf, selectorText } from './resources.js';
import { connectionError, poll, watch } from './sources.js';

const FIELDS = {
  Resource: 'resource',
  ContainerResource: 'containerResource',
  Pods: 'pods',
  Object: 'object',
  External: 'external',
};
const SCALABLE_KINDS = ['Deployment', 'StatefulSet', 'ReplicaSet', 'ReplicationController'];
const MAX_RECORDED = 30; // Further autoscalers are recorded only while they are shown.

// While the connection is lost, the objects are stale and the lines get a gap.
const record = (key, value) => recordPoint(key, connectionError() ? null : value);

const bodyOf = metric => metric[FIELDS[metric.type]] ?? {};
const identityOf = metric => {
  const { name, container, describedObject, metric: id } = bodyOf(metric);
  return JSON.stringify([
    metric.type,
    name,
    container,
    describedObject?.name,
    id?.name,
    selectorText(id?.selector),
  ]);
};

// The status has only a rounded average of an external metric, so read the value itself.
function externalValue(namespace, { name, selector }) {
  const query = selector
    ? `?${new URLSearchParams({ labelSelector: selectorText(selector) })}`
    : '';
  const items = poll(
    `/apis/external.metrics.k8s.io/v1beta1/namespaces/${namespace}/` +
      `${encodeURIComponent(name)}${query}`,
    2000,
  ).value?.items;
  return items?.length ? sum(items, item => quantity(item.value)) : null;
}

function readMetric(autoscaler, spec) {
  const { name, container, metric, target } = bodyOf(spec);
  const status = autoscaler.status.currentMetrics?.find(
    one => identityOf(one) === identityOf(spec),
  );
  const current = (status && bodyOf(status).current) ?? {};
  const field =
    { Utilization: 'averageUtilization', AverageValue: 'averageValue' }[target.type] ?? 'value';
  const out = {
    key: `${autoscaler.metadata.uid}/${identityOf(spec)}`,
    name: metric?.name ?? `${name === 'cpu' ? 'CPU' : name}${container ? ` of ${container}` : ''}`,
    format:
      target.type === 'Utilization' ? percent : ({ cpu: cores, memory: bytes }[name] ?? number),
    value: current[field] === undefined ? null : quantity(current[field]),
    target: quantity(target[field]),
  };
  out.targetText = out.format(out.target) + (field === 'averageValue' ? ' per pod' : '');
  if (field === 'averageValue' && ['External', 'Object'].includes(spec.type)) {
    // Show the whole value, such as the length of a queue, against the target of all replicas.
    out.target *= currentReplicas(autoscaler) ?? 0;
    if (out.value !== null) out.value *= autoscaler.status.currentReplicas || 1;
  }
  if (spec.type === 'External') {
    out.value = externalValue(autoscaler.metadata.namespace, metric) ?? out.value;
  }
  return out;
}

// The status lags by a sync period, so the count is the workload's own if the user can read it.
// Null while neither is known.
export function currentReplicas({ metadata, spec: { scaleTargetRef: target }, status }) {
  const workload =
    SCALABLE_KINDS.includes(target.kind) &&
    watch(resourceOf(target.kind)).items.find(
      ({ metadata: { namespace, name } }) =>
        namespace === metadata.namespace && name === target.name,
    );
  if (workload) return workload.status.replicas ?? 0;
  return status.currentReplicas ?? (status.conditions ? 0 : null);
}

// Records and returns [{ key, name, format, value, target, targetText }]. `value` may be null.
export function sampleAutoscaler(autoscaler) {
  const {
    metadata: { uid },
    spec,
    status,
  } = autoscaler;
  record(`${uid}/current`, currentReplicas(autoscaler));
  record(`${uid}/desired`, status.desiredReplicas || null);
  const metrics = (spec.metrics ?? []).map(metric => readMetric(autoscaler, metric));
  for (const { key, value, target } of metrics) {
    record(key, value);
    record(`${key}/target`, target || null);
  }
  return metrics;
}

export function recordAutoscalers() {
  watch('horizontalpodautoscalers').items.slice(0, MAX_RECORDED).forEach(sampleAutoscaler);
}

export function autoscalerOf({ kind, metadata }, autoscalers) {
  return autoscalers.find(
    ({ metadata: { namespace }, spec: { scaleTargetRef: target } }) =>
      namespace === metadata.namespace && target.kind === kind && target.name === metadata.name,
  );
}
