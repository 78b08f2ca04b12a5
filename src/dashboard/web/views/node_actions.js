// The buttons that cordon and drain a node.
import { mergePatch, request, sleep } from '../lib/api.js';
import { count } from '../lib/format.js';
import { apiPath, controllerOf, objectPath } from '../lib/resources.js';
import { may } from '../lib/sources.js';
import { confirmButton } from '../ui/dialog.js';
import { h } from '../ui/dom.js';

const RETRY_MS = 2000;

const setUnschedulable = (node, value) =>
  mergePatch(objectPath(node), { spec: { unschedulable: value || null } });
const fullName = ({ metadata }) => `${metadata.namespace}/${metadata.name}`;

// As in kubectl, the pods of DaemonSets and mirror pods stay.
async function podsToEvict(node) {
  const query = new URLSearchParams({ fieldSelector: `spec.nodeName=${node.metadata.name}` });
  const { items } = await request(`${apiPath('pods')}?${query}`);
  return (items ?? []).filter(
    pod =>
      controllerOf(pod)?.kind !== 'DaemonSet' &&
      !pod.metadata.annotations?.['kubernetes.io/config.mirror'],
  );
}

function checkConsent(pods, { unmanaged, emptyDir }) {
  const active = pods.filter(pod => !['Succeeded', 'Failed'].includes(pod.status?.phase));
  const objection = (box, text, test) => {
    const names = box.checked ? [] : active.filter(test).map(fullName);
    return names.length > 0 ? `${text}: ${names.join(', ')}. ` : '';
  };
  const objections =
    objection(unmanaged, 'Nothing would replace these pods', pod => !controllerOf(pod)) +
    objection(emptyDir, 'These pods would lose their emptyDir data', pod =>
      pod.spec.volumes?.some(one => one.emptyDir),
    );
  if (objections) throw new Error(`${objections}No pod was evicted.`);
}

// Resolves to what the pod waits for.
async function evict(pod) {
  const { namespace, name, uid, deletionTimestamp } = pod.metadata;
  const body = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { namespace, name },
    deleteOptions: { preconditions: { uid } },
  };
  try {
    if (!deletionTimestamp)
      await request(`${apiPath('pods', namespace, name)}/eviction`, { method: 'POST', body });
  } catch (error) {
    if (error.status === 429) return error.message; // A PodDisruptionBudget forbids it for now.
    if (![404, 409].includes(error.status)) throw new Error(`${fullName(pod)}: ${error.message}`);
  }
  return 'It is stopping.';
}

async function drain(node, form, { signal, report }) {
  checkConsent(await podsToEvict(node), form.elements);
  await setUnschedulable(node, true);
  let pods = await podsToEvict(node);
  checkConsent(pods, form.elements);
  // Later pods tolerate the cordon, so evicting them would never end.
  const uids = new Set(pods.map(pod => pod.metadata.uid));
  while (pods.length > 0) {
    const lines = [];
    for (const pod of pods) {
      if (signal.aborted) return `Stopped draining ${node.metadata.name}. It stays cordoned.`;
      lines.push(`${fullName(pod)}: ${await evict(pod)}`);
    }
    report(
      `Waiting for ${count(pods.length, 'pod')}.`,
      lines.map(line => h('div', line)),
    );
    await sleep(RETRY_MS);
    pods = (await podsToEvict(node)).filter(pod => uids.has(pod.metadata.uid));
  }
  return `Drained ${node.metadata.name}.`;
}

export function nodeButtons(node) {
  const { name } = node.metadata;
  const obstacle =
    !may('patch', 'nodes', '', '', name) && 'You do not have permission to change this node.';
  const cordon = !node.spec.unschedulable;
  const option = (field, text) =>
    h('label.option', h('input', { type: 'checkbox', name: field }), text);
  return [
    confirmButton(cordon ? 'Cordon' : 'Uncordon', name, obstacle, {
      body: h(
        'p',
        cordon
          ? 'No new pods are scheduled to the node. Its pods keep running.'
          : 'New pods can be scheduled to the node again.',
      ),
      run: () =>
        setUnschedulable(node, cordon).then(() => `${cordon ? 'Cordoned' : 'Uncordoned'} ${name}.`),
    }),
    confirmButton('Drain', name, obstacle, {
      danger: true,
      body: [
        h(
          'p',
          'The node is cordoned and its pods are evicted, as far as their disruption budgets ' +
            'allow. The pods of DaemonSets stay.',
        ),
        option('unmanaged', 'Also evict pods that have no controller'),
        option('emptyDir', 'Also evict pods with emptyDir data, which is lost'),
      ],
      run: (form, progress) => drain(node, form, progress),
    }),
  ];
}
