#!/bin/sh
# Starts PostgreSQL with the variables, the scripts and the two starts that wait strategies expect
# of the usual image.
set -eu
if [ "$(id -u)" = 0 ]; then
  chown postgres "$PGDATA"
  chmod 700 "$PGDATA"
  exec su postgres -c 'exec sh "$@"' -- sh "$0" "$@"
fi
if [ ! -e "$PGDATA/PG_VERSION" ]; then
  echo "$POSTGRES_PASSWORD" > /tmp/password
  initdb --no-sync --no-locale --username "$POSTGRES_USER" --pwfile /tmp/password \
    --auth-local trust --auth-host scram-sha-256 > /dev/null
  echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
  pg_ctl --wait -o "-c listen_addresses= -c fsync=off" start
  psql --username "$POSTGRES_USER" postgres -c "create database \"$POSTGRES_DB\""
  for script in /docker-entrypoint-initdb.d/*.sql; do
    [ ! -e "$script" ] || psql --username "$POSTGRES_USER" "$POSTGRES_DB" -f "$script"
  done
  pg_ctl --wait stop
fi
exec "$@" -c "listen_addresses=*" -c fsync=off
