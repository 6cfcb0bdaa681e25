#!/usr/bin/env python3
"""Compares the processor time that a put costs two kvd programs.

The programs take turns, each time as a new single member, so that a change of the machine's load
affects both. The result is the median of the ratios of the rounds. On a shared machine, the times of
two rounds differ by more than a few percent; --instructions counts under Valgrind instead.
"""

import argparse
import json
import os
import re
import shlex
import statistics
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "deploy"))
import cluster as deploy  # noqa: E402: the path comes first


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def wrap_in_valgrind(cluster: deploy.Cluster) -> None:
    script = Path(cluster.directory, "kvd")
    script.write_text(f"#!/bin/sh\nexec valgrind --tool=callgrind --callgrind-out-file={cluster.directory}/count"
                      f' {shlex.quote(cluster.server)} "$@"\n')
    script.chmod(0o755)
    cluster.server = str(script)


def instructions_since_last_call(cluster: deploy.Cluster) -> float:
    subprocess.run(["callgrind_control", "--dump", str(cluster.members[0].process.pid)],
                   check=True, capture_output=True)
    dump = max(Path(cluster.directory).glob("count.*"))
    return float(re.findall(r"^totals: (\d+)", dump.read_text(), re.MULTILINE)[0])


def cost_per_put(kvd: str, options: argparse.Namespace, load: list[str]) -> float:
    """Instructions, or microseconds."""
    cluster = deploy.Cluster(os.path.dirname(kvd), kvd, (24379, 24479, 24579, 24380, 24480, 24580))
    cluster.members = cluster.members[:1]
    try:
        if options.instructions:
            wrap_in_valgrind(cluster)
        cluster.start()
        cluster.wait_healthy(seconds=60)
        pid = cluster.members[0].process.pid
        before = instructions_since_last_call(cluster) if options.instructions else cpu_seconds(pid)
        report = subprocess.run(
            [options.kvbench, "put", "--endpoints", cluster.endpoints(), "--json", "-", *load],
            check=True, stdout=subprocess.PIPE, text=True).stdout
        puts: int = json.loads(report[report.index("{"):])["ok_total"]
        if options.instructions:
            return instructions_since_last_call(cluster) / puts
        return (cpu_seconds(pid) - before) * 1e6 / puts
    finally:
        cluster.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other flags go to `kvbench put`.")
    parser.add_argument("old", help="path of the first kvd")
    parser.add_argument("new", help="path of the second kvd")
    parser.add_argument("--kvbench", default="build/release/bin/kvbench")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--instructions", action="store_true", help="count instructions instead of time")
    options, load = parser.parse_known_args()
    unit = "instructions" if options.instructions else "us"
    ratios = []
    for number in range(options.rounds):
        order = ("old", "new") if number % 2 == 0 else ("new", "old")
        cost = {side: cost_per_put(getattr(options, side), options, load) for side in order}
        ratios.append(cost["new"] / cost["old"] - 1)
        print(f"old {cost['old']:.2f}, new {cost['new']:.2f} {unit}: {ratios[-1]:+.1%}", flush=True)
    print(f"median {statistics.median(ratios):+.1%}, from {min(ratios):+.1%} to {max(ratios):+.1%}")


if __name__ == "__main__":
    main()
