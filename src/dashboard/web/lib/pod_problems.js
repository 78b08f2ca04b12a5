// The cause of a pod's trouble, in words. A back-off is a consequence, so it is never given as one.
import { podSummary } from './pods.js';
import { conditionOf } from './resources.js';

const PREEMPTION_DETAILS = / (no new claims to deallocate, )?preemption: .*/;
const PULL_PREFIX = /^(Back-off pulling image "[^"]*"(: )?)?(ErrImagePull: )?/;
const PULL_WRAPPING =
  /rpc error: code = \w+ desc = |failed to (pull and unpack image|resolve reference) "[^"]*": /g;
const PULL_REASONS = ['ErrImagePull', 'ImagePullBackOff', 'ErrImageNeverPull', 'InvalidImageName'];
const WAITING_FOR_OTHERS = ['ContainerCreating', 'PodInitializing'];
const EXIT_CODES = {
  126: 'the command is not executable',
  127: 'the command was not found',
  132: 'SIGILL, an illegal instruction',
  134: 'SIGABRT, the program aborted',
  135: 'SIGBUS, a bus error',
  137: 'SIGKILL',
  139: 'SIGSEGV, a segmentation fault',
  143: 'SIGTERM',
};

export const eventTime = event =>
  event.series?.lastObservedTime ??
  event.lastTimestamp ??
  event.eventTime ??
  event.metadata.creationTimestamp;

const sentence = text => text.trim().replace(/([^.!?])$/, '$1.');
const because = (text, detail) => sentence(detail?.trim() ? `${text}: ${detail}` : text);

// `events` are the container's, newest first. Times have whole seconds.
function probeFailure(events, kinds, since) {
  const event = events.find(
    one =>
      one.reason === 'Unhealthy' &&
      kinds.some(kind => one.message?.startsWith(kind)) &&
      !(Date.parse(eventTime(one)) < Date.parse(since)),
  );
  const [, kind, detail] = event?.message.match(/^(\w+) probe [^:]*:?\s*(.*)/s) ?? [];
  return kind && { kind: kind.toLowerCase(), detail };
}

function whyEnded(container, end, events) {
  const { reason, exitCode, message, startedAt } = end;
  if (reason === 'OOMKilled') {
    const limit = container.resources?.limits?.memory;
    const detail = limit ? `Its limit is ${limit}.` : 'It has no memory limit of its own.';
    return `ran out of memory and was killed. ${detail}`;
  }
  if (['StartError', 'ContainerCannotRun'].includes(reason))
    return because('could not start', message);
  if (reason === 'ContainerStatusUnknown') return because('was lost', message);
  const recent = events.filter(one => !(Date.parse(eventTime(one)) < Date.parse(startedAt)));
  const hook = recent.find(one => one.reason === 'FailedPostStartHook');
  if (hook) return because('was stopped because its postStart hook failed', hook.message);
  // A probe may fail without reaching its threshold, so only the kubelet's Killing event counts.
  const killed = recent
    .map(one => one.reason === 'Killing' && one.message?.match(/failed (liveness|startup) probe/))
    .find(Boolean)?.[1];
  if (killed) {
    const detail = probeFailure(events, [killed === 'startup' ? 'Startup' : 'Liveness'])?.detail;
    return because(`was stopped because its ${killed} probe failed`, detail);
  }
  if (exitCode === 0)
    return 'exited with code 0, but its restart policy expects it to keep running.';
  const meaning = EXIT_CODES[exitCode] ? ` (${EXIT_CODES[exitCode]})` : '';
  return because(`exited with code ${exitCode}${meaning}`, message);
}

function whyWaiting(container, { reason, message = '' }, events) {
  if (PULL_REASONS.includes(reason)) {
    const failure = events.find(one => one.message?.startsWith('Failed to pull image'))?.message;
    const detail = message.replace(PULL_PREFIX, '') || failure?.replace(/^[^"]*"[^"]*": /, '');
    return because(`cannot get its image ${container.image}`, detail?.replace(PULL_WRAPPING, ''));
  }
  if (reason === 'CreateContainerConfigError') return because('cannot be configured', message);
  return because('cannot start', message || reason);
}

function whyUnready(container, status, events) {
  const kind = status.started === false ? 'Startup' : 'Readiness';
  const failure = probeFailure(events, [kind], status.state.running.startedAt);
  if (failure)
    return because(`is not ready because its ${failure.kind} probe fails`, failure.detail);
  return container[`${kind.toLowerCase()}Probe`]
    ? `has not passed its ${kind.toLowerCase()} probe.`
    : 'is not ready yet.';
}

// The predicate of a sentence about the container, or nothing if it is not a cause.
function containerProblem(pod, container, status, init, events) {
  const { running, waiting, terminated } = status.state ?? {};
  const last = status.lastState?.terminated;
  const times = status.restartCount === 1 ? 'once' : `${status.restartCount} times`;
  const restarts = status.restartCount > 0 ? ` It has restarted ${times}.` : '';
  const ended = end => whyEnded(container, end, events) + restarts;
  const runsOnce = init && container.restartPolicy !== 'Always';
  if (terminated) {
    const mayEnd = runsOnce || (!init && pod.spec.restartPolicy !== 'Always');
    return (
      (terminated.exitCode !== 0 || terminated.reason === 'OOMKilled' || !mayEnd) &&
      ended(terminated)
    );
  }
  if (waiting && ![...WAITING_FOR_OTHERS, 'CrashLoopBackOff'].includes(waiting.reason)) {
    return whyWaiting(container, waiting, events);
  }
  if (waiting) {
    if (last && (last.exitCode !== 0 || waiting.reason === 'CrashLoopBackOff')) return ended(last);
    return waiting.reason === 'CrashLoopBackOff' && `keeps exiting.${restarts}`;
  }
  if (!running || status.ready) return '';
  const now = runsOnce ? 'has not finished.' : whyUnready(container, status, events);
  return last ? `${now} Its previous run ${ended(last)}` : now;
}

function containerProblems(pod, events) {
  const { spec, status } = pod;
  const describe = (containers = [], statuses = [], init) =>
    containers.flatMap(container => {
      const own = events.filter(one =>
        one.involvedObject.fieldPath?.endsWith(`{${container.name}}`),
      );
      const run = statuses.find(one => one.name === container.name);
      const problem = run && containerProblem(pod, container, run, init, own);
      return problem ? `${init ? 'Init container' : 'Container'} ${container.name} ${problem}` : [];
    });
  return [
    ...describe(spec.initContainers, status.initContainerStatuses, true),
    ...describe(spec.containers, status.containerStatuses, false),
  ];
}

function whyUnscheduled(pod) {
  const gates = pod.spec.schedulingGates?.map(gate => gate.name).join(', ');
  if (gates) return `It waits for the removal of its scheduling gates: ${gates}.`;
  // The rest of the message, about preemption, is in the pod's conditions.
  const message = conditionOf(pod, 'PodScheduled')?.message?.replace(PREEMPTION_DETAILS, '');
  return message
    ? because('No node can run it', message)
    : `The scheduler "${pod.spec.schedulerName}" has not looked at it yet.`;
}

// One text for each cause; none if the pod is healthy. Probe results and volume errors appear only
// in the pod's `events`.
export function podProblems(pod, events = []) {
  const { tone } = podSummary(pod);
  if (tone === 'good' || tone === 'idle') return [];
  const { reason, message } = pod.status;
  if (reason === 'Evicted') return [because('It was evicted', message)];
  if (message) return [sentence(message)];
  if (!pod.spec.nodeName) return [whyUnscheduled(pod)];
  const disruption = conditionOf(pod, 'DisruptionTarget');
  if (disruption?.status === 'True' && pod.status.phase === 'Failed') {
    return [because('It was stopped', disruption.message ?? disruption.reason)];
  }
  events = events.toSorted((a, b) => Date.parse(eventTime(b)) - Date.parse(eventTime(a)));
  const problems = containerProblems(pod, events);
  if (problems.length > 0) return problems;
  if (pod.status.phase === 'Pending') {
    const warning = events.find(
      one => one.type === 'Warning' && !['FailedScheduling', 'BackOff'].includes(one.reason),
    );
    if (!warning) return [`Node ${pod.spec.nodeName} has not started its containers yet.`];
    const isVolume = /Mount|Volume/.test(warning.reason);
    return [because(isVolume ? 'A volume cannot be mounted' : 'It cannot start', warning.message)];
  }
  const ready = conditionOf(pod, 'Ready');
  if (ready?.message) return [because('It is not ready', ready.message)];
  return [
    pod.status.phase === 'Failed'
      ? 'It failed, and its status gives no cause.'
      : `It is marked as not ready. Check that node ${pod.spec.nodeName} is ready.`,
  ];
}

export const podProblem = pod => podProblems(pod).join(' ');
