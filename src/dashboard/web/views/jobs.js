// Jobs and CronJobs.
import { ago, duration } from '../lib/format.js';
import { apiPath, conditionOf, isOwnedBy, selectorText } from '../lib/resources.js';
import { poll, watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { imagesOf } from '../lib/workloads.js';
import { conditionsCard, detailPage, detailsCard } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { badge, card, chips, heading, notice, progress, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, table } from '../ui/table.js';
import { cronJobButtons, hasEnded, jobButtons, queueOf } from './job_actions.js';
import { failingPod, selectedPodsCard } from './pods.js';

// The source of a queue's QueueStatus. With `job`, the status has that Job's position.
export function queueReport(namespace, queue, job) {
  const query = new URLSearchParams({ skiffQueue: queue, ...(job && { skiffJob: job }) });
  return poll(`${apiPath('jobs', namespace)}?${query}`, 2000);
}

export const queueLink = (namespace, queue) =>
  h('a', { href: `#/queues/${namespace}/${encodeURIComponent(queue)}` }, queue);

function queueFacts(job) {
  const { namespace, name } = job.metadata;
  const queue = queueOf(job);
  if (!queue) return [];
  const waits = job.spec.suspend && !hasEnded(job);
  return [
    ['Queue', queueLink(namespace, queue)],
    ['Position', (waits && queueReport(namespace, queue, name).value?.position) || null],
  ];
}

export function jobStatus(job) {
  const holds = type => conditionOf(job, type)?.status === 'True';
  if (holds('Complete')) return { text: 'Complete', tone: 'good' };
  if (holds('Failed')) return { text: 'Failed', tone: 'bad' };
  if (job.spec.suspend) return { text: queueOf(job) ? 'Queued' : 'Suspended', tone: 'idle' };
  return job.status.ready ? { text: 'Running', tone: 'blue' } : { text: 'Pending', tone: 'warn' };
}

const cronStatus = ({ spec }) =>
  spec.suspend ? { text: 'Suspended', tone: 'idle' } : { text: 'Scheduled', tone: 'good' };

const completions = job =>
  progress(job.status.succeeded ?? 0, job.spec.completions ?? 1, jobStatus(job).tone);

function runTime(job) {
  const end = job.status.completionTime ?? conditionOf(job, 'Failed')?.lastTransitionTime;
  return (
    job.status.startTime &&
    duration((end ? Date.parse(end) : Date.now()) - Date.parse(job.status.startTime))
  );
}

export const jobTable = (source, jobs = source.items, pageSize = 25) =>
  table({
    id: 'jobs',
    noun: 'Jobs',
    sources: [source],
    order: 'Age',
    pageSize,
    rows: searched(jobs, job => jobStatus(job).text),
    columns: [
      nameColumn,
      namespaceColumn,
      { title: 'Status', cell: job => badge(jobStatus(job)), sort: job => jobStatus(job).text },
      { title: 'Completions', cell: completions },
      { title: 'Active', class: 'number', cell: job => job.status.active ?? 0 },
      { title: 'Failed', class: 'number', cell: job => job.status.failed ?? 0 },
      { title: 'Duration', class: 'number', cell: runTime },
      ageColumn,
    ],
  });

export function jobsPage() {
  const cronJobs = watch('cronjobs');
  return [
    heading('Jobs', `Batch work ${scopeText()}`),
    card('Jobs', jobTable(watch('jobs'))),
    card(
      'CronJobs',
      table({
        id: 'cronjobs',
        noun: 'CronJobs',
        sources: [cronJobs],
        rows: searched(cronJobs.items, one => cronStatus(one).text),
        columns: [
          nameColumn,
          namespaceColumn,
          { title: 'Status', cell: one => badge(cronStatus(one)) },
          { title: 'Schedule', cell: one => chips([one.spec.schedule]) },
          { title: 'Active', class: 'number', cell: one => one.status.active?.length ?? 0 },
          { title: 'Last run', class: 'number', cell: one => ago(one.status.lastScheduleTime) },
          ageColumn,
        ],
      }),
    ),
  ];
}

function problemNotice(job) {
  const { tone } = jobStatus(job);
  if (tone !== 'bad' && tone !== 'warn') return null;
  const cause = failingPod(job.metadata.namespace, selectorText(job.spec.selector));
  if (tone === 'warn') return cause && notice(tone, 'The Job has no ready pod.', cause);
  return notice(tone, 'The Job failed.', [cause, h('div', conditionOf(job, 'Failed').message)]);
}

export const jobPage = route =>
  detailPage(route, {
    status: jobStatus,
    actions: jobButtons,
    summary: job => [
      problemNotice(job),
      detailsCard(
        job,
        ['Completions', completions(job)],
        ...queueFacts(job),
        ['Parallelism', job.spec.parallelism],
        ['Duration', runTime(job)],
        ['Images', chips(imagesOf(job))],
      ),
      selectedPodsCard(job.metadata.namespace, selectorText(job.spec.selector)),
      conditionsCard(job),
    ],
  });

export const cronJobPage = route =>
  detailPage(route, {
    status: cronStatus,
    actions: cronJobButtons,
    summary: cronJob => {
      const { spec, status, metadata } = cronJob;
      const jobs = watch('jobs', metadata.namespace);
      return [
        detailsCard(
          cronJob,
          ['Schedule', chips([spec.schedule])],
          ['Time zone', spec.timeZone],
          ['Concurrency', spec.concurrencyPolicy],
          ['Last run', ago(status.lastScheduleTime)],
          ['Last success', ago(status.lastSuccessfulTime)],
        ),
        card(
          'Jobs',
          jobTable(
            jobs,
            jobs.items.filter(job => isOwnedBy(job, cronJob)),
          ),
        ),
      ];
    },
  });
