"""What the lab of namespaces cannot show: cgroup v2 under systemd, a host's firewall, a real reboot."""

import contextlib
import json
from collections.abc import Iterator

from lab.commands import require, wait_until
from machines.cluster import Cluster, GuestHost
from machines.database import IMAGE
from machines.scenario import on_cluster

PORTS = {"h1": 8081, "h2": 8082}
MEMORY_LIMIT = 64 << 20
# The ports that the manual lists, and the published ones.
OPEN_PORTS = ("8472/udp", "7600/tcp", "23000-23999/tcp", "8081-8082/tcp", "5432/tcp")


@contextlib.contextmanager
def web_servers(cluster: Cluster) -> Iterator[None]:
    """Runs the services on-h1 and on-h2. Each serves the time of its first start from a volume."""
    services = {f"on-{host}": {
        "image": IMAGE, "stop_signal": "SIGKILL",
        "command": ["sh", "-c", "cd /www; [ -s index.html ] || date >index.html; exec httpd -f"],
        "ports": [f"{port}:80"], "volumes": [f"{host}:/www"], "mem_limit": MEMORY_LIMIT, "cpus": 0.5,
        "deploy": {"placement": {"constraints": [f"node.hostname == {host}"]}}}
        for host, port in PORTS.items()}
    cluster.up("web", json.dumps({"services": services, "volumes": dict.fromkeys(PORTS)}))
    wait_for_traffic(cluster)
    yield
    cluster.kvctl("down", "-p", "web", "--volumes")


def page(cluster: Cluster, entry: str, server: str) -> str:
    return cluster.user.run("curl", "--silent", "--fail", "--max-time", "5",
                            f"http://{cluster[entry].address}:{PORTS[server]}/", check=False).stdout


def in_container(cluster: Cluster, host: str, *words: str) -> str:
    return cluster.kvctl("exec", "-p", "web", "-T", f"on-{host}", *words, check=False).stdout


def wait_for_traffic(cluster: Cluster) -> None:
    wait_until("both hosts serve both published ports", lambda: all(
        page(cluster, entry, server) for entry in PORTS for server in PORTS), 300, 1)
    wait_until("the containers reach each other by name", lambda: all(
        in_container(cluster, one, "timeout", "10", "wget", "-qO-", f"http://on-{other}/")
        for one, other in (("h1", "h2"), ("h2", "h1"))), 120, 1)


@contextlib.contextmanager
def firewall(cluster: Cluster, host: GuestHost, start: str, stop: str) -> Iterator[None]:
    """Also requires that the firewall blocks a port that is not opened."""
    def unlisted_port_answers() -> bool:
        return cluster.user.run("curl", "--max-time", "3", f"http://{host.address}:9999/",
                                check=False).returncode == 0

    host.sh("systemd-run --unit unlisted busybox httpd -f -p 9999 -h /srv")
    wait_until("the unlisted port answers", unlisted_port_answers, 60, 1)
    host.sh(start)
    require(not unlisted_port_answers(), "the firewall blocks nothing")
    yield
    host.sh(f"systemctl stop unlisted; {stop}")


def ufw(cluster: Cluster, host: GuestHost) -> contextlib.AbstractContextManager[None]:
    rules = "".join(f"ufw allow {port.replace('-', ':')};" for port in OPEN_PORTS)
    return firewall(cluster, host, f"{rules} ufw --force enable", "ufw disable")


@on_cluster("cgroup-v2", "limits apply and usage is measured with cgroup v2 under systemd")
def cgroup_v2(cluster: Cluster, _: int) -> str:
    driver = cluster["h1"].sh("docker info --format '{{.CgroupDriver}} {{.CgroupVersion}}'")
    require(driver.split() == ["systemd", "2"], f"the engine uses {driver}")
    with web_servers(cluster):
        limits = in_container(cluster, "h1", "cat", "/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/cpu.max")
        require(limits.split() == [str(MEMORY_LIMIT), "50000", "100000"], f"the limits are {limits}")
        usage = [one["usage"] for one in cluster.json("stats", "-p", "web", "--no-stream")["services"]]
        require(len(usage) == len(PORTS) and all(one and 0 < one["memory_bytes"] < MEMORY_LIMIT for one in usage),
                f"kvctl stats reports {usage}")
    return ""


@on_cluster("probes", "the agents' pings arrive through a network card that delivers packets in batches")
def probes(cluster: Cluster, _: int) -> str:
    def counts() -> list[int]:
        rows = map(str.split, cluster["h3"].sh("nstat -asz IcmpOutEchos IcmpInEchoReps").splitlines()[1:])
        return [int(row[1]) for row in sorted(rows)]

    with web_servers(cluster):
        before = counts()
        wait_until("the agent sends 120 pings", lambda: counts()[1] >= before[1] + 120, 300, 5)
        answered, sent = (now - earlier for now, earlier in zip(counts(), before, strict=True))
    require(sent - answered <= 4, f"{answered} of {sent} pings were answered")  # Four may be under way.
    return f"{answered} of {sent} pings were answered"


@on_cluster("firewalld", "containers are reachable with firewalld, also after its reload")
def with_firewalld(cluster: Cluster, _: int) -> str:
    ports = " ".join(f"--add-port={port}" for port in OPEN_PORTS)
    start = f"firewall-offline-cmd {ports}; systemctl start firewalld; systemctl restart docker"
    stop = "systemctl stop firewalld; systemctl restart docker"
    with firewall(cluster, cluster["h1"], start, stop), web_servers(cluster):
        cluster["h1"].run("firewall-cmd", "--reload")
        wait_for_traffic(cluster)
    return ""


@on_cluster("ufw", "containers are reachable with ufw, also after its reload")
def with_ufw(cluster: Cluster, _: int) -> str:
    with ufw(cluster, cluster["h2"]), web_servers(cluster):
        cluster["h2"].run("ufw", "reload")
        wait_for_traffic(cluster)
    return ""


@on_cluster("reboot", "a service returns with its volume after `systemctl reboot`")
def reboot(cluster: Cluster, _: int) -> str:
    with web_servers(cluster):
        before = page(cluster, "h2", "h1")
        seconds = cluster["h1"].shut_down()
        cluster["h1"].power_on()
        wait_for_traffic(cluster)
        require(page(cluster, "h2", "h1") == before, "the volume has lost its file")
    return f"the shutdown took {seconds:.0f} s"
