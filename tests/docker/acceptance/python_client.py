"""Starts PostgreSQL and Redis with Testcontainers, uses them, prints "ready", and waits to be
killed."""

import sys

import psycopg2
from testcontainers.community.postgres import PostgresContainer
from testcontainers.community.redis import RedisContainer
from testcontainers.core.network import Network

network = Network().create()
database = PostgresContainer("postgres:test", driver=None).with_network(network).start()
with psycopg2.connect(database.get_connection_url()).cursor() as cursor:
    cursor.execute("select 6 * 7")
    assert cursor.fetchone() == (42,)

cache = RedisContainer("redis:test").with_network(network).with_network_aliases("cache").start()
cache.get_client().set("answer", 42)
reply = database.exec(["sh", "-c", "echo GET answer | nc -w 1 cache 6379"])
assert reply.output.split() == [b"$2", b"42"], reply

print("ready", flush=True)
sys.stdin.read()
