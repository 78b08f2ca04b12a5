# A back end that keeps notes on a claim, and a front end that finds it by the name of its Service.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: notes
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Mi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: backend
spec:
  selector:
    matchLabels:
      app: backend
  template:
    metadata:
      labels:
        app: backend
    spec:
      terminationGracePeriodSeconds: 1
      volumes:
      - name: notes
        persistentVolumeClaim:
          claimName: notes
      containers:
      - name: backend
        image: quickstart:v1
        command: ["sh", "-c"]
        args:
        - echo "a note from $(hostname)" >> /data/notes; exec httpd -f -p 8081 -h /data
        volumeMounts:
        - name: notes
          mountPath: /data
---
apiVersion: v1
kind: Service
metadata:
  name: backend
spec:
  selector:
    app: backend
  ports:
  - port: 80
    targetPort: 8081
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: frontend
spec:
  selector:
    matchLabels:
      app: frontend
  template:
    metadata:
      labels:
        app: frontend
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: frontend
        image: quickstart:v1
        command: ["sh", "-c"]
        args:
        - |
          mkdir -p /www/cgi-bin
          cat > /www/cgi-bin/index.cgi << 'SCRIPT'
          #!/bin/sh
          printf 'Content-Type: text/plain\r\n\r\n'
          echo "$(hostname) read from http://backend/notes:"
          timeout 2 wget -qO- http://backend/notes
          SCRIPT
          chmod +x /www/cgi-bin/index.cgi
          exec httpd -f -p 8082 -h /www
---
apiVersion: v1
kind: Service
metadata:
  name: frontend
spec:
  type: NodePort
  selector:
    app: frontend
  ports:
  - port: 80
    targetPort: 8082
