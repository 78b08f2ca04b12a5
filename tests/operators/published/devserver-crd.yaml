# The operator's package has no CustomResourceDefinitions.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: devserverusers.devserver.io}
spec:
  group: devserver.io
  scope: Cluster
  names: {kind: DevServerUser, plural: devserverusers}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
