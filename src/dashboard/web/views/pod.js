// One pod: why it is not running, its usage, containers and logs.
import { ago } from '../lib/format.js';
import { podProblems } from '../lib/pod_problems.js';
import { podSummary } from '../lib/pods.js';
import { selectorText } from '../lib/resources.js';
import { podUsage } from '../lib/usage.js';
import { usageGraphs } from '../ui/chart.js';
import { conditionsCard, detailPage, detailsCard, eventsOf } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { logViewer } from '../ui/logs.js';
import { badge, card, chips, link, notice } from '../ui/parts.js';
import { table } from '../ui/table.js';
import { terminalTab } from '../ui/terminal.js';
import { containersTab } from './pod_containers.js';
import { podAddresses } from './pods.js';

function problemNotice(pod) {
  const { tone } = podSummary(pod);
  if (tone === 'good' || tone === 'idle') return null;
  const pending = pod.status.phase === 'Pending';
  return h(
    'div',
    { id: 'problem' },
    notice(
      tone,
      `Why this pod is ${pending ? 'pending' : 'not healthy'}`,
      podProblems(pod, eventsOf(pod)).map(text => h('div', text)),
    ),
  );
}

function stateOf(status) {
  const { running, waiting, terminated } = status?.state ?? {};
  if (running)
    return status.ready ? { text: 'Running', tone: 'good' } : { text: 'Not ready', tone: 'warn' };
  const failing = /Err|BackOff|Invalid/.test(waiting?.reason);
  if (!terminated) return { text: waiting?.reason ?? 'Waiting', tone: failing ? 'bad' : 'warn' };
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
    if (!end) return null;
    const cause = end.reason === 'OOMKilled' ? 'Out of memory' : `Code ${end.exitCode}`;
    return `${cause}, ${ago(end.finishedAt)}`;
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
    status.containerStatuses?.some(one => one.state?.running) &&
    podUsage(metadata.namespace, selectorText({ matchLabels: metadata.labels }));
  return [
    problemNotice(pod),
    usage &&
      usageGraphs(metadata.uid, usage, usage.of(pod), { ...podSummary(pod), name: 'requested' }),
    detailsCard(
      pod,
      ['Node', spec.nodeName && link('Node', '', spec.nodeName)],
      ['IP addresses', chips(podAddresses(pod))],
      ['QoS class', status.qosClass],
      [
        'Service account',
        spec.serviceAccountName &&
          link('ServiceAccount', metadata.namespace, spec.serviceAccountName),
      ],
    ),
    containersCard(pod),
    conditionsCard(pod),
  ];
}

export const podPage = route =>
  detailPage(route, {
    status: podSummary,
    summary,
    tabs: { Containers: containersTab, Logs: logViewer, Terminal: terminalTab },
  });
