// The buttons that suspend, resume and run Jobs and CronJobs.
import { mergePatch, request } from '../lib/api.js';
import { apiPath, conditionOf, objectPath, pageOf } from '../lib/resources.js';
import { may } from '../lib/sources.js';
import { confirmButton, inputField } from '../ui/dialog.js';
import { h } from '../ui/dom.js';

export const QUEUE_LABEL = 'skiff.dev/queue';
export const PRIORITY = 'skiff.dev/queue-priority';
// The control plane sets these for one Job, so a copy must not have them.
const GENERATED = [
  'controller-uid',
  'job-name',
  'batch.kubernetes.io/controller-uid',
  'batch.kubernetes.io/job-name',
  'batch.kubernetes.io/cronjob-scheduled-timestamp',
  'kubectl.kubernetes.io/last-applied-configuration',
  'skiff.dev/queue-arrival',
  'skiff.dev/queue-pod-requests',
];

export const queueOf = job => job.metadata?.labels?.[QUEUE_LABEL];
export const hasEnded = job =>
  ['Complete', 'Failed'].some(type => conditionOf(job, type)?.status === 'True');

const withoutGenerated = (map = {}) =>
  Object.fromEntries(Object.entries(map).filter(([key]) => !GENERATED.includes(key)));

const cannotPatch = ({ kind, metadata }) =>
  !may('patch', `${kind.toLowerCase()}s`, metadata.namespace, '', metadata.name) &&
  `You do not have permission to change this ${kind}.`;

function suspendButton(object, action, explanation) {
  const suspend = !object.spec.suspend;
  return confirmButton(action, object.metadata.name, cannotPatch(object), {
    body: h('p', explanation),
    run: async () => {
      await mergePatch(objectPath(object), { spec: { suspend } });
      return `${suspend ? 'Suspended' : 'Resumed'} ${object.metadata.name}.`;
    },
  });
}

// Creates a Job from `template`, and shows it. A Job of a queue waits for its turn.
function runButton(action, { metadata: { namespace, name } }, template, explanation) {
  const hasInputs =
    Number(template.spec.template.metadata?.annotations?.['skiff.dev/run-inputs']) > 0;
  const obstacle =
    (hasInputs && 'The input files belong to this Job. Start another with "skiff run".') ||
    (!may('create', 'jobs', namespace) && 'You do not have permission to create Jobs.');
  return confirmButton(action, name, obstacle, {
    body: h('p', explanation),
    run: async () => {
      const { metadata, spec } = structuredClone(template);
      spec.template.metadata = {
        ...spec.template.metadata,
        labels: withoutGenerated(spec.template.metadata?.labels),
      };
      const body = {
        apiVersion: 'batch/v1',
        kind: 'Job',
        metadata: {
          ...metadata,
          generateName: `${name.slice(0, 50).replace(/[.-]+$/, '')}-`,
          labels: withoutGenerated(metadata.labels),
          annotations: withoutGenerated(metadata.annotations),
        },
        spec: {
          ...spec,
          selector: undefined,
          manualSelector: undefined,
          suspend: Boolean(queueOf(template)),
        },
      };
      const made = await request(apiPath('jobs', namespace), { method: 'POST', body });
      location.hash = pageOf('Job', namespace, made.metadata.name);
      return `Created the Job ${made.metadata.name}.`;
    },
  });
}

const priorityButton = job =>
  confirmButton('Set priority', job.metadata.name, cannotPatch(job), {
    body: inputField(
      'Priority; higher goes first',
      'priority',
      job.metadata.annotations?.[PRIORITY] ?? '0',
      { type: 'number', step: 1, required: true },
    ),
    run: async form => {
      const priority = String(form.elements.priority.valueAsNumber);
      await mergePatch(objectPath(job), { metadata: { annotations: { [PRIORITY]: priority } } });
      return `Set the priority of ${job.metadata.name} to ${priority}.`;
    },
  });

function stateButtons(job) {
  const queue = queueOf(job);
  if (job.spec.suspend) {
    return queue
      ? [
          priorityButton(job),
          suspendButton(
            job,
            'Start now',
            `The Job starts at once, even beyond the limits of the queue ${queue}.`,
          ),
        ]
      : suspendButton(job, 'Resume', 'The Job creates its pods.');
  }
  const requeued = queue
    ? ` It returns to the queue ${queue}, which resumes it as soon as it fits.`
    : '';
  return suspendButton(job, 'Suspend', `Its running pods are deleted.${requeued}`);
}

export function jobButtons(job) {
  const { labels, annotations } = job.metadata;
  return [
    !hasEnded(job) && stateButtons(job),
    runButton(
      'Rerun',
      job,
      { metadata: { labels, annotations }, spec: job.spec },
      'A new Job runs with the same specification. This one stays.',
    ),
  ];
}

export function cronJobButtons(cronJob) {
  const { name, uid } = cronJob.metadata;
  const { metadata: { labels, annotations } = {}, spec } = cronJob.spec.jobTemplate;
  const metadata = {
    labels,
    annotations: { ...annotations, 'cronjob.kubernetes.io/instantiate': 'manual' },
    ownerReferences: [{ apiVersion: 'batch/v1', kind: 'CronJob', name, uid, controller: true }],
  };
  return [
    runButton(
      'Run now',
      cronJob,
      { metadata, spec },
      'A Job is created now, whatever the schedule and the concurrency policy say.',
    ),
    cronJob.spec.suspend
      ? suspendButton(
          cronJob,
          'Resume',
          'The schedule applies again. A missed run may start at once.',
        )
      : suspendButton(cronJob, 'Suspend', 'No more Jobs are scheduled. Running Jobs continue.'),
  ];
}
