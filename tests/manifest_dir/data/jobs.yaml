# 2dbcdbce.json has what that release stored for this file, after the Job "expired" was deleted.
apiVersion: batch/v1
kind: Job
metadata: {name: expired}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: app}]}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {first: one}
