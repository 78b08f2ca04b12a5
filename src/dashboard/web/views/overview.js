// The first page: counts, backups, manifests, usage, autoscalers, and what needs attention.
import { number, sum } from '../lib/format.js';
import { podProblems } from '../lib/pod_problems.js';
import { isFinished, podSummary } from '../lib/pods.js';
import { watch } from '../lib/sources.js';
import { state } from '../lib/state.js';
import { nodeUsage, podUsage } from '../lib/usage.js';
import { watchWorkloads, workloadSummary } from '../lib/workloads.js';
import { usageGraphs } from '../ui/chart.js';
import { eventsOf } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { badge, bar, card, heading, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, table } from '../ui/table.js';
import { autoscalerCard, autoscalerStatus } from './autoscalers.js';
import { eventTable } from './events.js';
import { allocatable, nodeStatus } from './nodes.js';
import { operationsCards } from './operations.js';

const MAX_AUTOSCALERS = 2;

// `tones` has the tone of each object.
function tile(title, page, sources, tones, adjective) {
  const healthy = tones.filter(tone => tone === 'good' || tone === 'idle').length;
  let body = [
    h(
      'div',
      h('strong', number(healthy)),
      h('span.muted', `of ${number(tones.length)} ${adjective}`),
    ),
    bar(healthy / tones.length, healthy === tones.length ? 'good' : 'warn'),
  ];
  if (tones.length === 0) {
    const failure = sources.every(source => source.error) && sources[0].error;
    let why = sources.some(source => source.loading) ? 'Loading…' : 'None';
    if (failure) why = failure.status === 403 ? 'No permission' : 'Unavailable';
    body = [h('div', h('strong', '–'), h('span.muted', why)), bar(0)];
  }
  return h('a.card.tile', { href: `#/${page}`, id: `${page}-tile` }, h('span.title', title), body);
}

function graphs(nodes, pods) {
  if (!state.namespace) {
    const usage = nodeUsage();
    return usageGraphs('cluster', usage, usage.total(), allocatable(nodes));
  }
  const usage = podUsage();
  return usageGraphs(`namespace/${state.namespace}`, usage, usage.total(), {
    name: 'requested',
    cpu: sum(pods, pod => podSummary(pod).cpu),
    memory: sum(pods, pod => podSummary(pod).memory),
  });
}

function attentionCard(pods) {
  const why = pod => podProblems(pod, eventsOf(pod)).join(' ');
  const rows = pods.filter(pod => ['warn', 'bad'].includes(podSummary(pod).tone));
  return (
    rows.length > 0 &&
    card(
      'Pods that need attention',
      table({
        id: 'attention',
        noun: 'pods',
        rows,
        pageSize: 5,
        columns: [
          nameColumn,
          namespaceColumn,
          { title: 'Status', cell: pod => badge(podSummary(pod)) },
          { title: 'Why', class: 'wrap', cell: why },
          ageColumn,
        ],
      }),
    )
  );
}

export function overviewPage() {
  const [nodes, pods, workloads] = [watch('nodes'), watch('pods'), watchWorkloads()];
  const autoscalers = watch('horizontalpodautoscalers');
  const warnings = watch('events', state.namespace, { fieldSelector: 'type=Warning' });
  const active = pods.items.filter(pod => !isFinished(pod) && !pod.metadata.deletionTimestamp);
  const working = autoscalers.items.map(one =>
    one.status.conditions && !autoscalerStatus(one).problem ? 'good' : 'warn',
  );
  return [
    heading('Overview', `Health and usage ${scopeText()}`),
    h(
      'div.tiles',
      tile(
        'Nodes',
        'nodes',
        [nodes],
        nodes.items.map(node => nodeStatus(node).tone),
        'ready',
      ),
      tile(
        'Workloads',
        'workloads',
        workloads.sources,
        workloads.items.map(one => workloadSummary(one).tone),
        'ready',
      ),
      tile(
        'Pods',
        'pods',
        [pods],
        active.map(pod => podSummary(pod).tone),
        'ready',
      ),
      tile('Autoscalers', 'autoscalers', [autoscalers], working, 'working'),
    ),
    operationsCards(),
    graphs(nodes.items, active),
    autoscalers.items.slice(0, MAX_AUTOSCALERS).map(autoscalerCard),
    attentionCard(active),
    card(
      'Recent warnings',
      eventTable({
        id: 'warnings',
        noun: 'warnings',
        source: warnings,
        rows: warnings.items,
        pageSize: 5,
      }),
    ),
  ];
}
