// The resources that the dashboard shows, and their URLs. Discovery adds the others to RESOURCES,
// as PLURAL.GROUP.

export const RESOURCES = {
  namespaces: { kind: 'Namespace', api: 'v1', global: true },
  nodes: { kind: 'Node', api: 'v1', global: true },
  pods: { kind: 'Pod', api: 'v1' },
  events: { kind: 'Event', api: 'v1' },
  configmaps: { kind: 'ConfigMap', api: 'v1' },
  secrets: { kind: 'Secret', api: 'v1' },
  serviceaccounts: { kind: 'ServiceAccount', api: 'v1' },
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

export const groupOf = api => (api.includes('/') ? api.split('/')[0] : '');
export const findResource = key => (Object.hasOwn(RESOURCES, key) ? RESOURCES[key] : undefined);

const BY_KIND = new Map();
for (const [key, resource] of Object.entries(RESOURCES)) {
  resource.plural = key;
  BY_KIND.set(resource.kind, key).set(`${resource.kind}.${groupOf(resource.api)}`, key);
}

// Returns the resource's key in RESOURCES.
export function registerResource(resource) {
  const { kind, group, plural } = resource;
  const known = BY_KIND.get(`${kind}.${group}`);
  if (known && BY_KIND.get(kind) === known) return known; // Its view expects the version above.
  const key = group ? `${plural}.${group}` : plural;
  RESOURCES[key] = resource;
  BY_KIND.set(`${kind}.${group}`, key);
  return key;
}

// Without an apiVersion, only the kinds above are found.
export const resourceOf = (kind, apiVersion) =>
  BY_KIND.get(apiVersion ? `${kind}.${groupOf(apiVersion)}` : kind);

export function resourcePath({ api, global, plural }, namespace, name) {
  const scope = namespace && !global ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  const tail = name ? `/${encodeURIComponent(name)}` : '';
  return `${api === 'v1' ? '/api' : '/apis'}/${api}${scope}/${plural}${tail}`;
}

export const apiPath = (resource, namespace, name) =>
  resourcePath(RESOURCES[resource], namespace, name);

export const objectPath = ({ apiVersion, kind, metadata }) =>
  apiPath(resourceOf(kind, apiVersion), metadata.namespace, metadata.name);

// The address of an object's page, or null if the kind is unknown.
export function pageOf(kind, namespace, name, apiVersion) {
  const resource = resourceOf(kind, apiVersion);
  if (!resource) return null;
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
