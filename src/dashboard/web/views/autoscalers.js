// HorizontalPodAutoscalers, with their metrics and replicas over time.
import { currentReplicas, sampleAutoscaler } from '../lib/autoscalers.js';
import { ago, number } from '../lib/format.js';
import { series } from '../lib/history.js';
import { conditionOf } from '../lib/resources.js';
import { watch } from '../lib/sources.js';
import { searched, state } from '../lib/state.js';
import { graph } from '../ui/chart.js';
import { conditionsCard, detailPage, detailsCard } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import {
  badge,
  card,
  empty,
  heading,
  link,
  notice,
  objectLink,
  scopeText,
  sourceErrors,
} from '../ui/parts.js';
import { paginate, sortBy } from '../ui/table.js';

export function autoscalerStatus(autoscaler) {
  const { desiredReplicas: desired = 0, conditions } = autoscaler.status;
  const current = currentReplicas(autoscaler);
  if (!conditions) return { text: 'Waiting', tone: 'idle' };
  const failed = ['AbleToScale', 'ScalingActive']
    .map(type => conditionOf(autoscaler, type))
    .find(condition => condition?.status === 'False');
  if (failed?.reason === 'ScalingDisabled') return { text: 'Disabled', tone: 'idle' };
  if (failed) return { text: 'Not scaling', tone: 'bad', problem: failed.message };
  if (desired > current) return { text: 'Scaling up', tone: 'warn' };
  if (desired < current) return { text: 'Scaling down', tone: 'warn' };
  if (current >= autoscaler.spec.maxReplicas) return { text: 'At maximum', tone: 'warn' };
  return { text: 'Active', tone: 'good' };
}

const metricGraph = ({ key, name, format, value, targetText }) =>
  graph({
    title: name,
    format,
    value: value === null ? undefined : format(value),
    note: `target ${targetText}`,
    missing: value === null ? 'The metric has no value.' : 'Waiting for the first sample.',
    lines: [
      { label: 'Value', points: series(key), color: 'orange' },
      {
        label: 'Target',
        points: series(`${key}/target`),
        color: 'muted',
        dashed: true,
        stepped: true,
      },
    ],
  });

const replicaGraph = ({ metadata: { uid }, spec }, current) =>
  graph({
    title: 'Replicas',
    format: number,
    whole: true,
    value: current?.toString(),
    missing: 'The autoscaler has not reported yet.',
    note: `between ${spec.minReplicas ?? 1} and ${spec.maxReplicas}`,
    lines: [
      { label: 'Current', points: series(`${uid}/current`), color: 'teal', stepped: true },
      {
        label: 'Desired',
        points: series(`${uid}/desired`),
        color: 'muted',
        dashed: true,
        stepped: true,
      },
    ],
  });

export function autoscalerCard(autoscaler) {
  const {
    metadata,
    spec: {
      scaleTargetRef: { kind, name },
    },
  } = autoscaler;
  const status = autoscalerStatus(autoscaler);
  const metrics = sampleAutoscaler(autoscaler);
  return h(
    'section.card.autoscaler',
    { key: metadata.uid },
    h(
      'div.spread',
      h(
        'h2',
        'Autoscaler ',
        objectLink(autoscaler),
        h(
          'span.muted',
          ` scales ${kind} `,
          link(kind, metadata.namespace, name),
          ` in ${metadata.namespace}`,
        ),
      ),
      badge(status),
    ),
    status.problem &&
      notice('bad', 'The autoscaler cannot compute a replica count.', status.problem),
    h(
      'div.columns',
      metrics.map(metricGraph),
      replicaGraph(autoscaler, currentReplicas(autoscaler)),
    ),
  );
}

export function autoscalersPage() {
  const source = watch('horizontalpodautoscalers');
  const rows = searched(
    source.items,
    one => `${one.spec.scaleTargetRef.name} ${autoscalerStatus(one).text}`,
  );
  const [shown, pager] = paginate(
    'autoscalers',
    sortBy(rows, one => one.metadata.name),
    6,
  );
  const blank = state.search
    ? 'No autoscalers match the search.'
    : 'No autoscalers. Create one with kubectl autoscale.';
  return [
    heading('Autoscalers', `HorizontalPodAutoscalers ${scopeText()}`),
    sourceErrors(source),
    rows.length === 0 && !source.error && card('', empty(source.loading ? 'Loading…' : blank)),
    shown.map(autoscalerCard),
    pager,
  ];
}

export const autoscalerPage = route =>
  detailPage(route, {
    status: autoscalerStatus,
    summary: autoscaler => [
      autoscalerCard(autoscaler),
      detailsCard(autoscaler, ['Last scaled', ago(autoscaler.status.lastScaleTime) || 'Never']),
      conditionsCard(autoscaler),
    ],
  });
