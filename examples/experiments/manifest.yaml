# The application. run.py fills in the address of its registry and a random password.
apiVersion: v1
kind: Secret
metadata: {name: database}
stringData: {PGHOST: database, PGUSER: postgres, PGPASSWORD: "change-me", PGCONNECT_TIMEOUT: "10"}
---
apiVersion: v1
kind: Service
metadata: {name: database}
spec:
  selector: {app: database}
  ports: [{port: 5432}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: database}
spec:
  serviceName: database
  selector: {matchLabels: {app: database}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 1Gi}}
  template:
    metadata: {labels: {app: database}}
    spec:
      securityContext:
        {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      initContainers:
      - name: initdb
        image: localhost:5000/experiments:v1
        envFrom: [{secretRef: {name: database}}]
        volumeMounts: [{name: data, mountPath: /data}]
        command: [dash, -ec]
        args:
        - |
          [ ! -d /data/postgres ] || exit 0
          rm -rf /data/new  # The directory gets its name only when it is complete.
          echo "$PGPASSWORD" > /tmp/password
          initdb -D /data/new --locale=C -E UTF8 --auth=scram-sha-256 --pwfile=/tmp/password
          echo 'host all all all scram-sha-256' >> /data/new/pg_hba.conf
          echo 'CREATE TABLE experiments (id serial PRIMARY KEY, below int, primes int, pod text)' |
            postgres --single -D /data/new -c exit_on_error=on postgres
          mv /data/new /data/postgres
      containers:
      - name: postgres
        image: localhost:5000/experiments:v1
        command: [postgres, -D, /data/postgres, -k, /tmp, -h, "*"]
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe:
          exec: {command: [pg_isready, -h, localhost]}
          periodSeconds: 1
          timeoutSeconds: 5
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: backend}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: launch-jobs}
rules:
- {apiGroups: [batch], resources: [jobs], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: backend}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: launch-jobs}
subjects: [{kind: ServiceAccount, name: backend}]
---
apiVersion: v1
kind: Service
metadata: {name: backend}
spec:
  selector: {app: backend}
  ports: [{port: 80, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: backend}
spec:
  selector: {matchLabels: {app: backend}}
  template:
    metadata: {labels: {app: backend}}
    spec:
      serviceAccountName: backend
      terminationGracePeriodSeconds: 1
      containers:
      - name: backend
        image: localhost:5000/experiments:v1
        command: [python3, /app/backend.py]
        ports: [{name: http, containerPort: 8000}]
        envFrom: [{secretRef: {name: database}}]
        env:
        - {name: EXPERIMENT_IMAGE, value: "localhost:5000/experiments:v1"}
        - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        readinessProbe:
          tcpSocket: {port: http}
          periodSeconds: 1
---
apiVersion: v1
kind: ConfigMap
metadata: {name: frontend}
data:
  nginx.conf: |
    daemon off;
    pid /tmp/nginx.pid;
    user www-data;
    events {}
    http {
      access_log off;
      client_body_temp_path /tmp/body;
      proxy_temp_path /tmp/proxy;
      fastcgi_temp_path /tmp/fastcgi;
      scgi_temp_path /tmp/scgi;
      uwsgi_temp_path /tmp/uwsgi;
      server {
        listen 80;
        location = / { root /site; try_files /index.html =404; }
        location /api/ { proxy_pass http://backend; }
      }
    }
  index.html: |
    <!doctype html>
    <title>Experiments</title>
    <p>Count the primes below <input id="below" type="number" value="1000000">
    <button id="run">Run</button></p>
    <pre id="results"></pre>
    <script>
      run.onclick = () =>
        fetch("/api/experiments", {method: "POST", body: JSON.stringify({below: below.value})});
      setInterval(async () => {
        results.textContent = JSON.stringify(await (await fetch("/api/experiments")).json(), null, 1);
      }, 1000);
    </script>
---
apiVersion: v1
kind: Service
metadata: {name: frontend}
spec:
  type: NodePort
  selector: {app: frontend}
  ports: [{port: 80}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: frontend}
spec:
  selector: {matchLabels: {app: frontend}}
  template:
    metadata: {labels: {app: frontend}}
    spec:
      volumes: [{name: site, configMap: {name: frontend}}]
      containers:
      - name: nginx
        image: localhost:5000/experiments:v1
        command: [nginx, -e, stderr, -c, /site/nginx.conf]
        volumeMounts: [{name: site, mountPath: /site}]
        readinessProbe:
          httpGet: {port: 80}
          periodSeconds: 1
