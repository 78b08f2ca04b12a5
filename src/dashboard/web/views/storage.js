// PersistentVolumeClaims.
import { quantity } from '../lib/format.js';
import { eventTime } from '../lib/pod_problems.js';
import { watch } from '../lib/sources.js';
import { searched } from '../lib/state.js';
import { conditionsCard, detailPage, detailsCard, eventsOf } from '../ui/detail.js';
import { badge, card, heading, notice, scopeText } from '../ui/parts.js';
import { ageColumn, nameColumn, namespaceColumn, sortBy, table } from '../ui/table.js';
import { podTable } from './pods.js';

function claimStatus({ metadata, status: { phase = 'Pending' } }) {
  if (metadata.deletionTimestamp) return { text: 'Terminating', tone: 'idle' };
  return { text: phase, tone: { Bound: 'good', Pending: 'warn' }[phase] ?? 'bad' };
}

const sizeOf = ({ spec, status }) => status.capacity?.storage ?? spec.resources?.requests?.storage;
const accessOf = ({ spec }) => spec.accessModes?.join(', ');

export function claimTable(pageSize) {
  const source = watch('persistentvolumeclaims');
  return table({
    id: 'claims',
    noun: 'claims',
    sources: [source],
    pageSize,
    rows: searched(source.items, one => `${claimStatus(one).text} ${one.spec.storageClassName}`),
    columns: [
      nameColumn,
      namespaceColumn,
      { title: 'Status', cell: one => badge(claimStatus(one)), sort: one => claimStatus(one).text },
      { title: 'Size', class: 'number', cell: sizeOf, sort: one => -quantity(sizeOf(one)) },
      { title: 'Access', cell: accessOf },
      { title: 'Class', cell: one => one.spec.storageClassName },
      { title: 'Volume', class: 'wrap', cell: one => one.spec.volumeName },
      ageColumn,
    ],
  });
}

export const storagePage = () => [
  heading('Storage', `PersistentVolumeClaims ${scopeText()}`),
  card('', claimTable()),
];

function pendingNotice(claim) {
  if (claimStatus(claim).text !== 'Pending') return null;
  const last = sortBy(eventsOf(claim), one => Date.parse(eventTime(one))).at(-1);
  return last && notice('warn', 'Why this claim is pending', last.message);
}

export const claimPage = route =>
  detailPage(route, {
    status: claimStatus,
    summary: claim => {
      const source = watch('pods', claim.metadata.namespace);
      const rows = source.items.filter(pod =>
        pod.spec.volumes?.some(
          volume =>
            (volume.ephemeral
              ? `${pod.metadata.name}-${volume.name}`
              : volume.persistentVolumeClaim?.claimName) === claim.metadata.name,
        ),
      );
      return [
        pendingNotice(claim),
        detailsCard(
          claim,
          ['Size', sizeOf(claim)],
          ['Access', accessOf(claim)],
          ['Class', claim.spec.storageClassName],
          ['Volume', claim.spec.volumeName],
        ),
        card('Used by', podTable({ source, rows, hide: 'Namespace' })),
        conditionsCard(claim),
      ];
    },
  });
