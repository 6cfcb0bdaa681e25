#!/usr/bin/env python3
"""Compares the processor time that a put, or another row of the benchmark, costs two kvd programs.

Both programs are loaded and warmed up once. They then take turns, so that a change of the machine's
load affects both. A turn includes the background work that it causes. On a shared machine, the times
of two rounds differ by more than a few percent; --instructions counts under Valgrind instead.
"""

import argparse
import contextlib
import dataclasses
import itertools
import statistics
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent / "compare"))
import procstat  # noqa: E402: the path comes first
import rows  # noqa: E402
import valgrind  # noqa: E402
from cells import CELL_ERRORS, Settings  # noqa: E402
from kvbench_tool import Kvbench, first_error  # noqa: E402
from servers import Cluster, ClusterError, Kvd  # noqa: E402

SIDES = ("old", "new")
DATASET_FLAGS = ("keys", "key_size", "prefix", "value_size", "max_value_size", "values")


def flags_of(words: list[str]) -> rows.Flags:
    """Parses the flags that are meant for kvbench."""
    flags: rows.Flags = {}
    name = None
    for word in itertools.chain.from_iterable(one.split("=", 1) if one.startswith("--") else [one] for one in words):
        if word.startswith("--"):
            name = word[2:].replace("-", "_")
            flags[name] = True
        elif name:
            flags[name], name = int(word) if word.isdigit() else word, None
        else:
            raise SystemExit(f"unexpected argument '{word}'; see --help")
    return flags


def row_of(name: str, options: argparse.Namespace, seed: int = 1) -> rows.Row:
    row = rows.table(Settings(cache_mib=options.cache_mib), seed)[name]
    given = {flag: value for flag, value in options.flags.items() if flag in DATASET_FLAGS}
    # The number of keys and the prefix define some rows, so those rows keep their own.
    others = {flag: value for flag, value in options.flags.items() if flag not in DATASET_FLAGS}
    return dataclasses.replace(row, dataset=rows.Dataset(row.dataset.flags | given, options.warm_puts),
                               flags={"duration": 2, "warmup": 0} | row.flags | others)


def take_turn(cluster: Cluster, row: rows.Row, options: argparse.Namespace) -> tuple[float, int]:
    """Returns the instructions or microseconds of all members, and the number of operations."""
    def used() -> float:
        if options.instructions:
            return sum(valgrind.instructions_so_far(member) for member in cluster.members)
        return procstat.total_cpu_seconds(cluster.pids) * 1e6

    before = used()
    report = rows.run(cluster, row, {})
    if report["error_total"]:
        raise ClusterError(f"{cluster.kind.name}: {first_error(report)}")
    rows.wait_until_quiet(cluster)
    return used() - before, report["ok_total"]


def compare(name: str, clusters: dict[str, Cluster], options: argparse.Namespace) -> None:
    unit = "instructions" if options.instructions else "us"
    turns: dict[str, list[tuple[float, int]]] = {side: [] for side in SIDES}
    changes = []
    for number in range(options.rounds):
        for side in reversed(SIDES) if number % 2 else SIDES:
            turns[side].append(take_turn(clusters[side], row_of(name, options, number + 1), options))
        old, new = (turns[side][-1][0] / turns[side][-1][1] for side in SIDES)
        changes.append(new / old - 1)
        print(f"old {old:.2f}, new {new:.2f} {unit}: {changes[-1]:+.1%}", flush=True)

    # The median can miss a compaction that falls into a single round.
    old, new = (sum(cost for cost, _ in turns[side]) / sum(count for _, count in turns[side]) for side in SIDES)
    print(f"{name}, all rounds: old {old:.2f}, new {new:.2f} {unit}: {new / old - 1:+.1%}")
    print(f"median {statistics.median(changes):+.1%}, from {min(changes):+.1%} to {max(changes):+.1%}", flush=True)


def compare_on_one_store(names: list[str], options: argparse.Namespace) -> None:
    with tempfile.TemporaryDirectory(dir=options.work_dir) as directory, contextlib.ExitStack() as stack:
        clusters = {}
        for number, side in enumerate(SIDES):
            kind = Kvd(side, getattr(options, side)).for_group(names[0].split("/")[0])
            cluster = clusters[side] = stack.enter_context(Cluster(
                kind, options.base_port + 20 * number, directory, Kvbench(options.kvbench, {"values": "json"}),
                members=options.members))
            rows.warm_up(cluster, row_of(names[0], options).dataset)
            if options.instructions:
                valgrind.restart(cluster, cluster.members[0], valgrind.CALLGRIND)
                take_turn(cluster, row_of(names[0], options, seed=0), options)  # The restart has emptied the caches.
        for name in names:
            compare(name, clusters, options)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False, epilog=(
        "Other flags go to kvbench, for example --keys (200000), --value-size (256), --duration (2) or --count."))
    parser.add_argument("old", help="path of the first kvd")
    parser.add_argument("new", help="path of the second kvd")
    parser.add_argument("--only", action="append", choices=rows.table(Settings()), metavar="ROW",
                        help="the row to measure (put/10x100); may be repeated: %(choices)s")
    parser.add_argument("--kvbench", default="build/release/bin/kvbench")
    parser.add_argument("--rounds", type=int, default=4)
    parser.add_argument("--members", type=int, choices=(1, 3), default=1)
    parser.add_argument("--warm-puts", type=int, default=Settings.keys, help="puts of the warm-up; fewer if values are large (%(default)s)")
    parser.add_argument("--cache-mib", type=int, default=Settings.cache_mib, help="a tenth of the store of the rows cold/* (%(default)s)")
    parser.add_argument("--instructions", action="store_true", help="count instructions instead of time")
    parser.add_argument("--work-dir", help="where the data directories go (the temporary directory)")
    parser.add_argument("--base-port", type=int, default=24300)
    options, others = parser.parse_known_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if options.instructions and options.members > 1:
        parser.error("--instructions needs a single member; bench/counts.py counts a follower")
    options.flags = flags_of(others)
    if options.instructions and "duration" not in options.flags:
        options.flags.setdefault("count", 20_000)  # Two seconds under Valgrind hold too few operations.
    return options


def main() -> None:
    options = parse_options()
    for _, names in itertools.groupby(dict.fromkeys(options.only or ["put/10x100"]),
                                      lambda name: (row_of(name, options).dataset, name.startswith("znodes/"))):
        try:
            compare_on_one_store(list(names), options)
        except CELL_ERRORS as error:
            raise SystemExit(str(error)) from error


if __name__ == "__main__":
    main()
