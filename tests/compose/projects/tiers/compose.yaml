# Replicas, a global service, and two networks of which the proxy has only one.
x-server: &server
  image: ${IMAGE}
  command: sh -c 'mkdir -p /tmp/w; hostname > /tmp/w/index.html; exec httpd -f -h /tmp/w'
  stop_grace_period: 1s
services:
  proxy: {<<: *server, networks: [front], deploy: {mode: global}}
  api: {<<: *server, networks: [front, back], ports: ["8081:80"], deploy: {replicas: 2}}
  db:
    <<: *server
    networks:
      back: {aliases: [database]}
networks: {front: {}, back: {}}
