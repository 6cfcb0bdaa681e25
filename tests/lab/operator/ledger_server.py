"""The HTTP server of the operator's applications. It keeps a ledger of numbers in the store that STORE names.

    POST /ledger/N, GET /ledger   adds a number, and lists all
    POST /ticks, GET /ticks       the same for the times of a job's runs
    GET /about                    the release and the host name of this container
    GET /resolve/NAME             the addresses of a name, as this container sees them
"""

import contextlib
import importlib
import json
import os
import signal
import socket
import sqlite3
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

TIMEOUT = 4


class Sql:
    """The connection lasts until it fails, as that of a pool does."""

    def __init__(self, kind: str) -> None:
        self._kind = kind
        self._lock = threading.Lock()
        self._connection: Any = None

    def _connect(self) -> Any:
        if self._kind == "sqlite":
            connection = sqlite3.connect("/data/ledger.db", check_same_thread=False)
            connection.execute("pragma synchronous = extra")
        else:
            connection = importlib.import_module("psycopg2").connect(
                host="db", user="postgres", password=Path("/run/secrets/password").read_text(),
                connect_timeout=TIMEOUT, tcp_user_timeout=TIMEOUT * 1000, keepalives_idle=2, keepalives_interval=1)
        for table in ("ledger", "ticks"):
            connection.cursor().execute(f"create table if not exists {table} (n bigint primary key)")
        return connection

    def _query(self, text: str) -> list[int]:
        with self._lock:
            connection, self._connection = self._connection or self._connect(), None
            cursor = connection.cursor()
            cursor.execute(text)
            rows = [row[0] for row in cursor.fetchall()] if cursor.description else []
            connection.commit()
            self._connection = connection
            return rows

    def add(self, table: str, number: int) -> None:
        self._query(f"insert into {table} values ({number}) on conflict do nothing")

    def numbers(self, table: str) -> list[int]:
        return self._query(f"select n from {table}")


class Redis:
    def __init__(self, _: str) -> None:
        self._client = importlib.import_module("redis").Redis("db", socket_timeout=TIMEOUT)

    def add(self, table: str, number: int) -> None:
        self._client.sadd(table, number)

    def numbers(self, table: str) -> list[int]:
        return [int(number) for number in self._client.smembers(table)]


class Remote:
    """Another instance of this server has the data."""

    def __init__(self, _: str) -> None:
        self._url = "http://db:8000"

    def add(self, table: str, number: int) -> None:
        urllib.request.urlopen(f"{self._url}/{table}/{number}", b"", TIMEOUT).close()

    def numbers(self, table: str) -> list[int]:
        with urllib.request.urlopen(f"{self._url}/{table}", timeout=TIMEOUT) as response:
            return list(json.load(response))


class Handler(BaseHTTPRequestHandler):
    store: Any = None

    def result(self) -> object:
        _, subject, *rest = self.path.partition("?")[0].split("/")
        if subject == "about":
            return {"release": os.environ["RELEASE"], "hostname": socket.gethostname()}
        if subject == "resolve":
            with contextlib.suppress(socket.gaierror):
                return socket.gethostbyname_ex(rest[0])[2]
            return []
        if subject not in ("ledger", "ticks"):
            raise KeyError(subject)
        if self.command == "GET":
            return self.store.numbers(subject)
        return self.store.add(subject, int(rest[0]) if rest else time.time_ns())

    def do_GET(self) -> None:
        try:
            status, body = 200, json.dumps(self.result())
        except Exception as error:
            status, body = 500, json.dumps(repr(error))
        self.send_response(status)
        self.send_header("Content-Length", str(len(body) + 1))
        self.end_headers()
        self.wfile.write(body.encode() + b"\n")

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


def main() -> None:
    if os.environ["RELEASE"].startswith("bad"):
        sys.exit("this release is broken")
    kind = os.environ["STORE"]
    Handler.store = {"postgres": Sql, "sqlite": Sql, "redis": Redis, "remote": Remote}[kind](kind)
    server = ThreadingHTTPServer(("", 8000), Handler)
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever()
    time.sleep(0.5)  # Open requests finish.


if __name__ == "__main__":
    main()
