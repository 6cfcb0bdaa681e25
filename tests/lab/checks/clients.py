"""The address that a container sees of the client of a published port."""

import ipaddress
import socket

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import UNSTABLE
from lab.host import Host
from lab.project import Project, on

CLIENT = "198.51.100.7"

# Each server responds with the address that it sees.
TELL = """#!/bin/sh
netstat -tn | awk '$6 ~ /ESTABLISHED|CLOSE_WAIT/ { sub(/:[0-9]+$/, "", $5); sub(/^::ffff:/, "", $5); print $5 }'
"""
SERVERS = f"""
  plain: &server
    <<: *base
    command: nc -ll -p 80 -e sh /tell
    volumes: ["./tell:/tell:ro"]
    ports: ["8151:80"]
    {on("h2")}
  internal: {{<<: *server, ports: ["8152:80"], networks: [closed]}}
  fixed: {{<<: *server, ports: ["8153:80"], networks: [lan]}}
  both: {{<<: *server, ports: ["8154:80"], networks: [lan, default]}}
networks:
  closed: {{internal: true}}
  lan: {{ipam: {{config: [{{subnet: 172.31.9.0/24}}]}}}}
"""
PORTS = (8151, 8152, 8153, 8154)

ASK = """
import socket, sys
with socket.create_connection((sys.argv[1], int(sys.argv[2])), 10, (sys.argv[3], 0)) as link:
    print(link.makefile().read().strip())
"""


def seen(lab: Lab, entry: str, port: int, client: str = CLIENT) -> str:
    return lab.user.run("/usr/bin/python3", "-c", ASK, entry, str(port), client).stdout.strip()


def start_servers(lab: Lab) -> Project:
    lab.user.run("ip", "address", "replace", CLIENT, "dev", "eth0")
    lab.on_all_hosts(lambda host: host.run("ip", "route", "replace", CLIENT, "dev", "eth0"))
    project = Project(lab, "visited", SERVERS)
    project.write("tell", TELL)
    project.up()
    return project


def require_client_address(lab: Lab) -> None:
    for host in lab.hosts:
        for port in PORTS:
            address = seen(lab, host.address, port)
            require(address == CLIENT, f"through {host.name}:{port}, the server sees {address!r}")


def ipv6_of(host: Host) -> str:
    return f"2001:db8::{socket.inet_aton(host.address)[3]}"


@check("outside-client", "a container sees the address of a client through every host")
@check("outside-client-unstable", "the same on a current engine", engines=(UNSTABLE,) * 3)
def outsiders_keep_their_address(lab: Lab, _: int) -> str:
    project = start_servers(lab)
    require_client_address(lab)
    lab.user.run("ip", "address", "replace", "2001:db8::1/64", "dev", "eth0", "nodad")
    for host in lab.hosts:
        host.run("ip", "address", "replace", ipv6_of(host) + "/64", "dev", "eth0", "nodad")
        address = ipaddress.ip_address(seen(lab, ipv6_of(host), PORTS[0], "2001:db8::1"))
        require(not address.is_private, f"an IPv6 client appears as {address}")
    # The replies to this neighbour would take the network that both share.
    answer = project.kvctl("exec", "fixed", "nc", "-w", "5", lab["h2"].address, "8154", stdin="").stdout
    require(answer.startswith("10.210."), f"a container of the same network appears as {answer!r}")
    return ""


@check("outside-client-tunnel", "a container sees the address of a client through the tunnel", spoils=True)
def outsiders_in_the_tunnel(lab: Lab, _: int) -> str:
    start_servers(lab)
    lab.kvctl("tunnel", "enable")
    wait_until("all hosts encrypt", lambda: all(one["encrypts"] for one in lab.json("tunnel", "status")["hosts"]), 60)
    require_client_address(lab)
    return ""
