#!/usr/bin/env python3
"""Measures how long a member with a flipped bit needs to return, while the cluster takes writes.

Each round starts a new cluster of three, fills it, and damages a follower. kvbench writes to the
other two members meanwhile. At the end, all three must report the same hash.
"""

import argparse
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "deploy"))
import cluster as deploy  # noqa: E402: the path comes first

VALUE_BYTES = 1024
MARKER = "an entry that is not flushed"


def flip(path: Path, offset: int) -> None:
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, offset)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 1 << random.randrange(8)]), offset)


def damage_table(cluster: deploy.Cluster, member: deploy.Member) -> str:
    """The member runs on, and a request that reads all data meets the damage."""
    table = max(Path(member.data_dir).glob("member/db/*/*.sst"), key=lambda p: p.stat().st_size)
    flip(table, random.randrange(table.stat().st_size // 2))
    subprocess.run([f"{cluster.bin}/kvctl", "--endpoints", member.endpoint, "endpoint", "hashkv"],
                   capture_output=True, check=False)
    return "the store is repaired"


def damage_manifest(_: deploy.Cluster, member: deploy.Member) -> str:
    member.kill()
    for manifest in Path(member.data_dir).glob("member/db/*/MANIFEST-*"):
        flip(manifest, 20)
    member.start()
    return "the store is repaired"


def damage_log(cluster: deploy.Cluster, member: deploy.Member) -> str:
    cluster.kvctl("put", "marker", MARKER, members=[member])
    member.kill()
    for segment in Path(member.data_dir).glob("member/wal/*.wal"):
        if (offset := segment.read_bytes().find(MARKER.encode())) >= 0:
            flip(segment, offset)
    member.start()
    return "rebuilt the damaged log"


def wait_until_logged(member: deploy.Member, text: str) -> None:
    deadline = time.monotonic() + 120
    while text not in Path(member.log_path).read_text(errors="replace"):
        if time.monotonic() > deadline:
            raise SystemExit(f"{member.name} has not logged '{text}':\n{member.log_tail()}")
        time.sleep(0.02)


def seconds_to_return(options: argparse.Namespace,
                      damage: Callable[[deploy.Cluster, deploy.Member], str]) -> float:
    cluster = deploy.Cluster(options.bin, None, (24379, 24479, 24579, 24380, 24480, 24580))
    keys = str(options.mebibytes * (1 << 20) // VALUE_BYTES)
    put = [f"{options.bin}/kvbench", "put", "--keys", keys, "--value-size", str(VALUE_BYTES),
           "--connections", "4", "--streams", "32"]
    try:
        cluster.start()
        cluster.wait_healthy()
        cluster.run([*put, "--endpoints", cluster.endpoints(), "--count", keys], None, 600)
        leader = cluster.leader()
        ill = next(member for member in cluster.members if member is not leader)
        others = cluster.endpoints([member for member in cluster.members if member is not ill])
        with subprocess.Popen([*put, "--endpoints", others, "--rate", str(options.rate),
                               "--duration", "300"], stdout=subprocess.DEVNULL) as load:
            try:
                expected = damage(cluster, ill)
                began = time.monotonic()
                wait_until_logged(ill, expected)
                cluster.wait_healthy([ill], 300)
                took = time.monotonic() - began
            finally:
                load.send_signal(signal.SIGKILL)
        revision = json.loads(cluster.kvctl("put", "end", "1", "-o", "json"))["header"]["revision"]
        cluster.wait_healthy()
        hashes = json.loads(cluster.kvctl("endpoint", "hashkv", f"--rev={revision}", "-o", "json"))
        if len({one["HashKV"]["hash"] for one in hashes}) != 1:
            raise SystemExit(f"the members differ: {hashes}")
        return took
    finally:
        cluster.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default="build/release/bin")
    parser.add_argument("--mebibytes", type=int, default=200, help="of values in the store")
    parser.add_argument("--rate", type=int, default=2000, help="puts a second during the repair")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    for damage in (damage_log, damage_manifest, damage_table):
        times = [seconds_to_return(options, damage) for _ in range(options.rounds)]
        print(f"{damage.__name__.removeprefix('damage_'):<9} median {statistics.median(times):.1f} s,"
              f" from {min(times):.1f} to {max(times):.1f} s", flush=True)


if __name__ == "__main__":
    main()
