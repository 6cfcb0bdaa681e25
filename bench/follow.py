#!/usr/bin/env python3
"""Measures `kvctl follow`: its lag at etcd's highest rate, its memory with a large source, and the rate into etcd.

Exits with 1 if the lag reaches 1 s at etcd's highest rate, or if the two sides differ.
"""

import argparse
import contextlib
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "tests/follow"), str(ROOT / "bench/compare")]
import peers  # noqa: E402: the path comes first
import sides  # noqa: E402

GOAL_SECONDS = 1
SAMPLE_SECONDS = 0.1
OUTAGE_SECONDS = 3
QUOTA = f"--quota-backend-bytes={8 << 30}"
FULL_LOAD = ("--connections", "10", "--streams", "100", "--keys", "100000", "--value-size", "256")
LARGE_VALUE_BYTES = 3500  # With its key, such a value fills one of etcd's pages.
Options = argparse.Namespace


def newest_etcd() -> str:
    """That program also contains etcdutl."""
    etcd = peers.newest_etcd()
    tool = Path(f"{etcd}utl")
    tool.write_text('#!/bin/sh\nexec "$(dirname "$0")/etcd" util "$@"\n')
    tool.chmod(0o755)
    return str(etcd)


def new_side(options: Options, is_etcd: bool) -> Any:
    return sides.Side(options.bin, options.members, QUOTA, is_etcd=is_etcd)


@contextlib.contextmanager
def puts(side: Any, *flags: str) -> Iterator["subprocess.Popen[str]"]:
    with subprocess.Popen([f"{side.bin}/kvbench", "put", "--endpoints", side.endpoints(), "--target", "leader", "--timeout", "60",
                           "--json", "-", *flags], stdout=subprocess.PIPE, text=True) as load:
        try:
            yield load
        finally:
            load.kill()


def rate_of(load: "subprocess.Popen[str]") -> float:
    report = json.loads(load.communicate()[0])["ops"]["put"]
    if report["errors"]:
        print(f"  ! puts have failed: {report['errors']}")
    return float(report["ops_per_s"])


def lag_of(pair: Any) -> float:
    if pair.process.poll() is not None:
        raise SystemExit(f"kvctl follow has ended with {pair.process.returncode}")
    with urllib.request.urlopen(f"http://{pair.target.members[0].endpoint}/metrics", timeout=30) as page:
        (lag,) = re.findall(r"^keelson_follow_lag_seconds (\S+)$", page.read().decode(), re.MULTILINE)
    return float(lag)


def ticks(load: "subprocess.Popen[str]") -> Iterator[float]:
    """Yields the seconds since the first tick, while the load runs."""
    began = time.monotonic()
    while load.poll() is None:
        yield time.monotonic() - began
        time.sleep(SAMPLE_SECONDS)


def peak_megabytes(process: Any) -> float:
    (kilobytes,) = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text())
    return int(kilobytes) * 1024 / 1e6


def verify(pair: Any) -> None:
    revision = pair.source.revision()
    pair.until("the target has caught up", lambda: pair.target.revision() >= revision, 600)
    began = time.monotonic()
    keys = pair.succeed("verify")["keys"]
    print(f"  follow verify: {keys:,} equal keys, in {time.monotonic() - began:.1f} s")


def full_load(options: Options) -> tuple[str, ...]:
    return (*FULL_LOAD, "--warmup", "1", "--duration", str(options.seconds))


def resume_under_load(pair: Any, options: Options) -> None:
    """The watch then begins in the past, and etcd serves such a watch more slowly."""
    pair.kill()
    with puts(pair.source, *FULL_LOAD, "--warmup", "1", "--duration", str(3 * options.seconds)) as load:
        time.sleep(OUTAGE_SECONDS)
        pair.follow()
        lags = [(seconds, lag_of(pair)) for seconds in ticks(load)]
        rate = rate_of(load)
    caught_up = next((seconds for seconds, lag in lags if lag < GOAL_SECONDS), None)
    result = (f"the lag is {lags[-1][1]:.1f} s after {lags[-1][0]:.0f} s" if caught_up is None
              else f"the lag is under {GOAL_SECONDS} s after {caught_up:.1f} s")
    print(f"  restarted after {OUTAGE_SECONDS} s without kvctl, at {rate:,.0f} puts/s: {result}")


def measure_rate(options: Options) -> bool:
    """Each round has new clusters, so that both rates begin with an empty etcd."""
    alone, followed, lags = [], [], []
    for number in range(options.rounds):
        with new_side(options, is_etcd=True) as etcd, puts(etcd.up(), *full_load(options)) as load:
            alone.append(rate_of(load))
        with (new_side(options, is_etcd=True) as etcd, new_side(options, is_etcd=False) as keelson,
              sides.Pair(etcd.up(), keelson.up()) as pair):
            pair.follow().await_equal()
            with puts(etcd, *full_load(options)) as load:
                lags += [lag_of(pair) for _ in ticks(load)]
                followed.append(rate_of(load))
            if number == options.rounds - 1:
                resume_under_load(pair, options)
                verify(pair)
    for name, rates in (("alone", alone), ("while it is followed", followed)):
        print(f"  etcd {name}: {statistics.median(rates):,.0f} puts/s ({min(rates):,.0f} to {max(rates):,.0f})")
    print(f"  lag: median {statistics.median(lags):.2f} s, maximum {max(lags):.2f} s, in {len(lags)} samples")
    return max(lags) < GOAL_SECONDS


def follow_compacting_source(pair: Any, load: "subprocess.Popen[str]", options: Options) -> None:
    """The first compaction comes during the copy. Each one removes the whole history."""
    next_compaction, compactions = min(5, options.compact_every), 0
    caught_up, lags = None, []
    for seconds in ticks(load):
        if seconds >= next_compaction:
            pair.source.call("kv/compaction", revision=pair.source.revision())
            next_compaction, compactions = next_compaction + options.compact_every, compactions + 1
        lag = lag_of(pair)
        if caught_up is None and lag < GOAL_SECONDS and "has caught up" in pair.log():
            caught_up = seconds
        if caught_up is not None:
            lags.append(lag)
            if seconds >= caught_up + 1.1 * options.compact_every:
                break
    else:
        raise SystemExit("the load has ended before the measurement")
    print(f"  caught up after {caught_up:.0f} s; {compactions} compactions in {seconds:.0f} s;"
          f" copied again {pair.log().count('copied again')} times")
    print(f"  lag since then: median {statistics.median(lags):.2f} s, maximum {max(lags):.2f} s")


def measure_large(options: Options) -> bool:
    keys = int(options.gigabytes * 1e9 / LARGE_VALUE_BYTES)
    data = ("--keys", str(keys), "--value-size", str(LARGE_VALUE_BYTES), "--warmup", "0")
    if shutil.disk_usage(options.work_dir).free < (needed := (4 * options.members + 2) * options.gigabytes * 1e9):
        raise SystemExit(f"{options.work_dir} needs {needed / 1e9:.0f} GB of free space")
    with new_side(options, is_etcd=True) as etcd, new_side(options, is_etcd=False) as keelson:
        with puts(etcd.up(), *data, "--sequential", "--batch", "100", "--streams", "4", "--count", str(-(-keys // 100))) as load:
            rate_of(load)
        print(f"  {keys:,} values of {LARGE_VALUE_BYTES} B; etcd's database has {int(etcd.call('maintenance/status')['dbSize']) / 1e9:.2f} GB;"
              f" {options.overwrites:,} overwrites a second")
        with sides.Pair(etcd, keelson.up()) as pair:
            with puts(etcd, *data, "--rate", str(options.overwrites), "--duration", "1800") as load:
                follow_compacting_source(pair.follow(), load, options)
            print(f"  peak RSS: kvctl {peak_megabytes(pair.process):.0f} MB,"
                  f" the largest kvd {max(peak_megabytes(member.process) for member in keelson.members):.0f} MB,"
                  f" the largest etcd {max(peak_megabytes(member.process) for member in etcd.members):.0f} MB")
            verify(pair)
    return True


def measure_back(options: Options) -> bool:
    """Keelson writes far faster than etcd follows, so etcd works off a backlog."""
    with new_side(options, is_etcd=False) as keelson, new_side(options, is_etcd=True) as etcd, sides.Pair(keelson.up(), etcd) as pair:
        keelson.put("first")
        pair.follow_into_etcd().await_equal()
        with puts(keelson, *FULL_LOAD, "--warmup", "0", "--count", str(int(20_000 * options.seconds))) as load:
            rate_of(load)
        first, last, began = etcd.revision(), keelson.revision(), time.monotonic()
        while (reached := etcd.revision()) < last and time.monotonic() < began + options.seconds:
            time.sleep(SAMPLE_SECONDS)
        print(f"  an etcd target takes {(reached - first) / (time.monotonic() - began):,.0f} revisions a second")
        print(f"  follow verify: {pair.succeed('verify')['keys']:,} equal keys")
    return True


PARTS = {"rate": measure_rate, "large": measure_large, "back": measure_back}


def parse_options() -> Options:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default="build/release/bin", help="the directory of kvd, kvctl and kvbench")
    parser.add_argument("--etcd", action="append", help="an etcd, with its etcdutl beside it (default: that on the PATH, and 3.7)")
    parser.add_argument("--only", action="append", choices=PARTS)
    parser.add_argument("--members", type=int, choices=(1, 3), default=3, help="of each side")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=15, help="of each rate")
    parser.add_argument("--gigabytes", type=float, default=2, help="of the large source")
    parser.add_argument("--overwrites", type=int, default=500, help="a second, in the large source")
    parser.add_argument("--compact-every", type=float, default=60, metavar="SECONDS")
    parser.add_argument("--work-dir", default=str(ROOT / "build"), help="for the data; it must not be in memory")
    options = parser.parse_args()
    if options.seconds <= OUTAGE_SECONDS:
        parser.error(f"--seconds must exceed {OUTAGE_SECONDS}")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    os.environ["TMPDIR"] = tempfile.tempdir = os.path.abspath(options.work_dir)
    results = []
    for etcd in options.etcd or ["etcd", newest_etcd()]:
        sides.ETCD = etcd
        version = subprocess.check_output([etcd, "--version"], text=True).split()[2]
        for part in options.only or PARTS:
            os.sync()
            print(f"etcd {version}, {part}, members of each side: {options.members}")
            results.append(PARTS[part](options))
    if not all(results):
        raise SystemExit(f"the goal is a lag under {GOAL_SECONDS} s")


if __name__ == "__main__":
    main()
