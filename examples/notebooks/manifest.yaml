# What all users share. run.py adds the StorageClass, the TLS Secret and the hub's EndpointSlice.
apiVersion: v1
kind: Namespace
metadata: {name: notebooks}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: notebooks, namespace: notebooks}
spec:
  hard: {pods: "2", limits.memory: 128Mi, requests.storage: 10Gi}
---
# Notebooks may open no connection and accept none. A pod's own node, where the hub runs, is always
# admitted.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: isolate-users, namespace: notebooks}
spec:
  podSelector: {matchLabels: {app: notebook}}
  policyTypes: [Ingress, Egress]
---
# The notebook server: it runs the body of a request as a shell script in the user's directory.
apiVersion: v1
kind: ConfigMap
metadata: {name: notebook-server, namespace: notebooks}
data:
  run: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    cd "$HOME" && timeout 30 sh -c "$(head -c "${CONTENT_LENGTH:-0}")" < /dev/null 2>&1
---
apiVersion: v1
kind: Service
metadata: {name: hub, namespace: notebooks}
spec:
  ports: [{name: http, port: 80}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: hub
  namespace: notebooks
  annotations:
    nginx.ingress.kubernetes.io/ssl-redirect: "true"
    nginx.ingress.kubernetes.io/proxy-body-size: 64k
spec:
  tls: [{hosts: [notebooks.localhost], secretName: hub-tls}]
  rules:
    - host: notebooks.localhost
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: hub, port: {name: http}}}
