"""The registry's delay beside Consul's, and pgbench before and after `kvctl tune`: ./dev bench --discovery."""

import argparse
import http.client
import json
import re
import socket
import ssl
import statistics
import sys
import time
from pathlib import Path

from lab.cluster import Lab
from lab.commands import REPOSITORY, require, wait_until
from lab.host import REGISTRY
from lab.project import Project
from lab.registry import start_registry
from lab.services import serve_dns, tls_files


def delay_ms(api: http.client.HTTPConnection, path: str, body: object, name: str, port: int) -> float:
    """From the request to h1 until h3 resolves the name."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(type=socket.SOCK_DGRAM) as dns:
        dns.settimeout(5)
        dns.connect(("10.99.0.13", port))
        began = time.monotonic()
        api.request("PUT", path, json.dumps(body))
        response = api.getresponse()
        require(response.status == 200, response.read().decode())
        while dns.send(b"\0\1\0\0\0\1" + bytes(6) + labels + b"\0\0\1\0\1") and dns.recv(512)[7] == 0:
            require(time.monotonic() < began + 10, f"{name} does not resolve")
            time.sleep(0.0005)
    return 1000 * (time.monotonic() - began)


def measure_delays(certificate: str, key: str, ca: str, with_consul: str) -> None:
    """Runs on the user's machine."""
    tls = ssl.create_default_context(cafile=ca)
    tls.load_cert_chain(certificate, key)
    ours, consul = http.client.HTTPSConnection("10.99.0.11", 2379, context=tls), http.client.HTTPConnection("10.99.0.11", 8500)
    delays: dict[str, list[float]] = {}
    for name in (f"s{number}" for number in range(500)):
        record = {"address": "10.99.0.1", "port": 80}
        delays.setdefault("Keelson", []).append(delay_ms(ours, f"/registry/{name}/a", record, f"{name}.service.keelson", 8600))
        time.sleep(0.02)
        if with_consul:
            delays.setdefault("Consul", []).append(
                delay_ms(consul, "/v1/agent/service/register", {"name": name, **record}, f"{name}.service.consul", 8601))
    for name, times in delays.items():
        print(f"{name:8} p50 {statistics.median(times):6.1f} ms   p99 {statistics.quantiles(times, n=100)[98]:6.1f} ms")


def registration(lab: Lab, consul: Path | None) -> None:
    serve_dns(lab, lab["h3"])
    if consul:
        for host in lab.hosts:
            host.start("consul", host.install(consul), "agent", "-server", "-bootstrap-expect=3", "-data-dir=/var/lib/consul",
                       f"-bind={host.address}", f"-client={host.address}", "-dns-port=8601", "-retry-join=10.99.0.11",
                       "-hcl=disable_update_check=true")
        wait_until("Consul has a leader", lambda: "8300" in (lab.get("http://10.99.0.11:8500/v1/status/leader") or ""), 90)
    print(lab.user.run("env", f"PYTHONPATH={REPOSITORY}/tests:{REPOSITORY}/deploy", "/usr/bin/python3", Path(__file__).resolve(),
                       "--client", *tls_files(lab), "yes" if consul else "", timeout=600).stdout, end="")


def pgbench(lab: Lab) -> None:
    start_registry(lab.user)
    project = Project(lab, "tuned", f"  db: {{image: '{REGISTRY}/library/postgres:15', environment: [POSTGRES_PASSWORD=x], "
                                    "mem_reservation: 4g, stop_grace_period: 2m, healthcheck: {test: pg_isready, interval: 1s}}")
    project.write("after.yaml", project.kvctl("tune").stdout)
    project.write("before.yaml", "services: {}")
    project.up()
    project.kvctl("exec", "db", "sh", "-c", "pgbench -U postgres -i -s 50 postgres")
    rates: dict[tuple[str, str], list[float]] = {}
    for state in ("before", "after") * 3:
        project.up("--file", str(project.directory / f"{state}.yaml"))
        for script in ("select-only", "tpcb-like"):
            output = project.kvctl("exec", "db", "sh", "-c", f"pgbench -U postgres -M prepared -c 8 -T 10 -b {script} postgres").stdout
            rates.setdefault((script, state), []).append(float(re.findall(r"tps = (\S+)", output)[0]))
    for (script, state), values in sorted(rates.items()):
        print(f"{script:12} {state:7} {statistics.median(values):8,.0f} tps ({min(values):,.0f} to {max(values):,.0f})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--consul", type=Path, help="the program to compare with")
    parser.add_argument("--pgbench", action="store_true", help="measure `kvctl tune` instead")
    options = parser.parse_args()
    with Lab(REPOSITORY / "build/release/bin") as lab:
        if options.pgbench:
            pgbench(lab)
        else:
            registration(lab, options.consul)


if __name__ == "__main__":
    if sys.argv[1:2] == ["--client"]:
        measure_delays(*sys.argv[2:])
    else:
        main()
