"""Requests a second through a published port, for two sets of programs. Needs root and wrk.

    PYTHONPATH=tests:deploy python3 bench/addresses/published.py OLD_DIRECTORY [--bin DIRECTORY] [--rounds N] [--seconds S]

Each set runs its own lab of three hosts, with nginx on h1, and wrk on the user's machine. Both labs
are up for the whole run, and each round measures both, in alternating order. The program exits with
1 if the median of a row's ratios is below --goal.

No socket stays in TIME_WAIT, for the reason that addresses.py gives.
"""

import argparse
import contextlib
import re
import statistics
import sys
from pathlib import Path

from lab.cluster import Lab
from lab.commands import require
from lab.host import REGISTRY
from lab.project import Project, on
from lab.registry import start_registry

PORT = 8080
CONNECTIONS = 32
NGINX = "server { listen 80; access_log off; keepalive_requests 1000000; return 200 hello; }\n"
SERVICES = f"""
  web:
    image: {REGISTRY}/library/nginx:1.22
    ports: ["{PORT}:80"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    sysctls: {{net.ipv4.tcp_max_tw_buckets: 0}}
    {on("h1")}
"""
ENTRIES = {"h1": "container's host", "h2": "other host"}
MODES = {"kept connections": [], "one connection a request": ["--header", "Connection: close"]}


def deploy(lab: Lab) -> None:
    start_registry(lab.user)
    project = Project(lab, "measured", SERVICES)
    project.write("nginx.conf", NGINX)
    project.up()
    for machine in (lab.user, *lab.hosts):
        machine.run("sysctl", "net.ipv4.tcp_max_tw_buckets=0")


def rate(lab: Lab, entry: str, flags: list[str], seconds: int) -> float:
    output = lab.user.run("wrk", "--threads=1", f"--connections={CONNECTIONS}", f"--duration={seconds}s",
                          *flags, f"http://{lab[entry].address}:{PORT}/", timeout=seconds + 60).stdout
    require("Socket errors" not in output and "Non-2xx" not in output, f"requests failed:\n{output}")
    return float(re.findall(r"Requests/sec:\s*([\d.]+)", output)[0])


def compare(labs: list[Lab], entry: str, flags: list[str], options: argparse.Namespace) -> list[list[float]]:
    """Returns the rates of each lab, by round."""
    rates: list[list[float]] = [[], []]
    for lab in labs:  # The warm-up fills the hosts' tables of connections.
        rate(lab, entry, flags, options.seconds)
    for number in range(options.rounds):
        for index in (0, 1) if number % 2 else (1, 0):
            rates[index].append(rate(labs[index], entry, flags, options.seconds))
    return rates


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("old", type=Path, metavar="OLD_DIRECTORY", help="has the former kvd, kvagent and kvctl")
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY")
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    parser.add_argument("--goal", type=float, default=1.0, help="the lowest ratio that passes")
    options = parser.parse_args()
    medians = []
    with contextlib.ExitStack() as stack:
        labs = [stack.enter_context(Lab(programs)) for programs in (options.old, options.bin)]
        for lab in labs:
            deploy(lab)
        print("| requests a second | old | new | ratio (range) |\n|---|---|---|---|")
        for entry, place in ENTRIES.items():
            for mode, flags in MODES.items():
                old, new = compare(labs, entry, flags, options)
                ratios = [after / before for before, after in zip(old, new)]
                medians.append(statistics.median(ratios))
                print(f"| {place}, {mode} | {statistics.median(old):,.0f} | {statistics.median(new):,.0f} | "
                      f"{medians[-1]:.2f} ({min(ratios):.2f} to {max(ratios):.2f}) |", flush=True)
    return 0 if min(medians) >= options.goal else 1


if __name__ == "__main__":
    sys.exit(main())
