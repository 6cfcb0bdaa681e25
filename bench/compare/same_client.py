"""Loads ZooKeeper and kvd's ZooKeeper port with the same client, ZooKeeper's C library.

    ./dev bench --zookeeper-port [--rounds N] [--seconds S] [--nodes N] [--only GROUP]
"""

import argparse
import collections
import resource
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import cells
import procstat
import rows
from kvbench_tool import Kvbench, first_error
from servers import Cluster, ServerKind
from zookeeper import KvdAsZooKeeper, ZooKeeper

BIN = "build/release/bin"
SESSIONS = 10_000
Figures = Iterator[tuple[str, float]]


def rate_of(cluster: Cluster, command: str, **flags: Any) -> float:
    cells.settle()
    report = cluster.kvbench.load(command, cluster.endpoints, **flags)
    if error := first_error(report):
        print(f"{cluster.kind.name}, {command}: {error}", file=sys.stderr)
    return float(next(iter(report["ops"].values()))["ops_per_s"])


def requests(env: cells.Environment, kind: ServerKind) -> Figures:
    with env.cluster(kind) as cluster:
        rows.warm_up(cluster, rows.dataset_of(env.settings))
        for name, command, connections, streams in (
                ("set 10 x 100", "put", 10, 100), ("set 50 x 1", "put", 50, 1), ("set 1 x 1", "put", 1, 1),
                ("multi of 5 sets, 10 x 20", "txn", 10, 20), ("get 10 x 100", "get", 10, 100), ("get 50 x 1", "get", 50, 1)):
            yield f"{name}, per second", rate_of(
                cluster, command, connections=connections, streams=streams, serializable=command == "get",
                keys=env.settings.keys, duration=env.settings.seconds, warmup=env.settings.warmup)


def watches(env: cells.Environment, kind: ServerKind) -> Figures:
    yield "events to 1,000 watchers, per second", dict(cells.watch(env, kind))["max"]["ops_per_s"]


def sessions(env: cells.Environment, kind: ServerKind) -> Figures:
    with env.cluster(kind) as cluster:
        env.preload(cluster, 100)
        started = time.monotonic()
        rate_of(cluster, "get", connections=SESSIONS, streams=1, serializable=True, keys=100, count=SESSIONS)
        yield "10,000 sessions connect and read, seconds", time.monotonic() - started
        yield "peak memory with them, MB", procstat.largest_memory(cluster.pids)["peak"] / 1e6


def failover(env: cells.Environment, kind: ServerKind) -> Figures:
    yield "longest write gap after kill -9 of the leader, ms", dict(cells.failover(env, kind))["gap"]["gap_ms"]


def large(env: cells.Environment, kind: ServerKind) -> Figures:
    nodes = env.settings.big_keys
    with env.cluster(kind) as cluster:
        yield "create 10 x 100, per second", rate_of(
            cluster, "put", connections=10, streams=100, count=nodes, keys=nodes, sequential=True, warmup=0)
        yield f"memory at {nodes:,} nodes, MB", procstat.largest_memory(cluster.pids)["rss"] / 1e6


GROUPS = {group.__name__: group for group in (requests, watches, sessions, failover, large)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--nodes", type=int, default=1_000_000)
    parser.add_argument("--only", action="append", choices=GROUPS)
    options = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    kinds: list[Any] = [ZooKeeper("ZooKeeper", "zookeeper"), KvdAsZooKeeper("Keelson", f"{BIN}/kvd")]
    figures: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
    with tempfile.TemporaryDirectory(dir="build") as directory:
        settings = cells.Settings(seconds=options.seconds, warmup=3, big_keys=options.nodes, failover_kills=1)
        env = cells.Environment(Kvbench(f"{BIN}/kvbench", {"values": settings.values}), settings, directory, 21200)
        for group in options.only or GROUPS:
            for number in range(options.rounds):
                for kind in reversed(kinds) if number % 2 else kinds:
                    for name, figure in GROUPS[group](env, kind):
                        print(f"round {number + 1}, {kind.name}: {name}: {figure:,.1f}", file=sys.stderr, flush=True)
                        figures[name][kind.name].append(figure)
    print(f"| | {kinds[0].version()} | Keelson | ratio |\n|---|---|---|---|")
    for name, sides in figures.items():
        theirs, ours = (statistics.median(sides[kind.name]) for kind in kinds)
        print(f"| {name} | {theirs:,.1f} | {ours:,.1f} | {ours / theirs:.2f} |")


if __name__ == "__main__":
    main()
