#!/usr/bin/env python3
"""Counts what a put costs a follower: allocations, instructions, copied bytes and bytes written to files.

Unlike times, these figures hardly depend on the machine's other work. bench/README.md has the method.
"""

import argparse
import contextlib
import re
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent / "compare"))
import procstat  # noqa: E402: the path comes first
import rows  # noqa: E402
import valgrind  # noqa: E402
from cells import CELL_ERRORS  # noqa: E402
from kvbench_tool import Kvbench  # noqa: E402
from servers import Cluster, ClusterError, Kvd, Member  # noqa: E402

Figures = Iterator[tuple[str, float]]


class CountableKvd(Kvd):
    def extra_flags(self) -> list[str]:
        return [*valgrind.COUNTABLE, "--election-timeout=5000"]  # A member under Valgrind pauses for seconds.


@contextlib.contextmanager
def new_cluster(options: argparse.Namespace) -> Iterator[Cluster]:
    with (tempfile.TemporaryDirectory(dir=options.work_dir) as directory,
          Cluster(CountableKvd("kvd", options.kvd), options.base_port, directory, Kvbench(options.kvbench)) as cluster):
        yield cluster


def stop_other_follower(cluster: Cluster, follower: Member) -> None:
    """Each commit then needs `follower`, so it cannot fall behind and skip puts by a snapshot."""
    leader = cluster.leader()
    other = next(member for member in cluster.members if member not in (leader, follower))
    other.kill()
    cluster.members.remove(other)


def bytes_written(member: Member) -> int:
    """The kernel's wchar leaves out what is sent to sockets."""
    return int(re.findall(r"wchar: (\d+)", Path(f"/proc/{member.pid}/io").read_text())[0])


def rests_for_a_second(member: Member) -> bool:
    size, seconds = bytes_written(member), procstat.cpu_seconds(member.pid)
    time.sleep(1)
    return bytes_written(member) - size < 100_000 and procstat.cpu_seconds(member.pid) - seconds < 0.1


def flush(cluster: Cluster, follower: Member, revision: int) -> None:
    """Compacts, after which kvd flushes. An early `revision` drops next to no history, and 0 drops all."""
    while len({status["revision"] for status in cluster.wait_ready()}) > 1 and not rests_for_a_second(follower):
        pass  # The compaction would time out behind the puts that the follower has not applied yet.
    cluster.kvbench.tool("compact", follower.endpoint, revision=revision, timeout=valgrind.TIMEOUT_SECONDS)
    if not any(rests_for_a_second(follower) for _ in range(valgrind.TIMEOUT_SECONDS)):
        raise ClusterError(f"{follower.name} is still busy {valgrind.TIMEOUT_SECONDS} s after the last put")
    if cluster.leader() is follower:
        raise ClusterError(f"the counted member {follower.name} became the leader; run again")


def profile(options: argparse.Namespace, tool: tuple[str, ...], puts: int) -> str:
    """Returns the profile of a follower's start, its warm-up, `puts` further puts, and its shutdown."""
    data = {"keys": options.keys, "value_size": options.value_size, "values": "json"}
    with new_cluster(options) as cluster:
        follower = cluster.a_follower()
        rows.fill(cluster, data)
        flush(cluster, follower, 1)
        valgrind.restart(cluster, follower, tool)
        stop_other_follower(cluster, follower)

        rows.put_all(cluster, streams=100, count=min(options.keys, options.puts), sequential=True, **data)
        flush(cluster, follower, 2)
        if puts:
            rows.put_all(cluster, streams=100, count=puts, **data)
        flush(cluster, follower, 3)
        valgrind.stop(follower)
        return valgrind.profile_of(follower).read_text()


def profiles(options: argparse.Namespace, tool: tuple[str, ...], file_name: str) -> tuple[str, str]:
    """Returns the profiles without and with the counted puts."""
    base, full = profile(options, tool, 0), profile(options, tool, options.puts)
    if options.profiles:
        options.profiles.mkdir(parents=True, exist_ok=True)
        (options.profiles / file_name).write_text(full)
    return base, full


def calls(options: argparse.Namespace) -> Figures:
    base, full = profiles(options, valgrind.CALLGRIND, "callgrind.out")
    for count in (valgrind.allocations, valgrind.instructions):
        yield f"{count.__name__} for a put, {options.keys:,} keys", (count(full) - count(base)) / options.puts


def copies(options: argparse.Namespace) -> Figures:
    base, full = map(valgrind.copied_bytes, profiles(options, valgrind.DHAT, "dhat.json"))
    yield f"bytes copied for a put, {options.keys:,} keys", (full - base) / options.puts
    yield f"the same in values of {options.value_size} bytes", (full - base) / options.puts / options.value_size


def written(options: argparse.Namespace) -> Figures:
    """The values are random, because compression would hide a second copy."""
    data = {"keys": options.keys, "value_size": rows.LARGE_VALUE_BYTES, "values": "random"}
    with new_cluster(options) as cluster:
        follower = cluster.a_follower()
        stop_other_follower(cluster, follower)
        rows.warm_up(cluster, rows.Dataset(data, 4 * options.puts))
        flush(cluster, follower, 1)
        before = bytes_written(follower)

        rows.put_all(cluster, streams=10, count=options.puts, seed=2, **data)
        for revision, words in ((2, f"bytes written for each byte of a 6 KB value, {options.keys:,} keys"),
                                (0, "the same with one compaction of the history")):
            flush(cluster, follower, revision)
            yield words, (bytes_written(follower) - before) / (options.puts * rows.LARGE_VALUE_BYTES)


PARTS = {part.__name__: part for part in (calls, copies, written)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvd", nargs="?", default="build/release/bin/kvd")
    parser.add_argument("--kvbench", default="build/release/bin/kvbench")
    parser.add_argument("--only", action="append", choices=PARTS, help="`calls` counts allocations and instructions")
    parser.add_argument("--keys", type=int, default=rows.HOT_KEYS, help="keys that the puts overwrite (%(default)s)")
    parser.add_argument("--value-size", type=int, default=256, help="bytes of a value, for calls and copies (%(default)s)")
    parser.add_argument("--puts", type=int, default=50_000, help="counted puts (%(default)s)")
    parser.add_argument("--profiles", type=Path, metavar="DIRECTORY", help="keep callgrind.out and dhat.json there")
    parser.add_argument("--work-dir", help="where the data directories go (the temporary directory)")
    parser.add_argument("--base-port", type=int, default=24500)
    options = parser.parse_args()
    if min(options.keys, options.value_size, options.puts) < 1:
        parser.error("--keys, --value-size and --puts must be at least 1")
    try:
        for part in options.only or PARTS:
            for words, figure in PARTS[part](options):
                print(f"{figure:12,.2f}  {words}", flush=True)
    except CELL_ERRORS as error:
        raise SystemExit(str(error)) from error


if __name__ == "__main__":
    main()
