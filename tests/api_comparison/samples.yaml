# Samples in addition to those of ../golden/answers/samples.yaml.
apiVersion: v1
kind: Binding
metadata: {name: absent, namespace: default}
target: {kind: Node, name: a}
---
# This volume lacks a source, so that the variants can add each source in turn.
apiVersion: v1
kind: PersistentVolume
metadata: {name: u}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce]}
---
apiVersion: example.com/v1
kind: Widget
metadata: {name: s, namespace: default}
spec: {name: a}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: parts.a.b}
spec:
  group: a.b
  scope: Cluster
  names: {plural: parts, kind: Part}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: t, namespace: default}
spec:
  devices:
    requests:
    - name: r
      firstAvailable:
      - name: a
        deviceClassName: c
        allocationMode: ExactCount
        count: 1
        selectors: [{cel: {expression: "true"}}]
        tolerations: [{key: a, operator: Equal, value: b, effect: NoSchedule}]
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: t}
spec:
  driver: a.b
  perDeviceNodeSelection: true
  pool: {name: p, generation: 1, resourceSliceCount: 1}
  devices:
  - name: d
    nodeName: a
    allowMultipleAllocations: true
    capacity:
      m: {value: "8", requestPolicy: {default: "2", validRange: {min: "2", max: "8", step: "2"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: u, namespace: default}
spec:
  hostNetwork: true
  serviceAccountName: default
  resources: {requests: {cpu: "1"}, limits: {cpu: "2", memory: 1Gi}}
  resourceClaims: [{name: r, resourceClaimName: r}]
  containers:
  - name: c
    image: a
    ports: [{containerPort: 80}]
    resources: {claims: [{name: r, request: a}]}
    restartPolicy: Never
    restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [1]}}]
    env: [{name: A, valueFrom: {fileKeyRef: {volumeName: e, path: a, key: A}}}]
    readinessProbe: {grpc: {port: 80}}
  volumes:
  - {name: e, emptyDir: {}}
  - {name: i, iscsi: {targetPortal: a, iqn: "iqn.2020-01.com.example:a", lun: 1}}
