"""The clients of the three applications and the three protocols. They run on the user's machine.

    write ADDRESS...         writes numbers without end, and prints one JSON line for each attempt
    read ADDRESS NAME...     prints the numbers that these ledgers have, a line for each

A number is the time at which its write began. A client goes on to the next host after a failure,
and after some successes.
"""

import base64
import contextlib
import http.client
import importlib
import itertools
import json
import logging
import socket
import ssl
import sys
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

APPLICATIONS = ("postgres", "redis", "sqlite")
PROTOCOLS = ("v3", "v2", "zookeeper")
IDENTITY = "/root/client"
USER, PASSWORD = "client", "a client's password"
WEB_CA = "/root/trusted.pem"
TIMEOUT = 5
PAUSE = 0.5
WRITES_AT_A_HOST = 100


class Https:
    def __init__(self, address: str, port: int, name: str, context: ssl.SSLContext) -> None:
        self._connection = http.client.HTTPConnection(name, port, TIMEOUT)
        self._connection.auto_open = False
        self._connection.sock = context.wrap_socket(
            socket.create_connection((address, port), TIMEOUT), server_hostname=name)

    def request(self, method: str, path: str, **headers: str) -> Any:
        self._connection.request(method, path, headers=headers)
        response = self._connection.getresponse()
        body = response.read()
        if response.status not in (200, 201):
            raise OSError(f"{response.status} {body[:200]!r}")
        return json.loads(body)

    def close(self) -> None:
        self._connection.close()


class Application(Https):
    def __init__(self, name: str, address: str) -> None:
        super().__init__(address, 443, f"{name}.example.com", ssl.create_default_context(cafile=WEB_CA))

    def write(self, number: int) -> None:
        self.request("POST", f"/ledger/{number}")

    def read(self) -> list[int]:
        return list(self.request("GET", "/ledger"))


class V2(Https):
    def __init__(self, _: str, address: str) -> None:
        context = ssl.create_default_context(cafile=f"{IDENTITY}/ca.pem")
        context.load_cert_chain(f"{IDENTITY}/cert.pem", f"{IDENTITY}/key.pem")
        super().__init__(address, 2379, address, context)
        self._login = "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()

    def write(self, number: int) -> None:
        self.request("PUT", f"/v2/keys/ledger/v2/{number}?value=1", Authorization=self._login)

    def read(self) -> list[int]:
        found = self.request("GET", "/v2/keys/ledger/v2?quorum=true", Authorization=self._login)
        return [int(node["key"].rpartition("/")[2]) for node in found["node"]["nodes"]]


class V3:
    def __init__(self, _: str, address: str) -> None:
        self._client = importlib.import_module("etcd3").client(
            address, 2379, f"{IDENTITY}/ca.pem", f"{IDENTITY}/key.pem", f"{IDENTITY}/cert.pem", TIMEOUT, USER, PASSWORD,
            [("grpc.use_local_subchannel_pool", 1)])

    def write(self, number: int) -> None:
        self._client.put(f"/ledger/v3/{number}", "1")

    def read(self) -> list[int]:
        return [int(meta.key.rpartition(b"/")[2]) for _, meta in self._client.get_prefix("/ledger/v3/")]

    def close(self) -> None:
        self._client.close()


class ZooKeeper:
    def __init__(self, _: str, address: str) -> None:
        self._client = importlib.import_module("kazoo.client").KazooClient(f"{address}:2181", timeout=TIMEOUT)
        self._client.start(TIMEOUT)

    def write(self, number: int) -> None:
        self._client.create_async(f"/ledger/{number}", makepath=True).get(timeout=TIMEOUT)

    def read(self) -> list[int]:
        self._client.sync_async("/ledger").get(timeout=TIMEOUT)
        return [int(name) for name in self._client.get_children_async("/ledger").get(timeout=TIMEOUT)]

    def close(self) -> None:
        threading.Thread(target=lambda: (self._client.stop(), self._client.close()), daemon=True).start()


CLIENTS: dict[str, Callable[[str, str], Any]] = {
    **dict.fromkeys(APPLICATIONS, Application), "v3": V3, "v2": V2, "zookeeper": ZooKeeper}


def report(name: str, number: int, error: str | None) -> None:
    print(json.dumps([name, number, time.time_ns(), error]) + "\n", end="", flush=True)


def write(name: str, addresses: Sequence[str]) -> None:
    for address in itertools.cycle(addresses):
        client, number = None, time.time_ns()
        try:
            client = CLIENTS[name](name, address)
            for _ in range(WRITES_AT_A_HOST):
                number = time.time_ns()
                client.write(number)
                report(name, number, None)
                time.sleep(PAUSE)
        except Exception as error:  # The outcome of the write is unknown.
            report(name, number, f"{address}: {error!r}"[:300])
            time.sleep(2 * PAUSE)
        if client:
            client.close()


def main(verb: str, *words: str) -> None:
    logging.disable()
    if verb == "read":
        for name in words[1:]:
            with contextlib.closing(CLIENTS[name](name, words[0])) as client:
                print(json.dumps(client.read()), flush=True)
    else:
        for name in CLIENTS:
            threading.Thread(target=write, args=(name, words)).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
