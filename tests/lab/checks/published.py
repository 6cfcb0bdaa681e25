"""Published ports: the details of TCP, port 53, ranges, and UDP clients that keep their port."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require
from lab.host import REGISTRY
from lab.project import Project, on
from lab.registry import start_registry

TCP = f"""
  count:
    <<: *base
    command: [nc, -ll, -p, "7000", -e, wc, -c]
    ports: ["7053:7000"]
    {on("h2")}
  web:
    <<: *base
    command: serve
    ports: ["53:80", "18100-18299:80-279"]
    extra_hosts: ["host.docker.internal:host-gateway"]
    {on("h2")}
"""

HALF_CLOSE = """
import socket, sys
with socket.create_connection((sys.argv[1], 7053), 10) as connection:
    connection.sendall(b"x" * 300000)
    connection.shutdown(socket.SHUT_WR)
    print(connection.makefile().read().strip())
"""

ECHO = """
import os, socket
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", 53))
while True:
    server.sendto(os.environ["VERSION"].encode(), server.recvfrom(100)[1])
"""

UDP = f"""
  echo:
    image: {REGISTRY}/library/python:3.11
    init: true
    command: python /echo.py
    environment: {{VERSION: "$VERSION"}}
    volumes: ["./echo.py:/echo.py:ro"]
    ports: ["53:53/udp"]
    deploy: {{placement: {{constraints: [node.hostname != h1]}}}}
"""

# Every run has the same source port, and is thus the same client.
AWAIT_ANSWER = """
import socket, sys
client = socket.socket(type=socket.SOCK_DGRAM)
client.bind(("", 20053))
client.settimeout(0.3)
while True:
    client.sendto(b"?", (sys.argv[1], 53))
    try:
        if client.recv(100).decode() == sys.argv[2]:
            break
    except TimeoutError:
        pass
"""


@check("published-tcp", "port 53, a range, IPv6, a half-closed connection and the way back in all work",
       calm=True)
def tcp_ports_work(lab: Lab, count: int) -> str:
    project = Project(lab, "published", TCP)
    project.up()
    h1, h2 = lab["h1"], lab["h2"]
    counted = lab.user.run("python3", "-c", HALF_CLOSE, h1.address).stdout.strip()
    require(counted == "300000", f"after a half-close the response is {counted!r}")
    for port in (53, 18100):
        require(all(lab.get(page) for page in lab.pages(port)), f"port {port} does not respond")
    h1.run("curl", "--fail", "--max-time", "5", "http://[::1]:18100/")
    for name in (h1.address, h2.address, "host.docker.internal"):
        project.kvctl("exec", "web", "timeout", "5", "wget", "-qO-", f"{name}:18100")
    project.kvctl("exec", "web", "nslookup", "-type=a", "count.")
    return "201 ports"


@check("published-udp", "a UDP client of port 53 follows an update and the loss of a host", spoils=True)
def udp_clients_follow(lab: Lab, count: int) -> str:
    start_registry(lab.user)
    project = Project(lab, "datagrams", UDP)
    project.write("echo.py", ECHO)
    for version in ("1", "2"):
        project.set(VERSION=version)
        project.up()
        lab.user.run("python3", "-c", AWAIT_ANSWER, lab["h1"].address, version, timeout=10)
    lab[project.the("echo")["host"]].power_off()
    lab.user.run("python3", "-c", AWAIT_ANSWER, lab["h1"].address, "2", timeout=80)
    return "one client throughout"


@check("route-without-server", "up fails if the service behind a route has exited with 0", spoils=True)
def route_needs_a_server(lab: Lab, count: int) -> str:
    app = Project(lab, "ended", """  web: {<<: *base, command: "true", x-ports: ["ended.test:80/http"]}\n""")
    done = app.up(check=False)
    require(done.returncode == 1 and "no ready container" in done.stderr, f"up ends with {done}")
    return ""
