"""The greedy clients of greedy.py. Each sends valid requests only, and connects again after a failure."""

import base64
import concurrent.futures
import contextlib
import dataclasses
import http.client
import json
import os
import time
import urllib.request
from collections.abc import Callable
from typing import Any

import wire
from raw_grpc import Channel, below, message, puts

ZOOKEEPER_OFFSET = 10  # from a member's client port


@dataclasses.dataclass
class Target:
    port: int
    responses: Any  # a number in shared memory


Action = Callable[[Target], None]


@dataclasses.dataclass
class Greedy:
    prepare: Action
    connections: int
    connection: Action
    speaks_v3: bool = True
    atomic: bool = False  # It makes one large change, for which puts may wait.


def keys(count: int, size: int) -> Action:
    return lambda target: Channel(target.port).fill(b"/a/", count, base64.b64encode(os.urandom(size))[:size])


def calls(method: str, request: bytes, at_once: int) -> Action:
    def connection(target: Target) -> None:
        channel = Channel(target.port)
        for _ in range(at_once):
            channel.start(method, request)
        for _ in channel.responses():
            target.responses.value += 1
            channel.start(method, request)
    return connection


def unread(method: str, request: bytes, count: int) -> Action:
    def connection(target: Target) -> None:
        channel = Channel(target.port, window=0)
        for _ in range(count):
            channel.start(method, request, last=method != "Watch/Watch")
        next(channel.responses())  # Without a window, this waits until the connection ends.
    return connection


def fetch(path: str, body: bytes | None = None) -> Action:
    def connection(target: Target) -> None:
        with urllib.request.urlopen(f"http://127.0.0.1:{target.port}{path}", body) as response:
            response.read()
        target.responses.value += 1
    return connection


def delete_all(target: Target) -> None:
    time.sleep(1)
    Channel(target.port).call("KV/DeleteRange", below(b"/a/"))
    target.responses.value += 1
    time.sleep(3600)


def create_children(target: Target) -> None:
    session = wire.Session(target.port + ZOOKEEPER_OFFSET)
    session.must(wire.CREATE, "/a", b"", wire.OPEN, 0)
    for _ in range(500):
        session.must(wire.MULTI, *wire.multi(*[(wire.CREATE, "/a/child-", b"", wire.OPEN, 2)] * 100))


def list_children(target: Target) -> None:
    session = wire.Session(target.port + ZOOKEEPER_OFFSET)
    while True:
        session.send(wire.CHILDREN, "/a", False)
        session.frame()
        target.responses.value += 1


RANGE = below(b"/a/")
RANGE_AS_JSON = json.dumps({"key": base64.b64encode(b"/a/").decode(), "range_end": base64.b64encode(b"/a0").decode()}).encode()
NEWEST_FIRST = message({5: 2, 6: 3})
ALL = {
    "unread-ranges": Greedy(keys(80, 100_000), 10, unread("KV/Range", RANGE, 15)),
    "unread-gets": Greedy(keys(1, 1_000_000), 10, unread("KV/Range", message({1: b"/a/00000000"}), 100)),
    "unread-watches": Greedy(keys(80, 100_000), 10, unread("Watch/Watch", message({1: RANGE + message({3: 1})}), 100)),
    "lists": Greedy(keys(30_000, 256), 30, calls("KV/Range", RANGE, 1)),
    "pages": Greedy(keys(1000, 16), 1, calls("KV/Range", RANGE + message({3: 250}), 2000)),
    "sorts": Greedy(keys(30_000, 1000), 10, calls("KV/Range", RANGE + NEWEST_FIRST, 2)),
    "json-lists": Greedy(keys(8000, 1000), 30, fetch("/v3/kv/range", RANGE_AS_JSON)),
    "transactions": Greedy(keys(0, 1), 1, calls("KV/Txn", puts([b"/a/%d" % i for i in range(128)], bytes(64)), 1000)),
    "large-puts": Greedy(keys(0, 1), 1, calls("KV/Put", message({1: b"/a/large", 2: os.urandom(1_000_000)}), 200)),
    "large-delete": Greedy(keys(100_000, 100), 1, delete_all, atomic=True),
    "v2-lists": Greedy(keys(30_000, 256), 30, fetch("/v2/keys/a"), speaks_v3=False),
    "znode-lists": Greedy(create_children, 30, list_children, speaks_v3=False),
}


def run(client: Greedy, target: Target) -> None:
    """Runs until its process is killed."""
    def repeat() -> None:
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException):
                client.connection(target)
            time.sleep(0.01)
    pool = concurrent.futures.ThreadPoolExecutor(client.connections)
    ended = next(concurrent.futures.as_completed([pool.submit(repeat) for _ in range(client.connections)]))
    print(repr(ended.exception()), flush=True)
    os._exit(1)
