"""The application's connection to PostgreSQL. libpq reads its address from the environment."""

from contextlib import closing
from typing import Any

import psycopg2


def query(statement: str, *arguments: object) -> list[tuple[Any, ...]]:
    """Runs one statement in its own transaction, and returns its rows."""
    with closing(psycopg2.connect("")) as connection, connection, connection.cursor() as cursor:
        cursor.execute(statement, arguments)
        return list(cursor) if cursor.description else []
