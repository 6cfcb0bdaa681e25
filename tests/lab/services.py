"""The service registry, as checks read and write it."""

import json
from typing import Any

from lab.cluster import Lab
from lab.commands import Done, wait_until
from lab.host import AGENT_DATA, Host
from lab.project import Project

ASK = """
import sys, dns.message, dns.query, dns.rcode
response = dns.query.udp(dns.message.make_query(*sys.argv[3:]), sys.argv[1], port=int(sys.argv[2]), timeout=3)
print(*sorted(str(one) for records in response.answer for one in records) or [dns.rcode.to_text(response.rcode())])
"""


def resolve(lab: Lab, server: str, name: str, kind: str = "A") -> str:
    """Asks IP:PORT from the user's machine. Returns the sorted records, or else the response code."""
    name = name if name.endswith(".") else f"{name}.service.keelson"
    return lab.user.run("/usr/bin/python3", "-c", ASK, *server.split(":"), name, kind, check=False).stdout.strip()


def serve_dns(lab: Lab, host: Host) -> str:
    """Restarts the agent with --registry-dns, and returns that address."""
    server = f"{host.address}:8600"
    host.agent_flags += ["--registry-dns", server]
    host.restart_agent()
    wait_until("the host responds", lambda: resolve(lab, server, "nothing") == "NXDOMAIN", 60)
    return server


def instances(lab: Lab, service: str) -> list[dict[str, Any]]:
    output = lab.kvctl("service", "inspect", service, "-o", "json", check=False).stdout
    return list(json.loads(output)["instances"]) if output else []


def tls_files(lab: Lab, config: str = "/home/me/.config") -> list[str]:
    """The certificate, the key and the CA of a user's login."""
    return [lab.user.sh(f"find -L {config} -name {name}").stdout.split()[0] for name in ("cert.pem", "key.pem", "ca.pem")]


def request(lab: Lab, tls: list[str], method: str, path: str, body: object = None) -> Done:
    return lab.user.run("curl", "-sS", "--fail-with-body", "--cert", tls[0], "--key", tls[1], "--cacert", tls[2], "-X", method,
                        *(["-d", json.dumps(body)] if body else []), f"{lab['h2'].client_url}/registry/{path}", check=False)


def fetches(project: Project, service: str, place: str) -> bool:
    return project.kvctl("exec", service, "timeout", "3", "wget", "-qO-", f"http://{place}/index.html", check=False).returncode == 0


def rejoin_as_plain_host(lab: Lab, host: Host) -> None:
    host.kill("kvagent")
    lab.kvctl("node", "rm", host.name, "--force")
    host.sh(f"rm -r {AGENT_DATA}/identity")
    lab.join(host, "host")
    host.wait_for_agent()
    lab.wait_until_ready()
