"""The rows that are a single load on a warmed-up store. compare.py and put_cpu.py share them."""

import math
import time
from dataclasses import dataclass
from typing import Any

import procstat
from kvbench_tool import first_error
from servers import Cluster, ClusterError

Flags = dict[str, Any]

SHAPES = (("1x1", 1, 1), ("50x1", 50, 1), ("10x100", 10, 100))
HOT_KEYS = 10_000
LARGE_VALUE_BYTES = 6000
BATCH_BYTES = 30_000
QUIET_SHARE_OF_A_CORE = 0.15
QUIET_TIMEOUT_SECONDS = 30


@dataclass(frozen=True)
class Dataset:
    """The content of a store before a measurement. Rows with equal datasets can share a cluster."""

    flags: Flags  # kvbench's flags for keys and values
    max_warm_puts: int

    @property
    def warm_puts(self) -> int:
        """Large values need fewer puts to fill the log's segments: 240 MB stand for 200,000 small puts."""
        mean_size = (self.flags["value_size"] + self.flags.get("max_value_size", self.flags["value_size"])) // 2
        return max(1, self.max_warm_puts * 1200 // max(1200, mean_size))


@dataclass(frozen=True)
class Row:
    dataset: Dataset
    command: str
    flags: Flags  # These override the dataset's.


def dataset_of(settings: Any, **flags: Any) -> Dataset:
    return Dataset({"keys": settings.keys, "value_size": settings.value_size} | flags, settings.keys)


def table(settings: Any, seed: int = 1) -> dict[str, Row]:
    """Maps GROUP/CELL to its row. Another seed chooses other keys."""
    rows: dict[str, Row] = {}

    def add(name: str, dataset: Dataset, command: str, connections: int, streams: int, **flags: Any) -> None:
        # With a common seed, a row would ask for the keys that the previous row has just cached.
        common = {"target": "leader", "connections": connections, "streams": streams, "seed": 1000 * seed + len(rows)}
        rows[name] = Row(dataset, command, common | flags)

    main = dataset_of(settings)
    hot_keys = min(HOT_KEYS, settings.keys)
    for group, command in (("put", "put"), ("get", "get"), ("sget", "get"), ("txn", "txn")):
        for shape, connections, streams in SHAPES:
            add(f"{group}/{shape}", main, command, connections, streams, serializable=group == "sget")
    add("hot/put", main, "put", 10, 100, keys=hot_keys)
    add("hot/put-50x1", main, "put", 50, 1, keys=hot_keys)
    add("hot/get", main, "get", 10, 100, keys=hot_keys)
    for locks in (1, 50):
        add(f"locks/{locks}", main, "lock", 10, locks, keys=locks, prefix=f"bench/lock{seed}-{locks}/", lease_ttl=86_400)
    add("new/put", main, "put", 10, 100, keys=10**9, sequential=True, prefix=f"bench/new{seed}/")
    add("znodes/multi", main, "txn", 10, 20, target=None)
    add("znodes/create", main, "put", 10, 100, target=None, keys=10**9, sequential=True, prefix=f"new{seed}/")

    add("large/put", dataset_of(settings, keys=hot_keys, value_size=LARGE_VALUE_BYTES), "put", 10, 10)
    cold_keys = math.ceil(10 * (settings.cache_mib << 20) / LARGE_VALUE_BYTES)
    cold = dataset_of(settings, keys=cold_keys, value_size=LARGE_VALUE_BYTES)
    add("cold/get", cold, "get", 10, 10)
    add("cold/put", cold, "put", 10, 10)
    return rows


def put_all(cluster: Cluster, **flags: Any) -> dict[str, Any]:
    """Sends puts to the leader, and returns the report. Raises ClusterError if one fails."""
    report = cluster.kvbench.load("put", cluster.endpoints, **{"target": "leader", "connections": 10, "timeout": 60} | flags)
    if report["error_total"]:
        raise ClusterError(f"{cluster.kind.name}: puts failed: {first_error(report)}")
    return report


def fill(cluster: Cluster, flags: Flags) -> None:
    """Writes each key, in transactions if the server has them."""
    batch = max(1, min(cluster.kind.max_batch, BATCH_BYTES // max(1, flags["value_size"])))
    put_all(cluster, sequential=True, batch=batch, count=math.ceil(flags["keys"] / batch), streams=max(2, 50 // batch), **flags)


def warm_up(cluster: Cluster, dataset: Dataset) -> None:
    """Fills the store and overwrites random keys, so that it has flushed, compacted and recycled its log."""
    fill(cluster, dataset.flags)
    put_all(cluster, count=dataset.warm_puts, streams=50, **dataset.flags)
    wait_until_quiet(cluster)


def wait_until_quiet(cluster: Cluster) -> None:
    """Waits for the background work that a load has left. A server that never rests is measured as it is."""
    pids, step = cluster.pids, 0.3
    deadline = time.monotonic() + QUIET_TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        before = procstat.total_cpu_seconds(pids)
        time.sleep(step)
        if procstat.total_cpu_seconds(pids) - before <= QUIET_SHARE_OF_A_CORE * step * len(pids):
            return


def run(cluster: Cluster, row: Row, flags: Flags) -> dict[str, Any]:
    """Returns kvbench's report. `flags` override the row's."""
    report = cluster.kvbench.load(row.command, cluster.endpoints, **row.dataset.flags | row.flags | flags)
    cluster.check_alive()
    if not report["ok_total"]:
        raise ClusterError(f"{cluster.kind.name}: no {row.command} succeeded: {first_error(report)}")
    if row.command == "get" and (missed := sum(op["missed"] for op in report["ops"].values())):
        raise ClusterError(f"{cluster.kind.name}: {missed} gets found no key")
    return report
