// One workload: its replicas, usage, autoscaler, pods and revisions.
import { autoscalerOf } from '../lib/autoscalers.js';
import { ago, sum } from '../lib/format.js';
import { isFinished, podSummary } from '../lib/pods.js';
import { RESOURCES } from '../lib/resources.js';
import { watch } from '../lib/sources.js';
import { podUsage } from '../lib/usage.js';
import {
  hasRollouts,
  imagesOf,
  podSelector,
  watchRevisions,
  workloadSummary,
} from '../lib/workloads.js';
import { usageGraphs } from '../ui/chart.js';
import { conditionsCard, detailPage, detailsCard } from '../ui/detail.js';
import { badge, card, chips, notice, progress } from '../ui/parts.js';
import { table } from '../ui/table.js';
import { autoscalerCard } from './autoscalers.js';
import { failingPod, selectedPodsCard } from './pods.js';
import { rollBackButton, workloadButtons } from './workload_actions.js';

function revisionsTab(workload) {
  const { source, revisions } = watchRevisions(workload);
  const causeOf = ({ object, template }) => {
    const restarted = template.metadata?.annotations?.['kubectl.kubernetes.io/restartedAt'];
    return (
      object.metadata.annotations?.['kubernetes.io/change-cause'] ??
      (restarted && `Restarted ${ago(restarted)}`)
    );
  };
  return card(
    '',
    table({
      id: 'revisions',
      noun: 'revisions',
      rows: revisions,
      sources: [source],
      columns: [
        { title: 'Revision', class: 'name', cell: one => one.number },
        {
          title: 'Images',
          class: 'wrap',
          cell: one => one.template.spec.containers.map(({ image }) => image).join(', '),
        },
        { title: 'Change', class: 'wrap', cell: causeOf },
        {
          title: 'Created',
          class: 'number',
          cell: one => ago(one.object.metadata.creationTimestamp),
        },
        {
          title: 'Actions',
          class: 'number',
          cell: one =>
            one === revisions[0]
              ? badge({ text: 'Current', tone: 'good' })
              : rollBackButton(workload, one),
        },
      ],
    }),
  );
}

function summary(workload) {
  const {
    metadata: { namespace, uid },
    spec,
  } = workload;
  const { ready, desired, tone, problem } = workloadSummary(workload);
  const labelSelector = podSelector(workload);
  const pods = watch('pods', namespace, { labelSelector }).items.filter(pod => !isFinished(pod));
  const usage = podUsage(namespace, labelSelector);
  const requested = {
    name: 'requested',
    cpu: sum(pods, pod => podSummary(pod).cpu),
    memory: sum(pods, pod => podSummary(pod).memory),
  };
  const autoscaler = autoscalerOf(workload, watch('horizontalpodautoscalers', namespace).items);
  const cause = ['warn', 'bad'].includes(tone) && failingPod(namespace, labelSelector);
  return [
    (problem || cause) &&
      notice(tone, 'The workload cannot reach its desired state.', [cause, problem]),
    detailsCard(
      workload,
      ['Ready / desired', progress(ready, desired, tone)],
      ['Images', chips(imagesOf(workload))],
      ['Selector', labelSelector],
      ['Update strategy', (spec.strategy ?? spec.updateStrategy)?.type],
    ),
    autoscaler && autoscalerCard(autoscaler),
    desired > 0 && usageGraphs(uid, usage, usage.total(), requested),
    selectedPodsCard(namespace, labelSelector),
    conditionsCard(workload),
  ];
}

export function workloadPage(route) {
  return detailPage(route, {
    status: workloadSummary,
    summary,
    actions: workload => workloadButtons(workload, true),
    tabs: hasRollouts(RESOURCES[route.page]) ? { Revisions: revisionsTab } : {},
  });
}
