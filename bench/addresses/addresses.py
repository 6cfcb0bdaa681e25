"""Requests a second through a service's address, against those to its container. Needs root and wrk.

    PYTHONPATH=tests:deploy python3 bench/addresses/addresses.py [--bin DIRECTORY] [--rounds N] [--seconds S]

nginx runs in a lab of three hosts, and wrk in the network namespace of another container. Each round
measures both addresses, in alternating order. The program exits with 1 if the median of a row's
ratios is below the goal, or so far above 1 that something else must have slowed the baseline.

No measurement may inherit sockets from the one before it:

- The containers keep no socket in TIME_WAIT. Such sockets would fill the caller's ports within a
  second, and each connect() would then search for a free one.
- Each address has its own port of the server. With one port, the server and the hosts would take a
  connection through one address for a repetition of an earlier one through the other address.
"""

import argparse
import re
import statistics
import sys
from pathlib import Path

from lab.checks.addresses import resolve
from lab.cluster import Lab
from lab.commands import require
from lab.host import REGISTRY
from lab.project import Container, Project, on
from lab.registry import start_registry

GOAL = 0.95
MAX_PLAUSIBLE = 1.1
DIRECT_PORT, SERVICE_PORT = 80, 81
CONNECTIONS = 32
NGINX = (f"server {{ listen {DIRECT_PORT}; listen {SERVICE_PORT}; access_log off; "
         "keepalive_requests 1000000; return 200 hello; }\n")
SERVICES = f"""
  near: &nginx
    image: {REGISTRY}/library/nginx:1.22
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    sysctls: &sysctls {{net.ipv4.tcp_max_tw_buckets: 0}}
    {on("h1")}
  far: {{<<: *nginx, {on("h2")}}}
  caller:
    image: {REGISTRY}/library/nginx:1.22
    init: true
    command: sleep 100000
    sysctls: *sysctls
    {on("h1")}
"""
PLACES = {"near": "same host", "far": "other host"}
MODES = {"kept connections": [], "one connection a request": ["--header", "Connection: close"]}


def rate(lab: Lab, process: int, address: str, flags: list[str], seconds: int) -> float:
    output = lab["h1"].run("nsenter", f"--target={process}", "--net", "wrk", "--threads=1",
                           f"--connections={CONNECTIONS}", f"--duration={seconds}s", *flags,
                           f"http://{address}/", timeout=seconds + 60).stdout
    require("Socket errors" not in output and "Non-2xx" not in output, f"requests failed:\n{output}")
    return float(re.findall(r"Requests/sec:\s*([\d.]+)", output)[0])


def compare(lab: Lab, project: Project, caller: Container, service: str, flags: list[str],
            options: argparse.Namespace) -> tuple[float, float, list[float]]:
    """Returns the median rates to the container and to the service, and the ratio of each round."""
    process = project.inspect(caller)["State"]["Pid"]
    direct, (stable,) = project.the(service)["state"]["address"], resolve(lab, caller, service)
    require(direct != stable, f"{service} has no address of its own")
    direct, stable = f"{direct}:{DIRECT_PORT}", f"{stable}:{SERVICE_PORT}"
    rates: dict[str, list[float]] = {direct: [], stable: []}
    for address in rates:  # The warm-up fills the hosts' tables of connections for both.
        rate(lab, process, address, flags, options.seconds)
    for number in range(options.rounds):
        for address in (direct, stable) if number % 2 else (stable, direct):
            rates[address].append(rate(lab, process, address, flags, options.seconds))
    return (statistics.median(rates[direct]), statistics.median(rates[stable]),
            [through / to for to, through in zip(rates[direct], rates[stable])])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY")
    parser.add_argument("--rounds", type=int, default=8)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    options = parser.parse_args()
    medians = []
    with Lab(options.bin) as lab:
        start_registry(lab.user)
        project = Project(lab, "measured", SERVICES)
        project.write("nginx.conf", NGINX)
        project.up()
        caller = project.the("caller")
        print("| requests a second | container | service | ratio (range) |\n|---|---|---|---|")
        for service, place in PLACES.items():
            for mode, flags in MODES.items():
                direct, stable, ratios = compare(lab, project, caller, service, flags, options)
                medians.append(statistics.median(ratios))
                print(f"| {place}, {mode} | {direct:,.0f} | {stable:,.0f} | {medians[-1]:.2f} "
                      f"({min(ratios):.2f} to {max(ratios):.2f}) |", flush=True)
    return 0 if all(GOAL <= median <= MAX_PLAUSIBLE for median in medians) else 1


if __name__ == "__main__":
    sys.exit(main())
