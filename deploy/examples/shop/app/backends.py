"""Connections to the database and the queue."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psycopg2
import redis

NEW_ORDERS = "orders:new"


@contextlib.contextmanager
def transaction() -> Iterator[Any]:
    """Yields a cursor, and commits if the block raises no exception."""
    password = Path(os.environ["DATABASE_PASSWORD_FILE"]).read_text().strip()
    # Without the second timeout, a client that vanishes in a transaction holds its locks for hours.
    connection = psycopg2.connect(os.environ["DATABASE_URL"], password=password, connect_timeout=10,
                                  options="-c idle_in_transaction_session_timeout=10s")
    with contextlib.closing(connection), connection, connection.cursor() as cursor:
        yield cursor


def queue() -> Any:
    return redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True, socket_timeout=10)
