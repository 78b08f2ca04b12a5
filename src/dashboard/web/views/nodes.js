// Nodes with their usage and their pods.
import { bytes, cores, count, number, quantity, sum } from '../lib/format.js';
import { isFinished, podSummary } from '../lib/pods.js';
import { conditionOf, pageOf } from '../lib/resources.js';
import { memoize, watch } from '../lib/sources.js';
import { searched, state } from '../lib/state.js';
import { nodeUsage, podUsage, whyNoUsage } from '../lib/usage.js';
import { usageGraphs } from '../ui/chart.js';
import { conditionsCard, detailPage, detailsCard } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { badge, bar, card, chips, empty, heading, objectLink, sourceErrors } from '../ui/parts.js';
import { paginate, sortBy } from '../ui/table.js';
import { nodeButtons } from './node_actions.js';
import { podTable } from './pods.js';

const NAMED_PODS = 8; // A node with more pods shows a square for each.
const MAX_SQUARES = 120;
const TONE_ORDER = { bad: 0, warn: 1, good: 2, idle: 3 };

export function nodeStatus(node) {
  if (conditionOf(node, 'Ready')?.status !== 'True') return { text: 'Not ready', tone: 'bad' };
  const pressure = node.status.conditions.find(
    one => one.type.endsWith('Pressure') && one.status === 'True',
  );
  if (pressure) return { text: pressure.type, tone: 'warn' };
  return node.spec.unschedulable
    ? { text: 'Cordoned', tone: 'warn' }
    : { text: 'Ready', tone: 'good' };
}

export const allocatable = nodes => ({
  name: 'allocatable',
  cpu: sum(nodes, node => quantity(node.status.allocatable?.cpu)),
  memory: sum(nodes, node => quantity(node.status.allocatable?.memory)),
});

const addressOf = node =>
  node.status.addresses
    ?.filter(one => one.type === 'InternalIP')
    .map(one => one.address)
    .join(', ');

const podsByNode = memoize(pods => {
  const groups = new Map();
  for (const pod of pods.filter(one => !isFinished(one))) {
    if (!groups.has(pod.spec.nodeName)) groups.set(pod.spec.nodeName, []);
    groups.get(pod.spec.nodeName).push(pod);
  }
  return groups;
});

function meter(title, used, total, format, color) {
  const text = `${used === undefined ? '–' : format(used)} of ${format(total)}`;
  return h(
    'div.meter',
    h('span', title),
    h('span.muted', text),
    bar(used / total, used > 0.9 * total ? 'bad' : color),
  );
}

function podMap(pods) {
  const hrefOf = ({ metadata }) => pageOf('Pod', metadata.namespace, metadata.name);
  const titleOf = pod => `${pod.metadata.namespace}/${pod.metadata.name}: ${podSummary(pod).text}`;
  const sorted = sortBy(pods, pod => TONE_ORDER[podSummary(pod).tone]);
  if (pods.length <= NAMED_PODS) {
    return h(
      'div.pod-names',
      sorted.map(pod =>
        h(
          'a',
          {
            key: pod.metadata.uid,
            href: hrefOf(pod),
            class: podSummary(pod).tone,
            title: titleOf(pod),
          },
          pod.metadata.name,
        ),
      ),
    );
  }
  // The squares are no tab stops; the node's page lists the same pods.
  return h(
    'div.pod-squares',
    sorted.slice(0, MAX_SQUARES).map(pod =>
      h('a', {
        key: pod.metadata.uid,
        href: hrefOf(pod),
        class: podSummary(pod).tone,
        tabindex: -1,
        title: titleOf(pod),
        'aria-label': titleOf(pod),
      }),
    ),
    pods.length > MAX_SQUARES && h('span.muted', `+${number(pods.length - MAX_SQUARES)}`),
  );
}

function nodeCard(node, usage, source) {
  const pods = podsByNode(source.items).get(node.metadata.name) ?? [];
  const total = allocatable([node]);
  const podCount = `${count(pods.length, 'pod')}${state.namespace ? ` in ${state.namespace}` : ''}`;
  return h(
    'section.card.node',
    { key: node.metadata.uid },
    h('div.spread', h('h2', objectLink(node)), badge(nodeStatus(node))),
    h(
      'p.muted',
      [addressOf(node), !source.loading && !source.error && podCount].filter(Boolean).join(' · '),
    ),
    meter('CPU', usage?.cpu, total.cpu, cores, 'blue'),
    meter('Memory', usage?.memory, total.memory, bytes, 'violet'),
    podMap(pods),
  );
}

export function nodesPage() {
  const [nodes, pods, usage] = [watch('nodes'), watch('pods'), nodeUsage()];
  const rows = sortBy(
    searched(nodes.items, node => `${nodeStatus(node).text} ${addressOf(node)}`),
    node => node.metadata.name,
  );
  const [shown, pager] = paginate('nodes', rows, 12);
  const ready = nodes.items.filter(node => nodeStatus(node).tone !== 'bad').length;
  const blank = state.search ? 'No nodes match the search.' : 'No nodes.';
  return [
    heading(
      'Nodes',
      nodes.items.length > 0 && [
        `${number(ready)} of ${count(nodes.items.length, 'node')} ready. `,
        usage.error && whyNoUsage(usage),
      ],
    ),
    sourceErrors(nodes, pods),
    rows.length === 0 && !nodes.error && card('', empty(nodes.loading ? 'Loading…' : blank)),
    h(
      'div.grid',
      shown.map(node => nodeCard(node, usage.of(node), pods)),
    ),
    pager,
  ];
}

function summary(node) {
  const {
    metadata: { name },
    spec,
    status,
  } = node;
  const usage = nodeUsage();
  const pods = watch('pods', state.namespace, { fieldSelector: `spec.nodeName=${name}` });
  const active = pods.items.filter(pod => !isFinished(pod)).map(podSummary);
  const info = status.nodeInfo ?? {};
  const taints = spec.taints?.map(
    ({ key, value, effect }) => `${key}${value ? `=${value}` : ''}:${effect}`,
  );
  return [
    usageGraphs(`node/${name}`, usage, usage.of(node), allocatable([node])),
    card(
      state.namespace ? `Pods in ${state.namespace}` : 'Pods',
      podTable({ source: pods, usage: podUsage(), hide: 'Node', pageSize: 15 }),
    ),
    detailsCard(
      node,
      ['Address', addressOf(node)],
      ['Pod CIDR', spec.podCIDRs?.join(', ') ?? spec.podCIDR],
      [
        'Requested by these pods',
        !pods.loading &&
          !pods.error &&
          `CPU ${cores(sum(active, one => one.cpu))}, ` +
            `memory ${bytes(sum(active, one => one.memory))}`,
      ],
      ['Kubelet', info.kubeletVersion],
      ['Runtime', info.containerRuntimeVersion],
      ['System', [info.osImage, info.architecture].filter(Boolean).join(', ')],
      ['Taints', chips(taints)],
    ),
    conditionsCard(node),
  ];
}

export const nodePage = route =>
  detailPage(route, { status: nodeStatus, actions: nodeButtons, summary });
