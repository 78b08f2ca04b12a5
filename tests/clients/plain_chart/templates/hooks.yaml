{{- range $when := list "pre-install" "post-install" "pre-delete" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $when }}
  annotations: {helm.sh/hook: {{ $when }}}
spec:
  template:
    spec:
      restartPolicy: OnFailure
      initContainers: [{name: proxy, image: example.com/proxy:1, restartPolicy: Always}]
      containers: [{name: migrate, image: example.com/migrate:1}]
{{- end }}
---
apiVersion: v1
kind: Pod
metadata:
  name: check
  annotations: {helm.sh/hook: test}
spec:
  restartPolicy: Never
  containers: [{name: check, image: example.com/check:1}]
