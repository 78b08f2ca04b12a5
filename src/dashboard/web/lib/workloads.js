// Replica counts, revisions and the writes behind scale, restart and rollback.
import { request } from './api.js';
import { conditionOf, controllerOf, isOwnedBy, objectPath, selectorText } from './resources.js';
import { watch } from './sources.js';

const RESOURCES = [
  'deployments',
  'statefulsets',
  'daemonsets',
  'replicationcontrollers',
  'replicasets',
];
const REVISION = 'deployment.kubernetes.io/revision';
const ASLEEP_REPLICAS = 'skiff.dev/asleep-replicas';
const MERGE = 'application/merge-patch+json';

// All workloads, except for the ReplicaSets of Deployments.
export function watchWorkloads() {
  const sources = RESOURCES.map(resource => watch(resource));
  const items = sources
    .flatMap(source => source.items)
    .filter(one => one.kind !== 'ReplicaSet' || controllerOf(one)?.kind !== 'Deployment');
  return { sources, items };
}

export const canScale = ({ kind }) => kind !== 'DaemonSet';
export const hasRollouts = ({ kind }) => ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
export const imagesOf = ({ spec }) => spec.template?.spec.containers.map(one => one.image) ?? [];

export const podSelector = ({ kind, spec }) =>
  selectorText(kind === 'ReplicationController' ? { matchLabels: spec.selector } : spec.selector);

export function workloadSummary(workload) {
  const { kind, metadata, spec, status } = workload;
  const [desired = 0, ready = 0, current = 0, updated = 0] =
    kind === 'DaemonSet'
      ? [
          status.desiredNumberScheduled,
          status.numberReady,
          status.currentNumberScheduled,
          status.updatedNumberScheduled,
        ]
      : [spec.replicas, status.readyReplicas, status.replicas, status.updatedReplicas];
  const summary = (text, tone, problem = '') => ({ desired, ready, text, tone, problem });
  const failure = conditionOf(workload, 'ReplicaFailure');
  const progress = conditionOf(workload, 'Progressing');
  if (failure?.status === 'True') return summary('Failing', 'bad', failure.message);
  if (progress?.status === 'False') return summary('Stalled', 'bad', progress.message);
  if (spec.paused) return summary('Paused', 'idle');
  if (hasRollouts(workload) && updated < current) return summary('Updating', 'warn');
  if (current !== desired) return summary('Scaling', 'warn');
  if (desired === 0 && metadata.annotations?.[ASLEEP_REPLICAS]) return summary('Asleep', 'idle');
  if (desired === 0) return summary('Stopped', 'idle');
  return ready < desired ? summary('Not ready', 'warn') : summary('Ready', 'good');
}

// Returns the source and [{ number, object, template }], the current one first.
export function watchRevisions(workload) {
  const deployment = workload.kind === 'Deployment';
  const source = watch(
    deployment ? 'replicasets' : 'controllerrevisions',
    workload.metadata.namespace,
    { labelSelector: podSelector(workload) },
  );
  const revisions = source.items
    .filter(one => isOwnedBy(one, workload))
    .map(object =>
      deployment
        ? {
            object,
            number: Number(object.metadata.annotations?.[REVISION] ?? 0),
            template: object.spec.template,
          }
        : { object, number: object.revision, template: object.data.spec.template },
    );
  return { source, revisions: revisions.sort((a, b) => b.number - a.number) };
}

const sendPatch = (path, type, body) => request(path, { method: 'PATCH', type, body });

export const scale = (workload, replicas) =>
  sendPatch(`${objectPath(workload)}/scale`, MERGE, { spec: { replicas } });

export function restart(workload) {
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date().toISOString() };
  return sendPatch(objectPath(workload), MERGE, {
    spec: { template: { metadata: { annotations } } },
  });
}

export function rollBack(workload, revision) {
  if (workload.kind !== 'Deployment') {
    return sendPatch(
      objectPath(workload),
      'application/strategic-merge-patch+json',
      revision.object.data,
    );
  }
  const template = structuredClone(revision.template);
  delete template.metadata.labels['pod-template-hash'];
  return sendPatch(objectPath(workload), 'application/json-patch+json', [
    { op: 'replace', path: '/spec/template', value: template },
  ]);
}
