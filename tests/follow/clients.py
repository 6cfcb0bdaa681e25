"""The clients of switches_test.py. They use the JSON gateway, never retry a write, and record all that they see."""

import base64
import contextlib
import http.client
import itertools
import json
import random
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from history import Event, History, Hold, Operation, Outcome, Version
from sides import encoded

KEYS = ("a", "b", "c")
LOCK_TTL = 5
RESIDENT_TTL = 120
REFUSALS = ("keelson: this cluster is not the primary", "etcdserver: corrupt cluster")
BROKEN = (OSError, http.client.HTTPException)
Json = dict[str, Any]


class Failed(Exception):
    """The connection has broken, or the member has responded with an error."""


def decoded(text: str) -> str:
    return base64.b64decode(text).decode()


def version_of(pair: Json) -> Version:
    return Version(decoded(pair["value"]), *(int(pair.get(name, 0)) for name in ("mod_revision", "create_revision", "version", "lease")))


def request_of(one: Operation) -> tuple[str, Json]:
    read = {"key": encoded(one.key)}
    if one.value is None:
        return "kv/range", read
    put = {**read, "value": encoded(one.value), "lease": one.lease}
    if one.expected is None:
        return "kv/put", put
    return "kv/txn", {"compare": [{**read, "target": "MOD", "mod_revision": one.expected}],
                      "success": [{"request_put": put}], "failure": [{"request_range": read}]}


class Client:
    """One connection, for one thread."""

    serials = itertools.count()

    def __init__(self, endpoint: str, history: History) -> None:
        self.link = http.client.HTTPConnection(endpoint, timeout=3)
        self.history = history

    def close(self) -> None:
        self.link.close()

    def call(self, path: str, **body: object) -> Json:
        try:
            self.link.request("POST", f"/v3/{path}", json.dumps(body))
            text = self.link.getresponse().read().decode()
            response = json.loads(text)
        except (*BROKEN, ValueError) as error:
            self.close()
            raise Failed(repr(error)) from error
        response = response.get("result", response)
        if "header" not in response:
            raise Failed(text)
        return dict(response)

    def perform(self, one: Operation) -> Operation:
        self.history.operations.append(one)
        path, body = request_of(one)
        try:
            response = self.call(path, **body)
        except Failed as failure:
            if any(text in str(failure) for text in REFUSALS):
                one.outcome = Outcome.REFUSED
            return one
        one.ended, one.revision = time.monotonic(), int(response["header"]["revision"])
        if path == "kv/put" or response.get("succeeded"):
            one.outcome = Outcome.WRITTEN
            return one
        pairs = (response["responses"][0]["response_range"] if path == "kv/txn" else response).get("kvs")
        one.outcome, one.found = Outcome.READ, version_of(pairs[0]) if pairs else Version()
        return one

    def read(self, key: str) -> Operation:
        return self.perform(Operation(key, None, None, 0, time.monotonic()))

    def write(self, key: str, expected: int | None = None, lease: int = 0) -> Operation:
        return self.perform(Operation(key, f"v{next(self.serials)}", expected, lease, time.monotonic()))


class Clients:
    """All but the stray client go through the balancer."""

    def __init__(self, endpoint: str, seed: int) -> None:
        self.endpoint = endpoint
        self.history = History()
        self.stray_sides: list[Any] = []
        self.revoked: list[int] = []
        self.writes = 0  # acknowledged through the balancer
        self.failures: list[BaseException] = []
        self.stopped, self.watch_stopped = threading.Event(), threading.Event()
        works = [self.use_keys] * 3 + [self.contend] * 3 + [self.reside, self.stray]
        self.threads = [self.spawn(work, random.Random(f"{seed}/client/{i}")) for i, work in enumerate(works)]
        self.watcher = self.spawn(self.watch, random.Random(seed))

    def spawn(self, work: Callable[[random.Random], None], dice: random.Random) -> threading.Thread:
        def run() -> None:
            try:
                work(dice)
            except Exception as failure:
                self.failures.append(failure)
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def raise_failure(self) -> None:
        if self.failures:
            raise self.failures[0]

    def stop(self) -> None:
        """The watch goes on."""
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def stop_watch(self) -> None:
        self.watch_stopped.set()

    def turns(self, dice: random.Random, max_pause: float) -> Iterator[None]:
        while not self.stopped.wait(dice.uniform(0, max_pause)):
            yield

    def use_keys(self, dice: random.Random) -> None:
        client = Client(self.endpoint, self.history)
        for _ in self.turns(dice, 0.08):
            key, kind = dice.choice(KEYS), dice.choice(("read", "write", "swap"))
            last = client.write(key) if kind == "write" else client.read(key)
            if kind == "swap" and last.outcome is Outcome.READ:
                last = client.write(key, last.found.mod_revision)
            self.writes += last.outcome is Outcome.WRITTEN

    def stray(self, dice: random.Random) -> None:
        """Ignores the balancer, so only the fences stop it. A fenced etcd still serves reads, so it only writes there."""
        for _ in self.turns(dice, 0.06):
            if sides := self.stray_sides:
                side = dice.choice(sides)
                with contextlib.closing(Client(dice.choice(side.members).endpoint, self.history)) as client:
                    (client.write if side.is_etcd or dice.random() < 0.5 else client.read)(dice.choice(KEYS))

    def acquire(self, client: Client, key: str, ttl: int) -> tuple[Operation, float] | None:
        """Returns the write of the lock, and the time until which its lease is certain."""
        certain_until = time.monotonic() + ttl
        with contextlib.suppress(Failed):
            taken = client.write(key, 0, int(client.call("lease/grant", TTL=ttl)["ID"]))
            if taken.outcome is Outcome.WRITTEN:
                return taken, certain_until
            self.revoke(client, taken.lease)
        return None

    def revoke(self, client: Client, lease: int) -> None:
        client.call("lease/revoke", ID=lease)
        self.revoked.append(lease)

    def renew(self, client: Client, lease: int, certain_until: float) -> float:
        sent = time.monotonic()
        try:
            ttl = int(client.call("lease/keepalive", ID=lease).get("TTL", 0))
        except Failed:
            return certain_until
        assert ttl > 0 or time.monotonic() >= certain_until, f"lease {lease} has ended {certain_until - sent:.1f} s too early"
        return max(certain_until, sent + ttl) if ttl > 0 else certain_until

    def contend(self, dice: random.Random) -> None:
        client = Client(self.endpoint, self.history)
        for _ in self.turns(dice, 0.2):
            free = client.read("lock")
            if free.outcome is not Outcome.READ or free.found.value or not (got := self.acquire(client, "lock", LOCK_TTL)):
                continue
            taken, certain_until = got
            release_at = time.monotonic() + dice.expovariate(2)
            while time.monotonic() < min(release_at, certain_until) and not self.stopped.wait(0.1):
                certain_until = self.renew(client, taken.lease, certain_until)
            end = dice.choices(("revoke", "delete", "abandon"), (10, 10, 1))[0]
            ended = certain_until if end == "abandon" else min(certain_until, time.monotonic())
            self.history.holds.append(Hold("lock", taken.revision, taken.ended, ended))
            with contextlib.suppress(Failed):
                if end == "delete":
                    client.call("kv/txn", compare=[{"key": encoded("lock"), "target": "MOD", "mod_revision": taken.revision}],
                                success=[{"request_delete_range": {"key": encoded("lock")}}])
                if end != "abandon":
                    self.revoke(client, taken.lease)

    def reside(self, dice: random.Random) -> None:
        """Keeps one lease over all switches."""
        client = Client(self.endpoint, self.history)
        attempts = (self.acquire(client, f"resident/{i}", RESIDENT_TTL) for i, _ in enumerate(self.turns(dice, 0.1)))
        if got := next(filter(None, attempts), None):
            taken, certain_until = got
            for _ in self.turns(dice, 1):
                certain_until = self.renew(client, taken.lease, certain_until)
                assert time.monotonic() < certain_until, f"no renewal has succeeded for {RESIDENT_TTL} s"
            self.history.holds.append(Hold(taken.key, taken.revision, taken.ended, certain_until))

    def watch(self, dice: random.Random) -> None:
        while not self.watch_stopped.wait(dice.uniform(0, 0.1)):
            with contextlib.suppress(*BROKEN), contextlib.closing(http.client.HTTPConnection(self.endpoint, timeout=5)) as link:
                request = {"key": "AA==", "range_end": "AA==", "start_revision": self.history.last_revision() + 1}
                link.request("POST", "/v3/watch", json.dumps({"create_request": request}))
                response = link.getresponse()
                while (line := response.readline()).endswith(b"\n") and self.take(json.loads(line).get("result")):
                    pass

    def take(self, result: Json | None) -> bool:
        """Returns whether the watch goes on."""
        if not result or self.watch_stopped.is_set():
            return False
        assert not int(result.get("compact_revision", 0)), f"the watch cannot resume after {self.history.last_revision()}: {result}"
        for event in result.get("events", []):
            pair = event["kv"]
            after = Version() if event.get("type") == "DELETE" else version_of(pair)
            self.history.add_event(Event(int(pair["mod_revision"]), decoded(pair["key"]), after, time.monotonic()))
        return not result.get("canceled")
