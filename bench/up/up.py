#!/usr/bin/env python3
"""Times `kvctl up` of the reference application against `docker compose up --wait`. Needs root.

Each round starts a new lab for each of the two, in alternating order. The table has the medians.
"""

import argparse
import json
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tests"))

from lab.commands import require, wait_until  # noqa: E402
from lab.platforms import Compose, Platform, compose, keelson  # noqa: E402
from lab.shop import Shop  # noqa: E402

CONTAINERS = 7  # of the shop, including the finished migration
Times = dict[str, float]  # seconds, by case


def timed_up(shop: Shop, *flags: str) -> float:
    """Returns the time of the command, and then waits until the replaced containers are gone."""
    platform = shop.platform
    before = {one.id for one in platform.containers() if one.service == "web"}
    begin = time.monotonic()
    shop.run("up", *flags, *(["--wait"] if isinstance(platform, Compose) else []))
    seconds = time.monotonic() - begin
    wait_until("only the new containers remain", lambda: len(platform.containers()) == CONTAINERS, 60, 0.5)
    after = {one.id for one in platform.containers() if one.service == "web"}
    require(not before & after, "`up` has not replaced web, so its time means nothing")
    return seconds


def change_code(shop: Shop) -> None:
    with open(shop.directory / "app" / "web.py", "a", encoding="utf-8") as source:
        source.write("# a change\n")


def replace_replicas_together(shop: Shop) -> None:
    """Makes Keelson replace all replicas of web at once. Compose always does so."""
    file = shop.directory / "compose.yaml"
    text = file.read_text(encoding="utf-8")
    require("{replicas: 2}" in text, f"{file} has no service with two replicas")
    file.write_text(text.replace("{replicas: 2}", "{replicas: 2, update_config: {parallelism: 0}}"),
                    encoding="utf-8")


def measure(platform: Platform) -> Times:
    shop = Shop(platform)
    times = {"first, with pull and build": timed_up(shop)}
    shop.configure(WEB_WORKERS="3")
    times["after a change of a variable"] = timed_up(shop)
    change_code(shop)
    times["after a change of the code"] = timed_up(shop, "--build")
    shop.run("down", "--volumes")
    times["first, with images present"] = timed_up(shop)
    replace_replicas_together(shop)
    change_code(shop)
    times["after a change of the code, with `parallelism: 0`"] = timed_up(shop, "--build")
    return times


def run_rounds(programs: Path, rounds: int) -> dict[str, list[Times]]:
    results: dict[str, list[Times]] = {"keelson": [], "compose": []}
    for number in range(rounds):
        for name in sorted(results, reverse=number % 2 == 0):
            with keelson(programs) if name == "keelson" else compose() as platform:
                times = measure(platform)
            results[name].append(times)
            print(f"round {number + 1}, {name}:", *(f"{one:.1f}" for one in times.values()),
                  file=sys.stderr, flush=True)
    return results


def print_table(results: dict[str, list[Times]]) -> None:
    print("| `up` | Keelson, s (range) | Compose, s (range) | ratio |\n|---|---|---|---|")
    for case in results["keelson"][0]:
        ours, theirs = ([times[case] for times in results[name]] for name in ("keelson", "compose"))
        cells = [f"{statistics.median(side):.1f} ({min(side):.1f} to {max(side):.1f})"
                 for side in (ours, theirs)]
        print(f"| {case} | {' | '.join(cells)} | {statistics.median(ours) / statistics.median(theirs):.2f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY",
                        help="the directory of kvd, kvagent and kvctl")
    parser.add_argument("--rounds", type=int, default=5, help="the number of measurements of each case")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write every measurement to FILE")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    results = run_rounds(options.bin.resolve(), options.rounds)
    print_table(results)
    if options.json:
        options.json.write_text(json.dumps(results, indent=1) + "\n")


if __name__ == "__main__":
    main()
