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
import rows  # noqa: E402: the path comes first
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


def wait_until_applied(cluster: Cluster, follower: Member) -> None:
    deadline = time.monotonic() + valgrind.TIMEOUT_SECONDS
    while len({status["revision"] for status in cluster.wait_ready(valgrind.TIMEOUT_SECONDS)}) > 1:
        if time.monotonic() > deadline:
            raise ClusterError(f"{follower.name} did not apply all puts: {follower.log_tail()}")
        time.sleep(0.2)
    if cluster.leader() is follower:
        raise ClusterError(f"the counted member {follower.name} became the leader; run again")


def profile(options: argparse.Namespace, tool: tuple[str, ...], puts: int) -> str:
    """Returns the profile of a follower's start, its warm-up, `puts` further puts, and its shutdown."""
    data = {"keys": options.keys, "value_size": options.value_size, "values": "json"}
    with new_cluster(options) as cluster:
        follower = cluster.a_follower()
        rows.fill(cluster, data)
        wait_until_applied(cluster, follower)
        valgrind.restart(cluster, follower, tool)
        stop_other_follower(cluster, follower)

        rows.put_all(cluster, streams=100, count=min(options.keys, options.puts), sequential=True, **data)
        if puts:
            rows.put_all(cluster, streams=100, count=puts, **data)
        wait_until_applied(cluster, follower)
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


def written_at_rest(cluster: Cluster, follower: Member) -> int:
    """Waits until the follower has stopped writing. The kernel's wchar leaves out what is sent to sockets."""
    def so_far() -> int:
        return int(re.findall(r"wchar: (\d+)", Path(f"/proc/{follower.pid}/io").read_text())[0])

    wait_until_applied(cluster, follower)
    deadline = time.monotonic() + valgrind.TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        before = so_far()
        time.sleep(2)
        if so_far() - before < 100_000:
            return so_far()
    raise ClusterError(f"{follower.name} still writes {valgrind.TIMEOUT_SECONDS} s after the last put")


def written(options: argparse.Namespace) -> Figures:
    """The values are random, because compression would hide a second copy."""
    data = {"keys": options.keys, "value_size": rows.LARGE_VALUE_BYTES, "values": "random"}
    with new_cluster(options) as cluster:
        follower = cluster.a_follower()
        stop_other_follower(cluster, follower)
        rows.warm_up(cluster, rows.Dataset(data, options.puts))
        before = written_at_rest(cluster, follower)
        payload = options.puts * rows.LARGE_VALUE_BYTES

        rows.put_all(cluster, streams=10, count=options.puts, seed=2, **data)
        yield f"bytes written for each byte of a 6 KB value, {options.keys:,} keys", (written_at_rest(cluster, follower) - before) / payload
        cluster.kvbench.tool("compact", cluster.endpoints, target="leader", physical=True, timeout=valgrind.TIMEOUT_SECONDS)
        yield "the same with one compaction of the history", (written_at_rest(cluster, follower) - before) / payload


PARTS = {part.__name__: part for part in (calls, copies, written)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvd", nargs="?", default="build/release/bin/kvd")
    parser.add_argument("--kvbench", default="build/release/bin/kvbench")
    parser.add_argument("--only", action="append", choices=PARTS, help="`calls` counts allocations and instructions")
    parser.add_argument("--keys", type=int, default=rows.HOT_KEYS, help="keys that the puts overwrite (%(default)s)")
    parser.add_argument("--value-size", type=int, default=256, help="bytes of a value, for calls and copies (%(default)s)")
    parser.add_argument("--puts", type=int, default=100_000, help="counted puts (%(default)s)")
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
