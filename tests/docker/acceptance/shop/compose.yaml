services:
  web:
    build: {context: web, args: {GREETING: visits}}
    init: true
    ports: ["127.0.0.1::8080"]
    environment: {PGHOST: db, PGUSER: shop, PGPASSWORD: secret}
    networks: [default, back]
    depends_on: {db: {condition: service_healthy}}
  db:
    image: postgres:test
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: secret, POSTGRES_DB: shop}
    volumes:
      - data:/var/lib/postgresql/data
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    networks: [back]
    restart: unless-stopped
    healthcheck: {test: pg_isready -h 127.0.0.1, interval: 200ms, retries: 300}
networks:
  back: {internal: true}
volumes:
  data:
