"""Requests a second through a route, and through proxies that are set up by hand for the same container."""

import argparse
import json
import re
import statistics
import sys
from pathlib import Path

from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.debian import unpacked
from lab.host import REGISTRY
from lab.project import Project, on
from lab.registry import start_registry
from lab.web import self_signed

GOAL = 0.9
SERVICE = f"""\
  web:
    image: {REGISTRY}/library/nginx:1.22
    volumes: ["./site.conf:/etc/nginx/conf.d/default.conf:ro"]
    x-ports: ["shop.test:80"]
    {on("h1")}
"""
NGINX = 'server { listen 80; access_log off; keepalive_requests 1000000; return 200 "hello"; }'
HAPROXY = """defaults
  mode http
  timeout connect 2s
  timeout client 1m
  timeout server 1m
frontend https
  bind :8001 ssl crt /root/own.pem alpn h2,http/1.1
  option forwardfor
  http-request set-header x-forwarded-proto https
  use_backend web if { req.hdr(host),field(1,:) -i shop.test }
backend web
  server one TARGET
"""
CADDY = "{\nadmin off\nauto_https off\n}\nhttps://shop.test:8002 {\ntls /root/own.crt /root/own.key\nreverse_proxy TARGET\n}\n"
TRAEFIK = {"tls": {"certificates": [{"certFile": "/root/own.crt", "keyFile": "/root/own.key"}]},
           "http": {"routers": {"web": {"rule": "Host(`shop.test`)", "service": "web", "tls": {}}},
                    "services": {"web": {"loadBalancer": {"servers": [{"url": "http://TARGET"}]}}}}}
MODES = {"HTTP/1.1": ["--h1", "--clients=32"], "HTTP/2": ["--clients=8", "--max-concurrent-streams=4"]}


def start_peers(lab: Lab, target: str, traefik: Path | None) -> dict[str, int]:
    """Returns the port of each proxy."""
    host = lab["h1"]
    self_signed(host, "/root/own", "DNS:shop.test")
    host.sh("cat /root/own.crt /root/own.key >/root/own.pem")
    for file, text in (("haproxy.cfg", HAPROXY), ("Caddyfile", CADDY), ("routes.yaml", json.dumps(TRAEFIK))):
        host.write(f"/root/{file}", text.replace("TARGET", f"{target}:80"))
    host.start("by-hand", "haproxy", "-f", "/root/haproxy.cfg")
    host.start("caddy", host.install(unpacked("caddy", "bookworm", ["caddy"]) / "usr/bin/caddy"),
               "run", "--config", "/root/Caddyfile")
    ports = {"Keelson": 443, "HAProxy by hand": 8001, "Caddy": 8002}
    if traefik:
        host.start("traefik", host.install(traefik), "--entrypoints.https.address=:8003",
                   "--providers.file.filename=/root/routes.yaml", "--global.checknewversion=false")
        ports["Traefik"] = 8003
    wait_until("all proxies respond", lambda: all(host.run(
        "curl", "-kf", "--connect-to", f"::127.0.0.1:{port}", "https://shop.test/", check=False).stdout == "hello"
        for port in ports.values()), 60)
    return ports


def rate(lab: Lab, port: int, flags: list[str], seconds: int) -> float:
    output = lab.user.run("h2load", *flags, f"--duration={seconds}", "--warm-up-time=300ms", "--tls13-ciphers=TLS_AES_128_GCM_SHA256",
                          f"--connect-to={lab['h1'].address}:{port}", "https://shop.test/", timeout=seconds + 60).stdout
    require(" 0 failed" in output and " 0 3xx, 0 4xx, 0 5xx" in output, f"requests failed:\n{output}")
    return float(re.findall(r"([\d.]+) req/s", output)[0])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    parser.add_argument("--traefik", type=Path, metavar="PROGRAM", help="Debian has no package of it")
    options = parser.parse_args()
    ratios = []
    with Lab(options.bin) as lab:
        start_registry(lab.user)
        project = Project(lab, "measured", SERVICE)
        project.write("site.conf", NGINX)
        project.up()
        ports = start_peers(lab, project.the("web")["state"]["address"], options.traefik)
        print(f"| requests a second | {' | '.join(ports)} | Keelson to HAProxy (range) |\n|---|---|{'---|' * len(ports)}")
        for mode, flags in MODES.items():
            rates: dict[str, list[float]] = {name: [] for name in ports}
            for number in range(options.rounds):
                for name in ports if number % 2 else reversed(ports):
                    rates[name].append(rate(lab, ports[name], flags, options.seconds))
            pairs = [ours / peer for ours, peer in zip(rates["Keelson"], rates["HAProxy by hand"], strict=True)]
            ratios.append(statistics.median(pairs))
            print(f"| {mode} | " + "".join(f"{statistics.median(one):,.0f} | " for one in rates.values())
                  + f"{ratios[-1]:.2f} ({min(pairs):.2f} to {max(pairs):.2f}) |", flush=True)
    return 0 if min(ratios) >= GOAL else 1


if __name__ == "__main__":
    sys.exit(main())
