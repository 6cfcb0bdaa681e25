"""Hosts as QEMU guests with Debian's kernel. Without options, three run until Ctrl-C for you to try."""

import argparse
import contextlib
import fnmatch
import functools
import signal
import sys
from pathlib import Path

from lab.check import Check
from lab.commands import Failure, say
from lab.progress import Progress
from lab.runner import Outcome, attempt
from machines import (  # noqa: F401 (They declare scenarios.)
    copy_scenarios,
    data_scenarios,
    driver_scenarios,
    host_scenarios,
    volume_scenarios,
)
from machines.cluster import Cluster, Product, open_cluster
from machines.image import SUITE, system_image
from machines.pair import Pair, open_pair
from machines.scenario import SCENARIOS, Scenario
from machines.showcase import show


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev machines", description=__doc__)
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY",
                        help="the directory of kvd, kvagent, kvctl and drbd_probe")
    parser.add_argument("--packages", type=Path, metavar="DIRECTORY",
                        help="install the agent from its Debian package in this directory")
    parser.add_argument("--kernel", choices=(SUITE, "trixie"), default=SUITE,
                        help="boot the kernel of this release of Debian")
    parser.add_argument("--smoke", action="store_true", help="the same as --checks smoke")
    parser.add_argument("--checks", nargs="?", const="*", default="", metavar="NAME,...",
                        help="run these scenarios, or all; a name may contain *")
    parser.add_argument("--rounds", type=int, metavar="N",
                        help="the number of rounds for the scenarios that have rounds")
    parser.add_argument("--list", action="store_true", help="print the names of the scenarios")
    options = parser.parse_args()
    names = []
    for pattern in filter(None, ["smoke" * options.smoke, *options.checks.split(",")]):
        names += fnmatch.filter(SCENARIOS, pattern) or parser.error(
            f"no scenario is named {pattern}; --list prints the names")
    options.scenarios = [SCENARIOS[name] for name in dict.fromkeys(names)]
    if options.rounds is not None and (
            options.rounds < 1 or not any(one.rounds for one in options.scenarios)):
        parser.error("--rounds needs a positive number, and a scenario that has rounds")
    return options


class Guests:
    """Starts the guests that a scenario needs, and keeps them for the next one unless it fails."""

    def __init__(self, product: Product, image: Path) -> None:
        self._stack = contextlib.ExitStack()
        self._product = product
        self._image = image
        self._running: Pair | Cluster | None = None

    def close(self) -> None:
        self._stack.close()

    def run(self, scenario: Scenario, rounds: int) -> str:
        running, self._running = self._running, None
        if not isinstance(running, Pair if scenario.on_pair else Cluster):
            self.close()
        with self._stack as stack:
            if scenario.on_pair:
                if not isinstance(running, Pair):
                    running = stack.enter_context(open_pair(self._product.programs, self._image))
                figures = scenario.on_pair(running, rounds)
                running.reset()
            else:
                assert scenario.on_cluster
                if not isinstance(running, Cluster):
                    running = stack.enter_context(open_cluster(self._product, self._image))
                figures = scenario.on_cluster(running, rounds)
            self._stack = stack.pop_all()
        self._running = running
        return figures


def run_all(scenarios: list[Scenario], product: Product, image: Path, rounds: int | None) -> bool:
    results, progress = [], Progress.of_long_test("machines")
    has_passed_so_far = progress.report_earlier_results([one.name for one in scenarios])
    with contextlib.closing(Guests(product, image)) as guests:
        for one in [one for one in scenarios if progress.is_open(one.name)]:
            say(f"{one.name}: {one.what}")
            result = attempt(Check(one.name, one.what),
                             functools.partial(guests.run, one, rounds or one.rounds or 1))
            print(f"{result.outcome.value} {result.detail}", flush=True)
            progress.record(one.name, result.outcome == Outcome.PASSED, str(result))
            results.append(result)
    print("", *results, sep="\n")
    return has_passed_so_far and all(result.outcome == Outcome.PASSED for result in results)


def main() -> int:
    options = parse_options()
    if options.list:
        for one in SCENARIOS.values():
            print(f"{one.name:<24} {one.what}" + (f" ({one.rounds} rounds)" if one.rounds else ""))
        return 0
    for how in (signal.SIGINT, signal.SIGTERM):
        signal.signal(how, signal.default_int_handler)
    product = Product(options.bin.resolve(), options.packages)
    try:
        image = system_image(options.kernel)
        if options.scenarios:
            return 0 if run_all(options.scenarios, product, image, options.rounds) else 1
        with open_cluster(product, image) as cluster:
            show(cluster)
        return 0
    except KeyboardInterrupt:
        return 130
    except Failure as failure:
        print(failure, file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
