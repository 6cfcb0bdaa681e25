"""Inserts orders into PostgreSQL until it is terminated: sql_client.py LEDGER ADDRESS...

It writes the ledger of lab/ledger.py, with the times at which each order began and ended.
"""

import json
import random
import select
import sys
import threading
import time
import uuid
from typing import Any

import psycopg2  # type: ignore[import-untyped]

PAUSE = 0.2
TIMEOUT = 12
SETTINGS = "user=postgres password=lab sslmode=disable gssencmode=disable"


def wait_for_server(connection: Any) -> None:
    """Gives up on a server that has lost its power or whose writes are suspended."""
    while (state := connection.poll()) != psycopg2.extensions.POLL_OK:
        reads = state == psycopg2.extensions.POLL_READ
        if not any(select.select([connection] if reads else [], [] if reads else [connection], [], TIMEOUT)):
            raise psycopg2.OperationalError(f"no response within {TIMEOUT} s")


def place_orders(ledger: str, address: str) -> None:
    connection = None
    while True:
        order = {"id": uuid.uuid4().hex, "item": "tea", "quantity": random.randint(1, 1000)}
        error, began = None, time.time()
        try:
            connection = connection or psycopg2.connect(f"host={address} {SETTINGS}")
            connection.autocommit = True
            connection.cursor().execute("INSERT INTO orders VALUES (%(id)s, %(item)s, %(quantity)s)", order)
        except psycopg2.Error as failure:
            error, connection = repr(failure), None
        with open(ledger, "a") as file:  # Each line is one append, so lines do not mix.
            file.write(json.dumps({"url": address, "order": order, "error": error,
                                   "began": began, "ended": time.time()}) + "\n")
        time.sleep(1 if error else PAUSE)


if __name__ == "__main__":
    psycopg2.extensions.set_wait_callback(wait_for_server)
    for host in sys.argv[2:]:
        threading.Thread(target=place_orders, args=(sys.argv[1], host)).start()
