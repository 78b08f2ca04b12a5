// The buttons and dialogs that scale, restart and roll back a workload.
import { autoscalerOf } from '../lib/autoscalers.js';
import { count } from '../lib/format.js';
import { resourceOf } from '../lib/resources.js';
import { may, watch } from '../lib/sources.js';
import { canScale, hasRollouts, restart, rollBack, scale } from '../lib/workloads.js';
import { actionButton, confirmAction } from '../ui/dialog.js';
import { h } from '../ui/dom.js';
import { notice } from '../ui/parts.js';

// A list asks once for each kind and namespace, so it misses a permission that names one object.
function forbidden({ kind, metadata }, subresource, exact) {
  return (
    !may('patch', resourceOf(kind), metadata.namespace, subresource, exact ? metadata.name : '') &&
    `You do not have permission to ${subresource || 'change'} this ${kind}.`
  );
}

const rolloutObstacle = (workload, exact) =>
  forbidden(workload, '', exact) ||
  (workload.spec.paused && 'The rollout is paused. Resume it with kubectl rollout resume.');

function openScale(workload) {
  const { name } = workload.metadata;
  const autoscaler = autoscalerOf(workload, watch('horizontalpodautoscalers').items);
  confirmAction({
    title: `Scale ${name}`,
    action: 'Scale',
    body: [
      h(
        'label.field',
        'Replicas',
        h('input', {
          name: 'replicas',
          type: 'number',
          min: 0,
          step: 1,
          max: 2 ** 31 - 1,
          required: true,
          hook: input => {
            input.defaultValue = workload.spec.replicas;
          },
        }),
      ),
      autoscaler &&
        notice(
          'warn',
          `The autoscaler ${autoscaler.metadata.name} controls this number.`,
          'It will replace your value, unless that is 0.',
        ),
    ],
    run: async form => {
      const replicas = form.elements.replicas.valueAsNumber;
      await scale(workload, replicas);
      return `Scaled ${name} to ${count(replicas, 'replica')}.`;
    },
  });
}

function openRestart(workload) {
  const { name } = workload.metadata;
  confirmAction({
    title: `Restart ${name}`,
    action: 'Restart',
    body: h('p', `The ${workload.kind} replaces all of its pods, following its update strategy.`),
    run: () => restart(workload).then(() => `Restarting ${name}.`),
  });
}

export function workloadButtons(workload, exact = false) {
  const { name } = workload.metadata;
  return [
    hasRollouts(workload) &&
      actionButton('Restart', `Restart ${name}`, rolloutObstacle(workload, exact), () =>
        openRestart(workload),
      ),
    canScale(workload) &&
      actionButton('Scale', `Scale ${name}`, forbidden(workload, 'scale', exact), () =>
        openScale(workload),
      ),
  ];
}

export function rollBackButton(workload, revision) {
  const { name } = workload.metadata;
  const images = revision.template.spec.containers.map(one => one.image).join(', ');
  return actionButton(
    'Roll back',
    `Roll back to revision ${revision.number}`,
    rolloutObstacle(workload, true),
    () =>
      confirmAction({
        title: `Roll back ${name}`,
        action: 'Roll back',
        body: h(
          'p',
          `Its pods are replaced with those of revision ${revision.number} (${images}).`,
        ),
        run: () =>
          rollBack(workload, revision).then(
            () => `Rolling ${name} back to revision ${revision.number}.`,
          ),
      }),
  );
}
