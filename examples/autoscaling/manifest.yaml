# Producers fill a queue, and an autoscaler keeps one processor for every 15 waiting messages.
apiVersion: v1
kind: ConfigMap
metadata: {name: queue}
data:
  # The queue is a directory with one file for each message, behind three CGI scripts.
  put: |
    #!/bin/sh
    : > "/messages/$(date +%s)-$QUERY_STRING"
    printf 'Content-Type: text/plain\r\n\r\n'
  take: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    cd /messages
    for message in *; do
      rm "$message" 2> /dev/null && exec echo "$message"  # Only one rm can succeed.
    done
  metrics: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\n'
    echo '# TYPE queue_length gauge'
    echo "queue_length $(ls /messages | wc -l)"
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: queue}
spec:
  selector:
    matchLabels: {app: queue}
  template:
    metadata:
      labels: {app: queue}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /cgi-bin/metrics
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: queue
        image: busybox:example
        command: [httpd, -f, -p, "8080", -h, /www]
        resources:
          requests: {cpu: 50m, memory: 16Mi}
        volumeMounts:
        - {name: scripts, mountPath: /www/cgi-bin}
        - {name: messages, mountPath: /messages}
      volumes:
      - {name: scripts, configMap: {name: queue, defaultMode: 493}}  # 0755
      - {name: messages, emptyDir: {medium: Memory}}
---
apiVersion: v1
kind: Service
metadata: {name: queue}
spec:
  selector: {app: queue}
  ports: [{port: 80, targetPort: 8080}]
---
# Each producer sends two messages a second. Scale it by hand.
apiVersion: apps/v1
kind: Deployment
metadata: {name: producer}
spec:
  replicas: 1
  selector:
    matchLabels: {app: producer}
  template:
    metadata:
      labels: {app: producer}
    spec:
      containers:
      - name: producer
        image: busybox:example
        resources:
          requests: {cpu: 10m, memory: 8Mi}
        command:
        - sh
        - -c
        - |
          trap exit TERM
          n=0
          while sleep 0.5; do
            n=$((n + 1))
            wget -q -O /dev/null "http://queue/cgi-bin/put?$HOSTNAME-$n" && echo "sent message $n"
          done
---
# Each processor handles one message a second. The autoscaler sets the number of replicas.
apiVersion: v1
kind: ReplicationController
metadata: {name: processor}
spec:
  selector: {app: processor}
  template:
    metadata:
      labels: {app: processor}
    spec:
      containers:
      - name: processor
        image: busybox:example
        resources:
          requests: {cpu: 30m, memory: 8Mi}
        command:
        - sh
        - -c
        - |
          trap exit TERM
          while sleep 1; do
            message=$(wget -q -O - http://queue/cgi-bin/take) && [ -n "$message" ] || continue
            digest=$(yes "$message" | head -c 1000000 | md5sum)
            echo "processed $message: ${digest%% *}"
          done
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: processor}
spec:
  scaleTargetRef: {apiVersion: v1, kind: ReplicationController, name: processor}
  minReplicas: 1
  maxReplicas: 15
  metrics:
  - type: External
    external:
      metric: {name: queue_length}
      target: {type: AverageValue, averageValue: "15"}
  behavior:
    scaleDown: {stabilizationWindowSeconds: 10}  # The default is five minutes.
