apiVersion: kubernetes.dask.org/v1
kind: DaskCluster
metadata: {name: shop}
spec:
  worker:
    replicas: 2
    spec: {containers: [{name: worker, image: dask}]}
  scheduler:
    spec: {containers: [{name: scheduler, image: dask}]}
    service:
      type: NodePort
      selector: {dask.org/cluster-name: shop, dask.org/component: scheduler}
      ports: [{name: tcp-comm, port: 8786, protocol: TCP}]
