#!/usr/bin/env python3
"""Measures one well-behaved client beside each of ten greedy ones, for kvd and etcd. Exits with 1 if kvd misses a goal."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import multiprocessing
import os
import statistics
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
sys.path[:0] = [str(ROOT / "bench/compare"), str(ROOT / "tests/protocols")]
import greedy_clients  # noqa: E402: the path comes first
import kvbench_tool  # noqa: E402
import peers  # noqa: E402
import procstat  # noqa: E402
import servers  # noqa: E402
from raw_grpc import Channel, message  # noqa: E402

GOAL_MS, GOAL_MB = 50, 512
STOP_AT_MB = 3000  # The greedy client is stopped here, to protect the machine.
INTERVAL = 0.02
LEASE = 7


@dataclasses.dataclass
class Result:
    p99_ms: dict[str, float]
    peak_mb: int
    lost: list[str]
    greedy_rate: float

    def misses(self, atomic: bool) -> list[str]:
        excused = ("put", "watch") if atomic else ()  # An event cannot precede its put.
        return [*(name for name, ms in self.p99_ms.items() if ms >= GOAL_MS and name not in excused),
                *(["memory"] if self.peak_mb >= GOAL_MB else []), *self.lost]


class WithAllProtocols(servers.Kvd):
    def argv(self, member: servers.Member, cluster_flag: str, quota_bytes: int) -> list[str]:
        return [*super().argv(member, cluster_flag, quota_bytes), "--enable-v2",
                f"--listen-zookeeper-urls=tcp://127.0.0.1:{member.client_port + greedy_clients.ZOOKEEPER_OFFSET}"]


def p99_ms(operation: Callable[[], object], seconds: float) -> float:
    """An operation that takes long also delays those that were due meanwhile. A failure counts as infinite."""
    latencies, due = [], time.monotonic()
    end = due + seconds
    while due < end:
        time.sleep(max(0, due - time.monotonic()))
        try:
            operation()
        except OSError:
            return float("inf")
        now = time.monotonic()
        while due <= now:
            latencies.append(now - due)
            due += INTERVAL
    return sorted(latencies)[len(latencies) * 99 // 100] * 1000


def well_behaved(port: int) -> dict[str, Callable[[], object]]:
    channels = writer, reader, trigger, watcher = [Channel(port) for _ in range(4)]
    for channel in channels:
        channel.link.settimeout(5)
    watcher.start("Watch/Watch", message({1: message({1: b"watched"})}), last=False)
    events = watcher.responses()
    next(events)
    writer.call("Lease/LeaseGrant", message({1: 2, 2: LEASE}))
    return {"put": lambda: writer.call("KV/Put", message({1: b"own", 2: bytes(256)})),
            "get": lambda: reader.call("KV/Range", message({1: b"own"})),
            "watch": lambda: (trigger.call("KV/Put", message({1: b"watched"})), next(events))}


def term(member: servers.Member) -> str:
    with urllib.request.urlopen(f"{member.client_url}/v3/maintenance/status", b"{}", timeout=30) as response:
        return json.load(response)["raftTerm"]


def peak_mb(cluster: servers.Cluster) -> int:
    statuses = (Path(f"/proc/{pid}/status").read_text() for pid in cluster.pids)
    return max(procstat.parse_kib_fields(status, {"VmHWM": "peak"})["peak"] for status in statuses) // 1_000_000


def keep_lease(port: int, is_over: Callable[[], bool]) -> bool:
    """Renews a lease of 2 s after each third of that time, as etcd's clients do. Returns whether it has survived."""
    channel = Channel(port)
    with contextlib.suppress(OSError):
        while channel.call("Lease/LeaseKeepAlive", message({1: LEASE})).endswith(message({3: 2})):
            if is_over():
                return True
            time.sleep(2 / 3)
    return False


def measure(cluster: servers.Cluster, client: greedy_clients.Greedy, options: argparse.Namespace) -> Result:
    leader = cluster.leader()
    target = greedy_clients.Target(leader.client_port, multiprocessing.RawValue("q"))
    client.prepare(target)
    os.sync()  # The disk may still be busy with the files of the previous cluster.
    first_term, operations = term(leader), well_behaved(target.port)
    greedy = multiprocessing.get_context("fork").Process(target=greedy_clients.run, args=(client, target), daemon=True)
    greedy.start()
    with concurrent.futures.ThreadPoolExecutor(len(operations) + 1) as pool:
        latencies = {name: pool.submit(p99_ms, operation, options.seconds) for name, operation in operations.items()}
        lease = pool.submit(keep_lease, target.port, lambda: all(one.done() for one in latencies.values()))
        end = time.monotonic() + options.seconds
        while time.monotonic() < end and peak_mb(cluster) < STOP_AT_MB:
            time.sleep(0.1)
        if not greedy.is_alive():
            raise SystemExit("the greedy client has failed")
        greedy.kill()
        greedy.join()
    cluster.check_alive()
    lost = {"lease": not lease.result(), "leader": term(leader) != first_term}
    return Result({name: one.result() for name, one in latencies.items()}, peak_mb(cluster),
                  [name for name, is_lost in lost.items() if is_lost], target.responses.value / options.seconds)


def measure_new_cluster(kind: servers.Kvd | servers.Etcd, client: greedy_clients.Greedy, options: argparse.Namespace) -> Result:
    with (tempfile.TemporaryDirectory(dir=ROOT / "build") as work,
          servers.Cluster(kind, options.base_port, work, kvbench_tool.Kvbench(options.kvbench)) as cluster):
        return measure(cluster, client, options)


def summarize(rounds: Sequence[Result]) -> Result:
    """Latencies and rates are medians. For memory and losses, the worst round counts."""
    return Result({name: statistics.median(one.p99_ms[name] for one in rounds) for name in rounds[0].p99_ms},
                  max(one.peak_mb for one in rounds), sorted({name for one in rounds for name in one.lost}),
                  statistics.median(one.greedy_rate for one in rounds))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", default=str(ROOT / "build/release/bin/kvd"))
    parser.add_argument("--baseline", help="another server, or 'none' (default: etcd 3.7, built from bench/peers)")
    parser.add_argument("--kvbench", default=str(ROOT / "build/release/bin/kvbench"))
    parser.add_argument("--only", action="append", choices=greedy_clients.ALL)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=6)
    parser.add_argument("--base-port", type=int, default=24790)
    options = parser.parse_args()
    binaries = [options.server] + ([] if options.baseline == "none" else [options.baseline or peers.newest_etcd()])
    kinds = [(WithAllProtocols if os.path.basename(binary).startswith("kvd") else servers.Etcd)(name, binary)
             for name, binary in zip(("server", "baseline"), binaries, strict=False)]
    print(*(f"{kind.name}: {kind.version()}" for kind in kinds), sep="\n")
    print("\n| greedy client | | put, p99 ms | get | watch | peak MB | greedy responses/s | missed goals |\n" + "|---" * 8 + "|")
    failed = False
    for name in options.only or greedy_clients.ALL:
        client = greedy_clients.ALL[name]
        able = [one for one in kinds if client.speaks_v3 or isinstance(one, servers.Kvd)]
        rounds = [[measure_new_cluster(kind, client, options) for kind in able] for _ in range(options.rounds)]
        for kind, result in zip(able, map(summarize, zip(*rounds, strict=True)), strict=True):
            misses = result.misses(client.atomic)
            failed |= bool(misses) and kind is kinds[0]
            print("|", " | ".join([name, kind.name, *(f"{ms:.0f}" for ms in result.p99_ms.values()), str(result.peak_mb),
                                  f"{result.greedy_rate:.1f}", ", ".join(misses)]), "|", flush=True)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
