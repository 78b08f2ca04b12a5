// The resources that the dashboard shows, and their URLs.

export const RESOURCES = {
  namespaces: { kind: 'Namespace', api: 'v1', global: true },
  nodes: { kind: 'Node', api: 'v1', global: true },
  pods: { kind: 'Pod', api: 'v1' },
  events: { kind: 'Event', api: 'v1' },
  services: { kind: 'Service', api: 'v1' },
  persistentvolumeclaims: { kind: 'PersistentVolumeClaim', api: 'v1' },
  replicationcontrollers: { kind: 'ReplicationController', api: 'v1' },
  deployments: { kind: 'Deployment', api: 'apps/v1' },
  statefulsets: { kind: 'StatefulSet', api: 'apps/v1' },
  daemonsets: { kind: 'DaemonSet', api: 'apps/v1' },
  replicasets: { kind: 'ReplicaSet', api: 'apps/v1' },
  controllerrevisions: { kind: 'ControllerRevision', api: 'apps/v1' },
  jobs: { kind: 'Job', api: 'batch/v1' },
  cronjobs: { kind: 'CronJob', api: 'batch/v1' },
  horizontalpodautoscalers: { kind: 'HorizontalPodAutoscaler', api: 'autoscaling/v2' },
  ingresses: { kind: 'Ingress', api: 'networking.k8s.io/v1' },
  endpointslices: { kind: 'EndpointSlice', api: 'discovery.k8s.io/v1' },
};

const BY_KIND = new Map(Object.entries(RESOURCES).map(([name, { kind }]) => [kind, name]));
const WITHOUT_PAGE = ['namespaces', 'events', 'controllerrevisions', 'endpointslices'];

export const resourceOf = kind => BY_KIND.get(kind);

export function apiPath(resource, namespace, name) {
  const { api, global } = RESOURCES[resource];
  const scope = namespace && !global ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  const tail = name ? `/${encodeURIComponent(name)}` : '';
  return `${api === 'v1' ? '/api' : '/apis'}/${api}${scope}/${resource}${tail}`;
}

export const objectPath = ({ kind, metadata }) =>
  apiPath(resourceOf(kind), metadata.namespace, metadata.name);

// The address of an object's page, or null if the kind has none.
export function pageOf(kind, namespace, name) {
  const resource = resourceOf(kind);
  if (!resource || WITHOUT_PAGE.includes(resource)) return null;
  const scope = RESOURCES[resource].global ? '-' : namespace;
  return `#/${resource}/${encodeURIComponent(scope)}/${encodeURIComponent(name)}`;
}

export const controllerOf = object => object.metadata.ownerReferences?.find(one => one.controller);
export const isOwnedBy = (object, owner) => controllerOf(object)?.uid === owner.metadata.uid;
export const conditionOf = (object, type) =>
  object.status?.conditions?.find(one => one.type === type);

// A LabelSelector in the syntax of the labelSelector query parameter.
export function selectorText({ matchLabels = {}, matchExpressions = [] } = {}) {
  const terms = Object.entries(matchLabels).map(([key, value]) => `${key}=${value}`);
  for (const { key, operator, values = [] } of matchExpressions) {
    if (operator === 'Exists') terms.push(key);
    else if (operator === 'DoesNotExist') terms.push(`!${key}`);
    else terms.push(`${key} ${operator.toLowerCase()} (${values.join(',')})`);
  }
  return terms.join(',');
}
