apiVersion: devserver.io/v1
kind: DevServerUser
metadata: {name: ann}
spec: {username: ann}
