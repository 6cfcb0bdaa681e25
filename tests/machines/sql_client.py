"""Inserts orders into PostgreSQL until it is terminated: sql_client.py LEDGER ADDRESS...

It writes the ledger of lab/ledger.py, with the times at which each order began and ended.
"""

import json
import random
import sys
import threading
import time
import uuid

import psycopg2  # type: ignore

PAUSE = 0.2
# A connection to a host that has lost its power must fail, or the client would miss the failover.
SETTINGS = ("user=postgres password=lab sslmode=disable gssencmode=disable connect_timeout=10 "
            "tcp_user_timeout=8000 keepalives_idle=2 keepalives_interval=2")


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
    for host in sys.argv[2:]:
        threading.Thread(target=place_orders, args=(sys.argv[1], host)).start()
