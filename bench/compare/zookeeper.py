"""ZooKeeper as the server to compare with: how its members are started, and who loads them."""

import os
import re
import socket
import subprocess
import time
from typing import Any

from kvbench_tool import Kvbench
from peers import zookeeper_classpath
from servers import Member, ServerKind

# As its documentation advises: a heap that never swaps and doesn't grow, no limit on clients of one
# address. Each write is synced, which is the default.
CONFIGURATION = """tickTime=2000
initLimit=10
syncLimit=5
maxClientCnxns=0
clientPortListenBacklog=2048
admin.enableServer=false
4lw.commands.whitelist=srvr
dataDir={directory}
clientPort={client_port}
clientPortAddress=127.0.0.1
"""
JAVA = ["java", "-Xms1g", "-Xmx1g", "-cp"]


class ZooKeeperProtocol(ServerKind):
    """A server that zkbench loads."""

    max_batch = 1

    def load_tool(self, kvbench: Kvbench) -> "Zkbench":
        return Zkbench(os.path.join(os.path.dirname(kvbench.binary), "zkbench"), {"values": kvbench.shared.get("values")})


class ZooKeeper(ZooKeeperProtocol):
    """The version that bench/peers/zookeeper names."""

    def for_group(self, group: str) -> ServerKind | None:
        return self if group in ("put", "get", "sget", "hot", "znodes", "large", "watch", "failover") else None

    def argv(self, member: Member, cluster_flag: str, quota_bytes: int) -> list[str]:
        del quota_bytes  # it has none
        os.makedirs(member.data_dir, exist_ok=True)
        own = int(member.name.removeprefix("m"))
        lines = [CONFIGURATION.format(directory=member.data_dir, client_port=member.client_port)]
        for number, url in enumerate(cluster_flag.split(",")):
            port = int(url.rsplit(":", 1)[1])
            # Elections have ports of their own, behind all others of the cluster.
            lines.append(f"server.{number + 1}=127.0.0.1:{port}:{port + 5 - number}\n")
        path = os.path.join(member.data_dir, "zoo.cfg")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(lines)
        with open(os.path.join(member.data_dir, "myid"), "w", encoding="utf-8") as file:
            file.write(str(own + 1))
        return JAVA + [zookeeper_classpath(), "org.apache.zookeeper.server.quorum.QuorumPeerMain", path]

    def version(self) -> str:
        advice = "`./dev bench --baseline zookeeper` installs what it needs"
        try:
            result = subprocess.run(JAVA + [zookeeper_classpath(), "org.apache.zookeeper.version.VersionInfoMain"],
                                    capture_output=True, text=True, timeout=30, check=False)
        except OSError as error:
            raise SystemExit(f"cannot run ZooKeeper: {error}; {advice}") from error
        lines = result.stdout.strip().splitlines()
        if not lines:
            raise SystemExit(f"cannot run ZooKeeper: {result.stderr.strip()}; {advice}")
        return lines[0]


class KvdAsZooKeeper(ZooKeeperProtocol):
    """Serves ZooKeeper's protocol on the member's client port, and etcd's on another."""

    def argv(self, member: Member, cluster_flag: str, quota_bytes: int) -> list[str]:
        other = f"http://127.0.0.1:{member.client_port + 100}"
        words = [other if word == member.client_url else word for word in super().argv(member, cluster_flag, quota_bytes)]
        return [*words, "--listen-zookeeper-urls", f"tcp://{member.endpoint}"]


class Zkbench(Kvbench):
    """The binary zkbench, which has kvbench's flags and report."""

    def argv(self, command: str, endpoints: str, **flags: Any) -> list[str]:
        target = flags.pop("target", None)
        flags.pop("json", None)
        if command == "put" and flags.get("sequential"):
            command = "create"
        roles = {endpoint: role_of(endpoint) for endpoint in endpoints.split(",")}
        if target:
            endpoints = ",".join(endpoint for endpoint, role in roles.items()
                                 if (role == "leader") == (target == "leader"))
        return super().argv(command, endpoints, **flags)

    def status(self, endpoints: str, wait: float = 0) -> list[dict[str, str]] | None:
        deadline = time.monotonic() + wait
        while True:
            roles = {endpoint: role_of(endpoint) for endpoint in endpoints.split(",")}
            leaders = [endpoint for endpoint, role in roles.items() if role == "leader"]
            if len(leaders) == 1 and all(roles.values()):
                return [{"member_id": endpoint, "leader": leaders[0]} for endpoint in roles]
            if time.monotonic() > deadline:
                return None
            time.sleep(0.05)


def role_of(endpoint: str) -> str:
    """"leader", "follower", or nothing while it serves nobody."""
    host, port = endpoint.rsplit(":", 1)
    try:
        with socket.create_connection((host, int(port)), timeout=1) as connection:
            connection.sendall(b"srvr")
            answer = b"".join(iter(lambda: connection.recv(4096), b""))
    except OSError:
        return ""
    found = re.search(rb"^Mode: (\w+)", answer, re.MULTILINE)
    return found[1].decode().replace("standalone", "leader") if found else ""
