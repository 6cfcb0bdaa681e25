#!/usr/bin/env python3
"""Compares the processor time that a put costs two kvd programs.

The programs take turns, each time as a new single member, so that a change of the machine's load
affects both. The result is the median of the ratios of the rounds.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "deploy"))
import cluster as deploy  # noqa: E402: the path comes first


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
        fields = stat.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def microseconds_per_put(kvd: str, kvbench: str, load: list[str]) -> float:
    cluster = deploy.Cluster(os.path.dirname(kvd), kvd, (44379, 44479, 44579, 44380, 44480, 44580))
    cluster.members = cluster.members[:1]
    try:
        cluster.start()
        cluster.wait_healthy()
        pid = cluster.members[0].process.pid
        before = cpu_seconds(pid)
        report = subprocess.run(
            [kvbench, "put", "--endpoints", cluster.endpoints(), "--json", "-", *load],
            check=True, stdout=subprocess.PIPE, text=True).stdout
        puts: int = json.loads(report[report.index("{"):])["ok_total"]
        return (cpu_seconds(pid) - before) * 1e6 / puts
    finally:
        cluster.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other flags go to `kvbench put`.")
    parser.add_argument("old", help="path of the first kvd")
    parser.add_argument("new", help="path of the second kvd")
    parser.add_argument("--kvbench", default="build/release/bin/kvbench")
    parser.add_argument("--rounds", type=int, default=6)
    options, load = parser.parse_known_args()
    ratios = []
    for number in range(options.rounds):
        order = ("old", "new") if number % 2 == 0 else ("new", "old")
        cost = {side: microseconds_per_put(getattr(options, side), options.kvbench, load)
                for side in order}
        ratios.append(cost["new"] / cost["old"] - 1)
        print(f"old {cost['old']:.2f} us, new {cost['new']:.2f} us: {ratios[-1]:+.1%}", flush=True)
    print(f"median {statistics.median(ratios):+.1%}, from {min(ratios):+.1%} to {max(ratios):+.1%}")


if __name__ == "__main__":
    main()
