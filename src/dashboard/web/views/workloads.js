// The list of Deployments, StatefulSets, DaemonSets, ReplicationControllers and ReplicaSets.
import { autoscalerOf } from '../lib/autoscalers.js';
import { watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { imagesOf, watchWorkloads, workloadSummary } from '../lib/workloads.js';
import { h } from '../ui/dom.js';
import { badge, card, heading, link, progress, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, table } from '../ui/table.js';
import { workloadButtons } from './workload_actions.js';

function replicasCell(workload) {
  const { ready, desired, tone } = workloadSummary(workload);
  const autoscaler = autoscalerOf(workload, watch('horizontalpodautoscalers').items);
  return h(
    'span.inline',
    progress(ready, desired, tone),
    autoscaler &&
      h(
        'span.chip',
        link(
          autoscaler.kind,
          autoscaler.metadata.namespace,
          autoscaler.metadata.name,
          `auto ${autoscaler.spec.minReplicas ?? 1}–${autoscaler.spec.maxReplicas}`,
        ),
      ),
  );
}

export function workloadTable(pageSize) {
  const { sources, items } = watchWorkloads();
  const rows = searched(items, one => `${one.kind} ${workloadSummary(one).text} ${imagesOf(one)}`);
  return table({
    id: 'workloads',
    noun: 'workloads',
    rows,
    sources,
    pageSize,
    columns: [
      nameColumn,
      namespaceColumn,
      { title: 'Kind', cell: one => one.kind, sort: one => one.kind },
      {
        title: 'Status',
        cell: one => badge(workloadSummary(one)),
        sort: one => workloadSummary(one).text,
      },
      { title: 'Ready / desired', cell: replicasCell, sort: one => -workloadSummary(one).desired },
      { title: 'Images', class: 'wrap', cell: one => imagesOf(one).join(', ') },
      ageColumn,
      { title: 'Actions', class: 'number', cell: one => h('span.actions', workloadButtons(one)) },
    ],
  });
}

export const workloadsPage = () => [
  heading('Workloads', `Replicated applications ${scopeText()}`),
  card('', workloadTable()),
];
