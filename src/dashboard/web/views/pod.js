// One pod: why it is not running, its usage, containers and logs.
import { request } from '../lib/api.js';
import { ago } from '../lib/format.js';
import { podProblem, podSummary } from '../lib/pods.js';
import { controllerOf, objectPath, selectorText } from '../lib/resources.js';
import { may } from '../lib/sources.js';
import { podUsage } from '../lib/usage.js';
import { usageGraphs } from '../ui/chart.js';
import { conditionsCard, detailPage, detailsCard, watchEventsOf } from '../ui/detail.js';
import { actionButton, confirmAction } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { logViewer } from '../ui/logs.js';
import { badge, card, link, notice } from '../ui/parts.js';
import { sortBy, table } from '../ui/table.js';
import { eventTime } from './events.js';

// Some causes, such as a volume that cannot be mounted, appear only in events.
function problemNotice(pod) {
  const problem = podProblem(pod);
  if (!problem) return null;
  const warnings = watchEventsOf(pod).items.filter(
    event => event.type === 'Warning' && event.involvedObject.uid === pod.metadata.uid,
  );
  const latest = sortBy(warnings, event => -Date.parse(eventTime(event)))[0]?.message;
  const pending = pod.status.phase === 'Pending';
  return notice(podSummary(pod).tone, `Why this pod is ${pending ? 'pending' : 'not healthy'}`, [
    h('div', problem),
    latest &&
      !problem.includes(latest) &&
      !latest.includes(problem) &&
      h('div', `Latest warning: ${latest}`),
  ]);
}

function stateOf(status) {
  const { running, waiting, terminated } = status?.state ?? {};
  if (running)
    return status.ready ? { text: 'Running', tone: 'good' } : { text: 'Not ready', tone: 'warn' };
  if (!terminated) return { text: waiting?.reason ?? 'Waiting', tone: 'warn' };
  return { text: terminated.reason ?? 'Terminated', tone: terminated.exitCode ? 'bad' : 'idle' };
}

function containersCard({ spec, status }) {
  const statuses = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  const rows = [
    ...(spec.initContainers ?? []).map(one => ({ ...one, init: true })),
    ...spec.containers,
  ].map(one => ({ ...one, status: statuses.find(({ name }) => name === one.name) }));
  const amounts = (list = {}) =>
    Object.entries(list)
      .map(pair => pair.join(' '))
      .join(', ');
  const lastExit = ({ status: run }) => {
    const end = run?.state?.terminated ?? run?.lastState?.terminated;
    return end && `Code ${end.exitCode}, ${ago(end.finishedAt)}`;
  };
  return card(
    'Containers',
    table({
      id: 'containers',
      noun: 'containers',
      rows,
      columns: [
        {
          title: 'Name',
          class: 'name',
          cell: one => [one.name, one.init && h('span.muted', ' (init)')],
        },
        { title: 'State', cell: one => badge(stateOf(one.status)) },
        { title: 'Image', class: 'wrap', cell: one => one.image },
        { title: 'Requests', cell: one => amounts(one.resources?.requests) },
        { title: 'Limits', cell: one => amounts(one.resources?.limits) },
        { title: 'Last exit', cell: lastExit },
        { title: 'Restarts', class: 'number', cell: one => one.status?.restartCount ?? 0 },
      ],
    }),
  );
}

function summary(pod) {
  const { metadata, spec, status } = pod;
  const usage =
    status.phase === 'Running' &&
    podUsage(metadata.namespace, selectorText({ matchLabels: metadata.labels }));
  return [
    problemNotice(pod),
    usage &&
      usageGraphs(metadata.uid, usage, usage.of(pod), { ...podSummary(pod), name: 'requested' }),
    detailsCard(
      pod,
      ['Node', spec.nodeName && link('Node', '', spec.nodeName)],
      ['IP address', status.podIP],
      ['QoS class', status.qosClass],
      ['Service account', spec.serviceAccountName],
    ),
    containersCard(pod),
    conditionsCard(pod),
  ];
}

function deleteButton(pod) {
  const { namespace, name, uid } = pod.metadata;
  const owner = controllerOf(pod);
  const obstacle =
    !may('delete', 'pods', namespace, '', name) && 'You do not have permission to delete this pod.';
  return actionButton('Delete', `Delete ${name}`, obstacle, () =>
    confirmAction({
      title: `Delete ${name}`,
      action: 'Delete',
      danger: true,
      body: h(
        'p',
        owner ? `Its ${owner.kind} may create a replacement.` : 'Nothing will replace it.',
      ),
      run: async () => {
        await request(objectPath(pod), { method: 'DELETE', body: { preconditions: { uid } } });
        return `Deleting ${name}.`;
      },
    }),
  );
}

export const podPage = route =>
  detailPage(route, {
    status: podSummary,
    actions: deleteButton,
    summary,
    tabs: { Logs: logViewer },
  });
