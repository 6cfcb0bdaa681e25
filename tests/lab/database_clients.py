"""Clients of five databases. They run in the image of server_images.databases_root().

    write KIND ADDRESS   writes numbers without end, and prints each one that is acknowledged
    read KIND ADDRESS    checks the database, and prints its numbers
    serve                serves an SQLite file, which has no server of its own
"""

import contextlib
import importlib
import socket
import sqlite3
import sys
import time
import xmlrpc.client
import xmlrpc.server
from collections.abc import Callable
from typing import Any

TIMEOUT = 20
TABLE = "create table if not exists ledger (n bigint primary key)"


class Sql:
    def __init__(self, connection: Any) -> None:
        self.connection = connection
        self.query(TABLE)

    def query(self, text: str) -> list[str]:
        cursor = self.connection.cursor()
        cursor.execute(text)
        rows = [str(row[-1]) for row in cursor.fetchall()] if cursor.description else []
        self.connection.commit()
        return rows

    def write(self, number: str) -> None:
        self.query(f"insert into ledger values ({int(number)})")

    def read(self) -> list[str]:
        self.check()
        return self.query("select n from ledger")

    def check(self) -> None:
        raise NotImplementedError


class Postgres(Sql):
    def __init__(self, address: str) -> None:
        super().__init__(importlib.import_module("psycopg2").connect(
            host=address, user="postgres", password="lab", connect_timeout=TIMEOUT))

    def check(self) -> None:
        self.query("create extension if not exists amcheck; select bt_index_check('ledger_pkey', true)")


class MariaDb(Sql):
    def __init__(self, address: str) -> None:
        super().__init__(importlib.import_module("pymysql").connect(
            host=address, user="root", database="test", read_timeout=TIMEOUT))

    def check(self) -> None:
        assert self.query("check table ledger") == ["OK"]


class SqliteFile(Sql):
    def check(self) -> None:
        assert self.query("pragma integrity_check") == ["ok"]


class Redis:
    def __init__(self, address: str) -> None:
        self.client = importlib.import_module("redis").Redis(address, socket_timeout=TIMEOUT)

    def write(self, number: str) -> None:
        self.client.rpush("ledger", number)

    def read(self) -> list[str]:
        return [number.decode() for number in self.client.lrange("ledger", 0, -1)]


class RabbitMq:
    def __init__(self, address: str) -> None:
        pika = importlib.import_module("pika")
        self.persistent = pika.BasicProperties(delivery_mode=2)
        self.channel = pika.BlockingConnection(pika.ConnectionParameters(address, heartbeat=TIMEOUT)).channel()
        self.channel.confirm_delivery()
        self.length = self.channel.queue_declare("ledger", durable=True).method.message_count

    def write(self, number: str) -> None:
        self.channel.basic_publish("", "ledger", number, self.persistent, mandatory=True)

    def read(self) -> list[str]:
        """The messages are not acknowledged, so they return to the queue."""
        messages = self.channel.consume("ledger")
        numbers = [next(messages)[2].decode() for _ in range(self.length)]
        self.channel.connection.close()
        return numbers


CLIENTS: dict[str, Callable[[str], Any]] = {
    "postgres": Postgres, "mariadb": MariaDb, "redis": Redis, "rabbitmq": RabbitMq,
    "sqlite": lambda address: xmlrpc.client.ServerProxy(f"http://{address}:8000")}


def write(kind: str, address: str) -> None:
    while True:
        # After any failure the outcome of the write is unknown, and the ledger does not get it.
        with contextlib.suppress(Exception):
            client = CLIENTS[kind](address)
            while True:
                number = str(time.time_ns())
                client.write(number)
                print(number, flush=True)
                time.sleep(0.2)
        time.sleep(0.5)


def read(kind: str, address: str) -> None:
    print(*CLIENTS[kind](address).read())


def serve() -> None:
    server = xmlrpc.server.SimpleXMLRPCServer(("", 8000), allow_none=True, logRequests=False)
    server.register_instance(SqliteFile(sqlite3.connect("/data/ledger.db")))
    server.serve_forever()


if __name__ == "__main__":
    socket.setdefaulttimeout(TIMEOUT)
    verbs: dict[str, Callable[..., None]] = {"write": write, "read": read, "serve": serve}
    verbs[sys.argv[1]](*sys.argv[2:])
