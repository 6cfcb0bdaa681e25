"""Applications with routes, a browser for them, and a CA with a name server."""

import json
import shutil
from pathlib import Path
from typing import Any

from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.machine import USER_ADDRESS, Machine
from lab.project import Project

TRUSTED = "/root/trusted.pem"  # on the user's machine
ECHO = (f'image: "{REGISTRY}/library/python:3.11", init: true, command: python /echo_server.py, '
        'volumes: ["./echo_server.py:/echo_server.py:ro"], restart: always')


def echo_project(lab: Lab, name: str, services: dict[str, str], **variables: str) -> Project:
    """Each service runs echo_server.py, and has further keys in YAML's flow style."""
    project = Project(lab, name, "".join(f"  {service}: {{{ECHO}, {keys}}}\n" for service, keys in services.items()),
                      **variables)
    shutil.copy(Path(__file__).with_name("echo_server.py"), project.directory)
    return project


def visit(user: Machine, host: Machine | str, url: str, *flags: str) -> dict[str, Any]:
    """Returns what the server echoes, and what curl knows. The status 0 means that there was no response."""
    address = host if isinstance(host, str) else host.address
    done = user.run("curl", "--silent", "--max-time", "50", "--path-as-is", "--cacert", TRUSTED,
                    "--connect-to", f"::{address}:", "--write-out",
                    "%{stderr}%{http_code}|%{http_version}|%{redirect_url}|%{num_connects}|%{errormsg}",
                    *flags, url, check=False)
    status, version, location, connections, error = done.stderr.split("|")
    return {**(json.loads(done.stdout) if done.stdout.startswith("{") else {}),
            "status": int(status), "version": version, "location": location, "connections": int(connections),
            "error": error}


def require_page(lab: Lab, url: str, expected: dict[str, Any], *flags: str) -> None:
    for host in lab.hosts:
        if host.is_on:
            found = visit(lab.user, host, url, *flags)
            require(expected.items() <= found.items(), f"{url} {flags} on {host.name}: {found}, not {expected}")


def self_signed(user: Machine, stem: str, names: str) -> None:
    user.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "90", "-subj", "/CN=own",
             "-addext", f"subjectAltName={names}", "-keyout", f"{stem}.key", "-out", f"{stem}.crt")


class Pebble:
    """Debian's pebble and the hosts' name server, on the user's machine. The user then trusts only this CA."""

    FLAGS = ("--acme-url", f"https://{USER_ADDRESS}:14000/dir", "--acme-cacert", "/root/pebble.crt")

    def __init__(self, user: Machine, lifetime: int = 90 * 86400, own_names: bool = True, **config: object) -> None:
        """Without `own_names`, the caller runs the name server. `config` adds to pebble's configuration."""
        self._user = user
        self_signed(user, "/root/pebble", f"IP:{USER_ADDRESS}")
        user.write("/root/pebble.json", json.dumps({"pebble": {
            "listenAddress": f"{USER_ADDRESS}:14000", "managementListenAddress": f"{USER_ADDRESS}:15000",
            "certificate": "/root/pebble.crt", "privateKey": "/root/pebble.key", "httpPort": 80, "tlsPort": 443,
            "certificateValidityPeriod": lifetime, **config}}))
        if own_names:
            user.start("names", "pebble-challtestsrv", f"-dns01={USER_ADDRESS}:53", "-management=127.0.0.1:8055",
                       "-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=")
        user.start("pebble", "pebble", "-config", "/root/pebble.json", "-dnsserver", f"{USER_ADDRESS}:53",
                   PEBBLE_VA_NOSLEEP="1", PEBBLE_WFE_NONCEREJECT="20")
        wait_until("pebble responds", lambda: user.run(
            "curl", "--fail", "--cacert", "/root/pebble.crt", "--output", TRUSTED,
            f"https://{USER_ADDRESS}:15000/roots/0", check=False).returncode == 0, 60)

    def point(self, name: str, *addresses: str) -> None:
        for action in ("clear-a", "add-a"):
            self._user.run("curl", "--fail", "--data", json.dumps({"host": name, "addresses": addresses}),
                           f"http://127.0.0.1:8055/{action}")

    def orders(self) -> int:
        return self._user.news("pebble").count("Added order")
