// The configuration of a pod's containers: ports, mounts, probes and variables.
import { h } from '../ui/dom.js';
import { card, chips, facts, link } from '../ui/parts.js';
import { table } from '../ui/table.js';

const portText = ({ name, containerPort, protocol, hostPort }) =>
  `${name ? `${name} ` : ''}${containerPort}/${protocol}` +
  (hostPort ? `, host port ${hostPort}` : '');

const reference = (kind, namespace, name) => [`${kind} `, link(kind, namespace, name)];

function volumeSource({ metadata: { namespace, name: pod }, spec }, name) {
  const volume = spec.volumes?.find(one => one.name === name) ?? {};
  const { configMap, secret, persistentVolumeClaim, ephemeral, hostPath, image } = volume;
  const claim = persistentVolumeClaim?.claimName ?? (ephemeral && `${pod}-${name}`);
  if (configMap) return reference('ConfigMap', namespace, configMap.name);
  if (secret) return reference('Secret', namespace, secret.secretName);
  if (claim) return reference('PersistentVolumeClaim', namespace, claim);
  if (hostPath) return `hostPath ${hostPath.path}`;
  return image ? `image ${image.reference}` : Object.keys(volume).find(key => key !== 'name');
}

function mountAccess({ spec }, { name, readOnly }) {
  const volume = spec.volumes?.find(one => one.name === name) ?? {};
  const fixed = ['configMap', 'secret', 'projected', 'downwardAPI', 'image'].some(
    type => volume[type],
  );
  return readOnly || fixed || Object.values(volume).some(source => source.readOnly)
    ? 'Read-only'
    : 'Read-write';
}

function probeCheck({ exec, httpGet, tcpSocket, grpc }) {
  if (exec) return exec.command?.join(' ');
  if (httpGet)
    return `${httpGet.scheme} GET ${httpGet.host ?? ''}:${httpGet.port}${httpGet.path ?? ''}`;
  return tcpSocket ? `TCP port ${tcpSocket.port}` : `gRPC port ${grpc?.port}`;
}

// A value from a Secret is not read; the link leads to the Secret.
function variableRows({ env = [], envFrom = [] }, namespace) {
  const keyOf = (kind, one) => one && [reference(kind, namespace, one.name), `, key ${one.key}`];
  const sourceOf = ({ secretKeyRef, configMapKeyRef, fieldRef, resourceFieldRef, fileKeyRef }) =>
    keyOf('Secret', secretKeyRef) ??
    keyOf('ConfigMap', configMapKeyRef) ??
    (fileKeyRef
      ? `file ${fileKeyRef.path}, key ${fileKeyRef.key}`
      : `field ${fieldRef?.fieldPath ?? resourceFieldRef?.resource}`);
  return [
    ...envFrom.map(({ prefix = '', secretRef, configMapRef }) => ({
      name: `${prefix}*`,
      source: [
        reference(secretRef ? 'Secret' : 'ConfigMap', namespace, (secretRef ?? configMapRef).name),
        ', all keys',
      ],
    })),
    ...env.map(({ name, value, valueFrom }) => ({
      name,
      value,
      source: valueFrom && sourceOf(valueFrom),
    })),
  ];
}

function containerCard(pod, container, role) {
  const section = (noun, rows, columns) =>
    rows.length > 0 && table({ id: `${noun}-${container.name}`, noun, rows, columns });
  const probes = ['startup', 'readiness', 'liveness']
    .filter(kind => container[`${kind}Probe`])
    .map(kind => ({ kind, ...container[`${kind}Probe`] }));
  const seconds = (title, field) => ({
    title,
    class: 'number',
    cell: one => `${one[field] ?? 0}s`,
  });
  return card(
    [container.name, role && h('span.muted', ` (${role})`)],
    facts(
      ['Image', container.image],
      ['Command', chips([...(container.command ?? []), ...(container.args ?? [])])],
      ['Ports', chips(container.ports?.map(portText)) || 'None declared'],
    ),
    section('variables', variableRows(container, pod.metadata.namespace), [
      { title: 'Variable', class: 'name lead', cell: one => one.name },
      {
        title: 'Value',
        class: 'wrap',
        cell: one => (one.source ? h('span.muted', 'From ', one.source) : one.value),
      },
    ]),
    section('mounts', container.volumeMounts ?? [], [
      { title: 'Mount', class: 'name lead', cell: one => one.mountPath },
      { title: 'Source', cell: one => volumeSource(pod, one.name) },
      { title: 'Volume', cell: one => one.name },
      { title: 'Subpath', cell: one => one.subPath ?? one.subPathExpr },
      { title: 'Access', class: 'number', cell: one => mountAccess(pod, one) },
    ]),
    section('probes', probes, [
      { title: 'Probe', class: 'name lead', cell: one => one.kind },
      { title: 'Check', class: 'wrap', cell: probeCheck },
      seconds('Delay', 'initialDelaySeconds'),
      seconds('Period', 'periodSeconds'),
      seconds('Timeout', 'timeoutSeconds'),
      { title: 'Failure threshold', class: 'number', cell: one => one.failureThreshold },
    ]),
  );
}

export const containersTab = pod => [
  pod.spec.initContainers?.map(one =>
    containerCard(pod, one, one.restartPolicy === 'Always' ? 'sidecar' : 'init'),
  ),
  pod.spec.containers.map(one => containerCard(pod, one)),
  pod.spec.ephemeralContainers?.map(one => containerCard(pod, one, 'ephemeral')),
];
