# One object of every kind that the dashboard shows, some of them broken. The pods are simulated.
apiVersion: v1
kind: Namespace
metadata: {name: shop}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default, namespace: shop}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata:
      labels: {app: web}
      annotations:
        fake.skiff.dev/cpu-usage: 60m
        fake.skiff.dev/memory-usage: 140Mi
        fake.skiff.dev/output: |
          listening on :8080
          GET /cart 200 4ms
          GET /products/42 200 11ms
          POST /checkout 502 930ms
    spec:
      containers:
      - {name: web, image: "shop/web:1.4", resources: {requests: {cpu: 100m, memory: 256Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: api, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: api}}
  template:
    metadata:
      labels: {app: api}
      annotations:
        fake.skiff.dev/cpu-usage: 70m
        fake.skiff.dev/memory-usage: 210Mi
    spec:
      containers:
      - {name: api, image: "shop/api:2.0", resources: {requests: {cpu: 100m, memory: 256Mi}}}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: api, namespace: shop}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: api}
  minReplicas: 2
  maxReplicas: 8
  metrics:
  - type: Resource
    resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
      annotations:
        fake.skiff.dev/cpu-usage: 180m
        fake.skiff.dev/memory-usage: 420Mi
    spec:
      containers:
      - {name: db, image: "postgres:15", resources: {requests: {cpu: 250m, memory: 256Mi}}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: kube-system}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata:
      labels: {app: agent}
      annotations:
        fake.skiff.dev/cpu-usage: 8m
        fake.skiff.dev/memory-usage: 30Mi
    spec:
      containers:
      - {name: agent, image: "agent:3", resources: {requests: {cpu: 10m, memory: 256Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: trainer, namespace: shop}
spec:
  containers: [{name: main, image: "shop/trainer:1", resources: {requests: {cpu: "4096"}}}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: shop}
spec:
  backoffLimit: 0
  template:
    metadata:
      annotations:
        fake.skiff.dev/run-seconds: "0.1"
        fake.skiff.dev/exit-code: "0"
        fake.skiff.dev/output: 3 migrations applied
    spec: {restartPolicy: Never, containers: [{name: main, image: "shop/api:2.0"}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: import, namespace: shop}
spec:
  backoffLimit: 0
  template:
    metadata:
      annotations:
        fake.skiff.dev/run-seconds: "0.1"
        fake.skiff.dev/exit-code: "3"
        fake.skiff.dev/output: no such bucket
    spec: {restartPolicy: Never, containers: [{name: main, image: "shop/api:2.0"}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: 0 3 29 2 *
  jobTemplate:
    spec:
      template: {spec: {restartPolicy: Never, containers: [{name: main, image: "shop/api:2.0"}]}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: v1
kind: Service
metadata: {name: api, namespace: shop}
spec: {selector: {app: api}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: shop}
spec:
  rules:
  - host: shop.example.com
    http:
      paths:
      - {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}
      - {path: /api, pathType: Prefix, backend: {service: {name: api, port: {number: 8080}}}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: viewer, namespace: shop}
rules:
- {apiGroups: ["", apps], resources: [pods, deployments], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: viewer, namespace: shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: viewer}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: jane}]
