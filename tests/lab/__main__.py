"""Three hosts with Docker on this machine. Without options, they run until Ctrl-C for you to try."""

import argparse
import signal
import sys
from pathlib import Path

from lab.check import all_checks
from lab.cluster import HOSTS
from lab.commands import Failure
from lab.engines import DEBIAN_12, ENGINES
from lab.progress import Progress
from lab.runner import Runner
from lab.showcase import show


def names(text: str) -> list[str]:
    return [name for name in text.replace(" ", "").split(",") if name]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev containers", description=__doc__)
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY",
                        help="the directory of kvd, kvagent and kvctl")
    parser.add_argument("--smoke", action="store_true", help="the same as --checks smoke")
    parser.add_argument("--checks", nargs="?", type=names, const=list(all_checks()), default=[],
                        metavar="NAME,...", help="run these checks, or all")
    parser.add_argument("--brief", "--floor", action="store_true",
                        help="repeat the steps of each check only a few times, as CI does")
    parser.add_argument("--engines", type=names, default=[DEBIAN_12.name] * len(HOSTS),
                        metavar="H1,H2,H3",
                        help=f"the engines of the lab that the checks share: {', '.join(ENGINES)}")
    parser.add_argument("--list", action="store_true", help="print the names of the checks")
    options = parser.parse_args()
    options.checks = list(dict.fromkeys(["smoke"] * options.smoke + options.checks))
    if unknown := [name for name in options.checks if name not in all_checks()]:
        parser.error(f"no check is named {', '.join(unknown)}; --list prints the names")
    if len(options.engines) != len(HOSTS) or set(options.engines) - set(ENGINES):
        parser.error(f"--engines needs {len(HOSTS)} of these names: {', '.join(ENGINES)}")
    return options


def main() -> int:
    options = parse_options()
    checks = all_checks()
    if options.list:
        print(*(f"{check.name:<28} {check.what}" for check in checks.values()), sep="\n")
        return 0
    # A shell ignores SIGINT in its background jobs, and a service manager sends SIGTERM.
    for how in (signal.SIGINT, signal.SIGTERM):
        signal.signal(how, signal.default_int_handler)
    programs = options.bin.resolve()
    try:
        if not options.checks:
            show(programs)
            return 0
        runner = Runner(programs, [ENGINES[name] for name in options.engines], options.brief, Progress.of_long_test("lab"))
        return 0 if runner.run([checks[name] for name in options.checks]) else 1
    except KeyboardInterrupt:
        return 130
    except Failure as failure:
        print(failure, file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
