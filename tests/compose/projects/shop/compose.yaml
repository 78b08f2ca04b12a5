# A front end, a back end with a volume and a secret, and a step that must finish first.
services:
  front:
    image: ${IMAGE}
    command: sh -c 'wget -qO /www/index.html http://store:7000/ && exec httpd -f -h /www'
    tmpfs: /www
    ports: ["127.0.0.1:${PORT:-8080}:80"]
    stop_grace_period: 1s
    depends_on:
      back: {condition: service_healthy}
  back:
    image: ${IMAGE}
    container_name: store
    command: [sh, -c, "sleep 1; exec httpd -f -p 7000 -h /data"]
    volumes: [data:/data]
    stop_grace_period: 1s
    healthcheck:
      test: test "$$(wget -qO- localhost:7000)"
      interval: 1s
    depends_on:
      seed: {condition: service_completed_successfully}
  seed:
    image: ${IMAGE}
    command: [sh, -c, 'echo "$$GREETING $$(cat /run/secrets/name)" | tee -a /data/index.html']
    env_file: seed.env
    secrets: [name]
    volumes: [data:/data]
volumes:
  data:
secrets:
  name: {environment: CUSTOMER}
