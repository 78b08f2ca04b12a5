// The status of a pod.
import { quantity, sum } from './format.js';
import { conditionOf } from './resources.js';
import { memoize } from './sources.js';

const STARTING = ['Pending', 'ContainerCreating', 'PodInitializing', 'SchedulingGated'];

const isSidecar = container => container.restartPolicy === 'Always';

function reasonOf({ waiting, terminated } = {}) {
  if (waiting) return waiting.reason;
  return terminated && (terminated.reason || `ExitCode:${terminated.exitCode}`);
}

// The STATUS column of kubectl.
function statusText(pod) {
  const {
    phase = 'Pending',
    reason,
    initContainerStatuses = [],
    containerStatuses = [],
  } = pod.status;
  if (pod.metadata.deletionTimestamp && !isFinished(pod)) return 'Terminating';
  if (reason) return reason;
  const scheduled = conditionOf(pod, 'PodScheduled');
  if (scheduled?.status === 'False' && scheduled.reason) return scheduled.reason;
  if (conditionOf(pod, 'Initialized')?.status === 'False') {
    const index = initContainerStatuses.findIndex(
      (one, i) =>
        one.state?.terminated?.exitCode !== 0 &&
        !(one.started && isSidecar(pod.spec.initContainers[i])),
    );
    if (index >= 0) {
      const why = reasonOf(initContainerStatuses[index].state);
      return why && !STARTING.includes(why)
        ? `Init:${why}`
        : `Init:${index}/${initContainerStatuses.length}`;
    }
  }
  const reasons = containerStatuses.map(one => reasonOf(one.state)).filter(Boolean);
  return reasons.find(one => one !== 'Completed') ?? (phase === 'Succeeded' ? 'Completed' : phase);
}

function toneOf(text, pod) {
  if (text === 'Running') return conditionOf(pod, 'Ready')?.status === 'True' ? 'good' : 'warn';
  if (text === 'Completed' || text === 'Terminating') return 'idle';
  return STARTING.includes(text) || text === 'Unschedulable' || /^Init:\d/.test(text)
    ? 'warn'
    : 'bad';
}

export const isFinished = pod => ['Succeeded', 'Failed'].includes(pod.status.phase);

export const podSummary = memoize(pod => {
  const text = statusText(pod);
  const sidecars = (pod.spec.initContainers ?? []).filter(isSidecar);
  const containers = [...pod.spec.containers, ...sidecars];
  const statuses = [
    ...(pod.status.containerStatuses ?? []),
    ...(pod.status.initContainerStatuses ?? []),
  ];
  const ready = statuses.filter(one => one.ready && containers.some(c => c.name === one.name));
  const requested = name => sum(containers, one => quantity(one.resources?.requests?.[name]));
  return {
    text,
    tone: toneOf(text, pod),
    ready: `${ready.length}/${containers.length}`,
    restarts: sum(statuses, one => one.restartCount ?? 0),
    cpu: requested('cpu'),
    memory: requested('memory'),
  };
});
