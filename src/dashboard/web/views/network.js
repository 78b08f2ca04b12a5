// Services and Ingresses.
import { conditionOf, selectorText } from '../lib/resources.js';
import { memoize, watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { detailPage, detailsCard } from '../ui/detail.js';
import { h } from '../ui/dom.js';
import { badge, card, chips, heading, labelChips, link, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, table } from '../ui/table.js';
import { selectedPodsCard } from './pods.js';

const clusterAddresses = ({ spec }) => spec.clusterIPs ?? (spec.clusterIP ? [spec.clusterIP] : []);

const portsOf = ({ spec }) =>
  chips(
    spec.ports?.map(
      ({ port, nodePort, protocol }) => `${port}${nodePort ? `:${nodePort}` : ''}/${protocol}`,
    ),
  );

function externalAddresses({ spec, status }) {
  const assigned = status.loadBalancer?.ingress?.map(one => one.ip ?? one.hostname) ?? [];
  const all = [...assigned, ...(spec.externalIPs ?? []), spec.externalName].filter(Boolean);
  return all.join(', ') || (spec.type === 'LoadBalancer' && 'Pending');
}

const readyByService = memoize(slices => {
  // A dual-stack Service has each pod in a slice of either family.
  const ready = new Map();
  for (const { metadata, endpoints } of slices) {
    const key = `${metadata.namespace}/${metadata.labels?.['kubernetes.io/service-name']}`;
    if (!ready.has(key)) ready.set(key, new Set());
    for (const { conditions, targetRef, addresses } of endpoints ?? []) {
      if (conditions?.ready !== false) ready.get(key).add(targetRef?.uid ?? addresses[0]);
    }
  }
  return ready;
});

function endpointsBadge(service, slices) {
  const { metadata, spec } = service;
  if (conditionOf(service, 'skiff.dev/Asleep')?.status === 'True') {
    return badge({ text: 'Asleep', tone: 'idle' });
  }
  if (slices.loading || slices.error || spec.type === 'ExternalName') return null;
  const ready = readyByService(slices.items).get(`${metadata.namespace}/${metadata.name}`)?.size;
  if (!ready && !spec.selector) return null; // Skiff's DNS, for one, needs no endpoints.
  return badge(
    ready ? { text: `${ready} ready`, tone: 'good' } : { text: 'None ready', tone: 'warn' },
  );
}

function routesOf({ metadata, spec }) {
  const route = (from, { service, resource }) =>
    h(
      'div',
      `${from} → `,
      service
        ? link(
            'Service',
            metadata.namespace,
            service.name,
            `${service.name}:${service.port.number ?? service.port.name}`,
          )
        : resource?.name,
    );
  return [
    (spec.rules ?? []).flatMap(({ host = '*', http }) =>
      (http?.paths ?? []).map(({ path = '/', backend }) => route(host + path, backend)),
    ),
    spec.defaultBackend && route('default', spec.defaultBackend),
  ];
}

export function serviceTable(pageSize = 25) {
  const [source, slices] = [watch('services'), watch('endpointslices')];
  return table({
    id: 'services',
    noun: 'Services',
    sources: [source],
    pageSize,
    rows: searched(source.items, one => `${one.spec.type} ${clusterAddresses(one).join(' ')}`),
    columns: [
      nameColumn,
      namespaceColumn,
      { title: 'Type', cell: one => one.spec.type, sort: one => one.spec.type },
      { title: 'Cluster IP', cell: one => clusterAddresses(one).map(ip => h('div', ip)) },
      { title: 'External', cell: externalAddresses },
      { title: 'Ports', cell: portsOf },
      { title: 'Endpoints', cell: one => endpointsBadge(one, slices) },
      ageColumn,
    ],
  });
}

export function networkPage() {
  const ingresses = watch('ingresses');
  return [
    heading('Network', `Services and Ingresses ${scopeText()}`),
    card('Services', serviceTable()),
    card(
      'Ingresses',
      table({
        id: 'ingresses',
        noun: 'Ingresses',
        sources: [ingresses],
        rows: searched(ingresses.items, ({ spec }) => spec.rules?.map(rule => rule.host).join(' ')),
        columns: [
          nameColumn,
          namespaceColumn,
          { title: 'Class', cell: one => one.spec.ingressClassName },
          { title: 'Routes', cell: routesOf },
          { title: 'Address', cell: externalAddresses },
          { title: 'TLS', cell: one => (one.spec.tls?.length ? 'Yes' : 'No') },
          ageColumn,
        ],
      }),
    ),
  ];
}

export const servicePage = route =>
  detailPage(route, {
    summary: service => {
      const {
        spec,
        metadata: { namespace },
      } = service;
      return [
        detailsCard(
          service,
          ['Type', spec.type],
          ['Cluster IPs', chips(clusterAddresses(service))],
          ['External', externalAddresses(service)],
          ['Ports', portsOf(service)],
          ['Endpoints', endpointsBadge(service, watch('endpointslices', namespace))],
          ['Selector', labelChips(spec.selector)],
        ),
        spec.selector && selectedPodsCard(namespace, selectorText({ matchLabels: spec.selector })),
      ];
    },
  });

export const ingressPage = route =>
  detailPage(route, {
    summary: ingress => [
      detailsCard(
        ingress,
        ['Class', ingress.spec.ingressClassName],
        ['Address', externalAddresses(ingress)],
        ['TLS hosts', chips(ingress.spec.tls?.flatMap(one => one.hosts ?? []))],
      ),
      card('Routes', routesOf(ingress)),
    ],
  });
