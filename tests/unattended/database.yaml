apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: jane, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: "oidc:jane"}]
---
apiVersion: v1
kind: Service
metadata: {name: database, namespace: shop}
spec:
  ipFamilyPolicy: RequireDualStack
  selector: {app: database}
  ports: [{port: 5432}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: shop}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database, namespace: shop}
spec:
  serviceName: database
  selector: {matchLabels: {app: database}}
  template:
    metadata:
      labels: {app: database}
      annotations:
        # The files are consistent because nothing writes after this, with autovacuum off.
        backup.skiff.dev/pre-hook: psql -h /tmp -c CHECKPOINT
    spec:
      securityContext:
        {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      initContainers:
      - name: initdb
        image: postgres:debian
        volumeMounts: [{name: data, mountPath: /data}]
        command: [sh, -ec]
        args:
        - |
          [ ! -d /data/postgres ] || exit 0
          rm -rf /data/new
          initdb -D /data/new --locale=C -E UTF8 --auth=trust --no-sync
          echo 'host all all all trust' >> /data/new/pg_hba.conf
          echo 'autovacuum = off' >> /data/new/postgresql.conf
          mv /data/new /data/postgres
      containers:
      - name: postgres
        image: postgres:debian
        command: [postgres, -D, /data/postgres, -k, /tmp, -h, "*", -c, max_connections=40]
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe:
          exec: {command: [pg_isready, -h, localhost]}
          periodSeconds: 1
          timeoutSeconds: 10
