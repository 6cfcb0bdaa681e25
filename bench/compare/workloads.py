"""The loads of real users: YCSB, Kubernetes and short leases."""

import time
from collections.abc import Iterator
from typing import Any

import rows
from cells import Environment, Meter, op_metrics, settle
from servers import Cluster, ClusterError, ServerKind

Metrics = dict[str, Any]
Cells = Iterator[tuple[str, Metrics]]

OBJECTS = {"keys": 5000, "value_size": 2000, "max_value_size": 10_000}
API_SERVERS = 3
PAGE_SIZE = 500
SECONDS_BETWEEN_LISTS = 2


def timing_of(env: Environment) -> dict[str, Any]:
    return {"target": "leader", "duration": env.settings.seconds, "warmup": env.settings.warmup, "seed": 1000 * env.seed}


def measure(env: Environment, cluster: Cluster, command: str, **flags: Any) -> Metrics:
    """The rate counts all kinds of operation. The latencies are those of the writes."""
    settle()
    with Meter(cluster.pids) as meter:
        report = cluster.kvbench.load(command, cluster.endpoints, **timing_of(env), **flags)
    cluster.check_alive()
    return op_metrics(report, meter) | {"ops_per_s": sum(op["ops_per_s"] for op in report["ops"].values())}


def ycsb(env: Environment, kind: ServerKind) -> Cells:
    """YCSB's workloads A and B: linearizable reads and updates of keys with a zipfian popularity."""
    with env.cluster(kind) as cluster:
        rows.warm_up(cluster, rows.dataset_of(env.settings, keys=env.settings.big_keys))
        for name, mix in (("a", "put=50,get=50"), ("b", "put=5,get=95")):
            if not env.wants(f"ycsb/{name}"):
                continue
            yield name, measure(env, cluster, "mixed", mix=mix, zipfian=True, keys=env.settings.big_keys,
                                value_size=env.settings.value_size, connections=10, streams=100)


def list_and_compact(env: Environment, cluster: Cluster) -> None:
    """Each compaction keeps the history since the previous one, as the API server's does."""
    leader = cluster.leader().endpoint
    start = time.monotonic()
    previous = cluster.kvbench.status(leader)[0]["revision"]
    for step in range(max(1, int(env.settings.seconds / SECONDS_BETWEEN_LISTS))):
        time.sleep(max(0, start + env.settings.warmup + step * SECONDS_BETWEEN_LISTS - time.monotonic()))
        revision = cluster.kvbench.status(leader)[0]["revision"]
        if (listed := cluster.kvbench.tool("scan", leader, limit=PAGE_SIZE)["keys"]) != OBJECTS["keys"]:
            raise ClusterError(f"a list has {listed} of {OBJECTS['keys']} objects")
        cluster.kvbench.tool("compact", leader, revision=previous, **env.admin_flags())
        previous = revision


def kubernetes(env: Environment, kind: ServerKind) -> Cells:
    """Compare-and-put of objects that the API servers watch, beside paged lists and compactions."""
    with env.cluster(kind) as cluster:
        rows.warm_up(cluster, rows.dataset_of(env.settings, **OBJECTS))
        # The first measured compaction must not pay for the history of the warm-up.
        leader = cluster.leader().endpoint
        cluster.kvbench.tool("compact", leader, revision=cluster.kvbench.status(leader)[0]["revision"] - 1,
                             physical=True, timeout=120, **env.admin_flags())
        rows.wait_until_quiet(cluster)
        settle()
        with Meter(cluster.pids) as meter, cluster.kvbench.start(
                "watch", cluster.endpoints, compare=True, connections=API_SERVERS, streams=32, max_lag=500,
                watch_streams=API_SERVERS, watch_connections=API_SERVERS, **timing_of(env), **OBJECTS) as load:
            list_and_compact(env, cluster)
            report = cluster.kvbench.finish(load)
        faults = sum(report["watch"][name] for name in ("missing", "out_of_order", "broken"))
        yield "mix", op_metrics(report, meter) | {"errors": report["error_total"] + faults}


def leases(env: Environment, kind: ServerKind) -> Cells:
    with env.cluster(kind) as cluster:
        yield "churn", measure(env, cluster, "lease-churn", keys=env.settings.big_keys, connections=10, streams=100,
                               value_size=env.settings.value_size)
