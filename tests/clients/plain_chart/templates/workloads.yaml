apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  minReadySeconds: {{ .Values.delay }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      initContainers:
        - {name: assets, image: example.com/assets:1}
        - {name: proxy, image: example.com/proxy:1, restartPolicy: Always}
        - {name: configure, image: example.com/configure:1}
      containers:
        - name: web
          image: example.com/web:1
          # The real `configure` would create this Secret.
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: generated, key: password}}}]
          readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: {{ .Values.delay }}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      initContainers: [{name: permissions, image: example.com/tools:1}]
      containers:
        - {name: db, image: example.com/db:1, volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{port: 5432}]}
