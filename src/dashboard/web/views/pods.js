// The list of pods, and the table that other pages show their pods in.
import { bytes, cores, count } from '../lib/format.js';
import { podProblem, podProblems } from '../lib/pod_problems.js';
import { podSummary } from '../lib/pods.js';
import { watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { podUsage, whyNoUsage } from '../lib/usage.js';
import { eventsOf } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { badge, card, heading, link, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, sortBy, table } from '../ui/table.js';

export const podAddresses = ({ status }) =>
  status.podIPs?.map(one => one.ip) ?? (status.podIP ? [status.podIP] : []);

export const searchedPods = pods =>
  searched(
    pods,
    pod =>
      `${podSummary(pod).text} ${pod.status.phase} ${pod.spec.nodeName ?? ''} ` +
      `${podAddresses(pod).join(' ')}`,
  );

// `hide` is the title of a column that would say the same in every row.
export function podTable({ source, rows = source.items, usage, hide, pageSize }) {
  const usageColumn = (title, name, format) =>
    usage &&
    !usage.error && {
      title,
      class: 'number',
      cell: pod => usage.of(pod) && format(usage.of(pod)[name]),
      sort: pod => -(usage.of(pod)?.[name] ?? -1),
    };
  const columns = [
    nameColumn,
    namespaceColumn,
    {
      title: 'Status',
      sort: pod => podSummary(pod).text,
      cell: pod => h('span', { title: podProblem(pod) || undefined }, badge(podSummary(pod))),
    },
    { title: 'Ready', class: 'number', cell: pod => podSummary(pod).ready },
    {
      title: 'Restarts',
      class: 'number',
      cell: pod => podSummary(pod).restarts,
      sort: pod => -podSummary(pod).restarts,
    },
    usageColumn('CPU', 'cpu', cores),
    usageColumn('Memory', 'memory', bytes),
    {
      title: 'Node',
      sort: pod => pod.spec.nodeName ?? '',
      cell: ({ spec }) => spec.nodeName && link('Node', '', spec.nodeName),
    },
    ageColumn,
  ];
  return table({
    id: 'pods',
    noun: 'pods',
    rows,
    pageSize,
    sources: [source],
    columns: columns.filter(column => column && column.title !== hide),
  });
}

// The cause of the newest failing pod, for the banner of its controller. Null if no pod fails.
export function failingPod(namespace, labelSelector) {
  const pods = sortBy(
    watch('pods', namespace, { labelSelector }).items,
    one => -Date.parse(one.metadata.creationTimestamp),
  );
  const fails = one => podSummary(one).tone === 'bad' || podSummary(one).text === 'Unschedulable';
  // Only a warning tells a failing probe or mount from an ordinary start. Each lookup is a watch.
  const waiting = pods.findLast(one => podSummary(one).tone === 'warn');
  const pod =
    pods.find(fails) ??
    (waiting && eventsOf(waiting).some(one => one.type === 'Warning') && waiting);
  if (!pod) return null;
  const { name } = pod.metadata;
  return h(
    'div',
    'Pod ',
    link('Pod', namespace, name),
    `: ${podProblems(pod, eventsOf(pod)).join(' ')}`,
  );
}

export function selectedPodsCard(namespace, labelSelector) {
  return card(
    'Pods',
    podTable({
      source: watch('pods', namespace, { labelSelector }),
      usage: podUsage(namespace, labelSelector),
      hide: 'Namespace',
      pageSize: 15,
    }),
  );
}

export function podsPage() {
  const source = watch('pods');
  const rows = searchedPods(source.items);
  // In a large cluster the metrics would compete with the first list.
  const usage = source.loading ? undefined : podUsage();
  const known = !source.loading && source.error?.status !== 403;
  return [
    heading('Pods', [
      known ? `${count(rows.length, 'pod')} ${scopeText()}. ` : `Pods ${scopeText()}. `,
      usage?.error && whyNoUsage(usage),
    ]),
    card('', podTable({ source, rows, usage })),
  ];
}
