"""Writers that send more than the disk takes: what a member holds meanwhile, and how long small puts wait."""

import argparse
import os
import time
from typing import Any

import procstat


def directory_bytes(path: str) -> int:
    """Room that the files below take; files may vanish meanwhile."""
    total = 0
    for folder, _, names in os.walk(path):
        for name in names:
            try:
                total += os.lstat(os.path.join(folder, name)).st_blocks * 512
            except FileNotFoundError:
                pass
    return total


def small_puts(cluster: Any, seconds: float) -> Any:
    """200 puts of 256 bytes a second, as other clients send them."""
    return cluster.kvbench.start("put", cluster.endpoints, rate=200, value_size=256,
                                 prefix="small/", duration=seconds, warmup=1, timeout=30)


def figures_of(report: dict[str, Any]) -> dict[str, Any]:
    put = report["ops"]["put"]
    errors = sum(error["count"] for error in put["errors"])
    return {"per_s": round(put["ops_per_s"], 1), "p50_ms": put["latency_us"]["p50"] / 1000,
            "p99_ms": put["latency_us"]["p99"] / 1000, "max_ms": put["latency_us"]["max"] / 1000,
            "errors": errors, "first_error": put["errors"][0]["first"] if errors else None}


def pressure(cluster: Any, options: argparse.Namespace) -> dict[str, Any]:
    """64 puts of --value-size in flight for --seconds, beside small ones."""
    alone = figures_of(cluster.kvbench.finish(small_puts(cluster, 10)))
    idle = [procstat.memory(member.pid)["rss"] for member in cluster.members]
    heavy = cluster.kvbench.start("put", cluster.endpoints, streams=64, value_size=options.value_size,
                                  duration=options.seconds, warmup=0, timeout=30)
    small = small_puts(cluster, options.seconds - 2)
    memory = [0] * len(idle)
    log = [0] * len(idle)
    samples: list[int] = []
    began = time.monotonic()
    while heavy.poll() is None:
        cluster.check_alive()
        for i, member in enumerate(cluster.members):
            memory[i] = max(memory[i], procstat.memory(member.pid)["rss"] - idle[i])
            log[i] = max(log[i], directory_bytes(os.path.join(member.data_dir, "member", "wal")))
        if time.monotonic() - began > 5 * len(samples):
            samples.append(memory[0] >> 20)
        time.sleep(0.5)
    large = figures_of(cluster.kvbench.finish(heavy))
    return {"members": len(idle), "value_bytes": options.value_size,
            "mb_per_s": round(large["per_s"] * options.value_size / 1e6, 1),
            "most_memory_above_idle_mb": max(memory) >> 20, "every_5_s_mb": samples,
            "largest_log_mb": max(log) >> 20, "large_puts": large, "small_puts_alone": alone,
            "small_puts_beside": figures_of(cluster.kvbench.finish(small)),
            "problem": large["first_error"]}
