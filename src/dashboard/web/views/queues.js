// Job queues. A queue is a ConfigMap; docs/queue.md has its format.
import { mergePatch, request } from '../lib/api.js';
import { apiPath, objectPath } from '../lib/resources.js';
import { may, poll, watch } from '../lib/sources.js';
import { searched, state } from '../lib/state.js';
import { deleteButton } from '../ui/detail.js';
import { confirmButton, inputField } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { badge, card, empty, facts, heading, scopeText, sourceErrors } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, sortBy, table } from '../ui/table.js';
import { hasEnded, PRIORITY, QUEUE_LABEL } from './job_actions.js';
import { jobStatus, queueLink, queueReport } from './jobs.js';

const PREFIX = 'skiff-queue-';
const MAX_RUNNING = 'max-running';
const BEFORE_PAUSE = 'skiff.dev/queue-max-running-before-pause';
const METADATA =
  'application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io,application/json';

const nameOf = map => map.metadata.name.slice(PREFIX.length);
const reportOf = map => queueReport(map.metadata.namespace, nameOf(map));
const amounts = map =>
  Object.entries(map ?? {})
    .map(pair => pair.join(' '))
    .join(', ');
const runningText = ({ running, maxRunning }) =>
  maxRunning ? `${running} of ${maxRunning}` : String(running);
const queueStatus = paused =>
  badge(paused ? { text: 'Paused', tone: 'idle' } : { text: 'Open', tone: 'good' });

const limitFields = (data = {}) => [
  inputField('Jobs that run at once', 'most', data[MAX_RUNNING] ?? '', {
    type: 'number',
    min: 0,
    step: 1,
    placeholder: 'No limit',
  }),
  inputField('Resources, such as cpu=8,memory=16Gi', 'resources', data.resources ?? '', {
    placeholder: 'No limit',
  }),
];

const limitsOf = ({ elements }) => ({
  [MAX_RUNNING]: elements.most.value,
  resources: elements.resources.value.trim(),
});

function createButton() {
  const namespace = state.namespace || state.connection.namespace || 'default';
  const obstacle =
    !may('create', 'configmaps', namespace) && 'You do not have permission to create queues.';
  return confirmButton('New queue', `in ${namespace}`, obstacle, {
    action: 'Create',
    body: [inputField('Name', 'queue', '', { required: true }), limitFields()],
    run: async form => {
      const name = form.elements.queue.value.trim();
      const body = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: PREFIX + name },
        data: limitsOf(form),
      };
      await request(apiPath('configmaps', namespace), { method: 'POST', body });
      return `Created the queue ${name}.`;
    },
  });
}

export function queuesPage() {
  const source = poll(apiPath('configmaps', state.namespace), 2000, { accept: METADATA });
  source.resource = 'configmaps';
  const reported = (title, cell, style) => ({
    title,
    class: style,
    cell: map => reportOf(map).value && cell(reportOf(map).value),
  });
  return [
    heading('Queues', `Job queues ${scopeText()}`, createButton()),
    card(
      '',
      table({
        id: 'queues',
        noun: 'queues',
        sources: [source],
        pageSize: 15,
        rows: searched(
          source.value?.items?.filter(one => one.metadata.name.startsWith(PREFIX)) ?? [],
        ),
        columns: [
          { ...nameColumn, cell: map => queueLink(map.metadata.namespace, nameOf(map)) },
          namespaceColumn,
          reported('Status', one => queueStatus(one.maxRunning === 0)),
          reported('Running', runningText, 'number'),
          reported('Waiting', one => one.waiting, 'number'),
          reported('In use', one => amounts(one.used)),
          reported('Resource limits', one => amounts(one.resources)),
          ageColumn,
        ],
      }),
    ),
  ];
}

const isPaused = map => map.data?.[MAX_RUNNING] === '0';

function queueButtons(map) {
  const name = nameOf(map);
  const { metadata, data = {} } = map;
  const obstacle =
    !may('patch', 'configmaps', metadata.namespace, '', metadata.name) &&
    'You do not have permission to change this queue.';
  const write = (changed, before, message) =>
    mergePatch(objectPath(map), {
      metadata: { annotations: { [BEFORE_PAUSE]: before } },
      data: changed,
    }).then(() => message);
  return [
    confirmButton('Set limits', name, obstacle, {
      body: limitFields(data),
      run: form => write(limitsOf(form), null, `Changed the limits of ${name}.`),
    }),
    isPaused(map)
      ? confirmButton('Resume', name, obstacle, {
          body: limitFields({
            ...data,
            [MAX_RUNNING]: metadata.annotations?.[BEFORE_PAUSE] ?? '1',
          }),
          run: form => write(limitsOf(form), null, `Resumed ${name}.`),
        })
      : confirmButton('Pause', name, obstacle, {
          body: h('p', 'No more Jobs start. Running Jobs continue.'),
          run: () => write({ [MAX_RUNNING]: '0' }, data[MAX_RUNNING] ?? '', `Paused ${name}.`),
        }),
    deleteButton(
      map,
      name,
      'Running Jobs continue. The others wait until the queue is defined again.',
    ),
  ];
}

function jobsCard(namespace, queue) {
  const source = watch('jobs', namespace, { labelSelector: `${QUEUE_LABEL}=${queue}` });
  const annotation = (job, key) => job.metadata.annotations?.[key];
  const arrived = sortBy(
    source.items.filter(job => !hasEnded(job)),
    job => Number(annotation(job, 'skiff.dev/queue-arrival') ?? 0),
  );
  return card(
    'Running and waiting Jobs',
    table({
      id: 'queued-jobs',
      noun: 'Jobs',
      sources: [source],
      order: 'Arrival',
      pageSize: 10, // Each position is a request.
      rows: sortBy(arrived, job =>
        job.spec.suspend ? -Number(annotation(job, PRIORITY) ?? 0) : -Number.MAX_VALUE,
      ),
      columns: [
        nameColumn,
        { title: 'Status', cell: job => badge(jobStatus(job)) },
        { title: 'User', cell: job => annotation(job, 'skiff.dev/queue-user') },
        { title: 'Priority', class: 'number', cell: job => annotation(job, PRIORITY) ?? 0 },
        {
          title: 'Position',
          class: 'number',
          cell: job =>
            (job.spec.suspend &&
              queueReport(namespace, queue, job.metadata.name).value?.position) ||
            null,
        },
        ageColumn,
      ],
    }),
  );
}

export function queuePage({ namespace, name }) {
  const source = watch('configmaps', namespace, {
    fieldSelector: `metadata.name=${PREFIX}${name}`,
  });
  const [map] = source.items;
  const report = map && reportOf(map).value;
  return [
    heading(
      [name, map && queueStatus(isPaused(map))],
      `Queue in the namespace ${namespace}`,
      map && queueButtons(map),
    ),
    sourceErrors(source),
    !map &&
      !source.error &&
      card('', empty(source.loading ? 'Loading…' : 'This queue does not exist.')),
    report &&
      card(
        'Details',
        facts(
          ['Running', runningText(report)],
          ['Waiting', report.waiting],
          ['Too large for the limits', report.oversized || null],
          ['In use', amounts(report.used)],
          ['Resource limits', amounts(report.resources) || 'None'],
        ),
      ),
    jobsCard(namespace, name),
  ];
}
