#!/usr/bin/env python3
"""Compares the hand-overs of a lock that has had a million holders with those of a new lock.

The new lock is in a new cluster, and the rounds alternate between the two. The former holders are
written in bulk, with random names as Curator's and etcd's clients choose them. Exits with 1 if the
old lock is more than 1.5 times slower.
"""

import argparse
import base64
import collections
import http.client
import json
import random
import signal
import statistics
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "tests/protocols"))
import servers  # noqa: E402: the path comes first
import wire  # noqa: E402

CLIENTS = 10
BULK = 100
GOAL = 1.5
EPHEMERAL, EPHEMERAL_SEQUENTIAL = 1, 3
OLD_LOCK = "old"


def age_etcd(cluster: Any, holders: int) -> None:
    link = http.client.HTTPConnection(cluster.leader().endpoint, timeout=60)

    def call(path: str, **body: object) -> Any:
        link.request("POST", f"/v3/{path}", json.dumps(body))
        answer = json.load(link.getresponse())
        if "header" not in answer:
            raise SystemExit(f"{path} has failed: {answer}")
        return answer

    name = OLD_LOCK.ljust(24, "0")  # as kvbench names its first key
    for _ in range(holders // BULK):
        lease = call("lease/grant", TTL=600)["ID"]
        keys = (base64.b64encode(f"{name}/{random.getrandbits(63):x}".encode()).decode() for _ in range(BULK))
        call("kv/txn", success=[{"request_put": {"key": key, "lease": lease}} for key in keys])
        call("lease/revoke", ID=lease)


def rate_etcd(cluster: Any, lock: str, seconds: float) -> float:
    report = cluster.run([f"{cluster.bin}/kvbench", "lock", "--endpoints", cluster.endpoints(), "--prefix", lock,
                          "--keys", "1", "--key-size", "24", "--connections", str(CLIENTS), "--streams", "1",
                          "--warmup", "0", "--duration", str(seconds), "--lease-ttl", "600", "--json", "-"], None, 600)
    return float(json.loads(report)["ops"]["lock"]["ops_per_s"])


def age_zookeeper(cluster: Any, holders: int) -> None:
    session = wire.Session(cluster.leader().zookeeper_port)
    session.must(wire.CREATE, f"/{OLD_LOCK}", b"", wire.OPEN, 0)
    for _ in range(holders // BULK):
        paths = [f"/{OLD_LOCK}/_c_{uuid.uuid4()}-lock-0000000000" for _ in range(BULK)]
        (results,) = session.must(wire.MULTI, *wire.multi(*((wire.CREATE, path, b"", wire.OPEN, EPHEMERAL) for path in paths),
                                                          *((wire.DELETE, path, -1) for path in paths)))
        if results[0][0] != wire.CREATE:
            raise SystemExit(f"a multi has failed: {results}")
    session.must(wire.CLOSE)


def rate_zookeeper(cluster: Any, lock: str, seconds: float) -> float:
    """Sends the requests of Curator's InterProcessMutex."""
    sessions = [wire.Session(cluster.members[i % len(cluster.members)].zookeeper_port) for i in range(CLIENTS)]
    sessions[0].call(wire.CREATE, f"/{lock}", b"", wire.OPEN, 0)
    queue: collections.deque[tuple[wire.Session, str]] = collections.deque()

    def waiting(session: wire.Session) -> list[str]:
        names = session.must(wire.CHILDREN, f"/{lock}", False)[0]
        return [f"/{lock}/{name}" for name in sorted(names, key=lambda name: name[-10:])]

    def enter(session: wire.Session) -> None:
        (path,) = session.must(wire.CREATE, f"/{lock}/_c_{uuid.uuid4()}-lock-", b"", wire.OPEN, EPHEMERAL_SEQUENTIAL)
        if ahead := waiting(session)[:-1]:
            session.must(wire.GET, ahead[-1], True)
        queue.append((session, path))

    for session in sessions:
        enter(session)
    began, count = time.monotonic(), 0
    while (took := time.monotonic() - began) < seconds:
        holder, path = queue.popleft()
        holder.must(wire.DELETE, path, -1)
        successor, path = queue[0]
        successor.next_event()
        if waiting(successor)[0] != path:
            raise SystemExit(f"{path} has not received the lock")
        enter(holder)
        count += 1
    for session in sessions:
        session.must(wire.CLOSE)
    return count / took


def restart(cluster: Any) -> None:
    for member in cluster.members:
        member.kill(signal.SIGTERM)
    cluster.start()
    cluster.wait_healthy(seconds=120)


def compact(cluster: Any) -> None:
    revision = json.loads(cluster.kvctl("put", "end", "1", "-o", "json"))["header"]["revision"]
    cluster.kvctl("compaction", str(revision))


def compare(protocol: str, age: Callable[[Any, int], None], rate: Callable[[Any, str, float], float],
            options: argparse.Namespace) -> float:
    """Returns the largest factor by which the old lock is slower."""
    factors = []
    with servers.keelson(options.bin, options.members) as new, servers.keelson(options.bin, options.members) as old:
        age(old, options.holders)
        for stage, prepare in (("as written", None), ("after a restart", restart), ("after a compaction", compact)):
            if prepare:
                prepare(old)
            rounds = [(rate(new, f"new-{uuid.uuid4().hex[:8]}", options.seconds), rate(old, OLD_LOCK, options.seconds))
                      for _ in range(options.rounds)]
            first, later = (statistics.median(rates) for rates in zip(*rounds, strict=True))
            factors.append(first / later)
            print(f"{protocol:<10}{stage:<19}{first:7.0f} hand-overs a second at the start, {later:7.0f} after"
                  f" {options.holders:,} holders: factor {factors[-1]:.2f}", flush=True)
    return max(factors)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--holders", type=int, default=1_000_000)
    parser.add_argument("--members", type=int, choices=(1, 3), default=3)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=1, help="of each measurement")
    options = parser.parse_args()
    worst = max(compare("etcd", age_etcd, rate_etcd, options), compare("ZooKeeper", age_zookeeper, rate_zookeeper, options))
    if worst > GOAL:
        raise SystemExit(f"the goal is a factor of at most {GOAL}")


if __name__ == "__main__":
    main()
