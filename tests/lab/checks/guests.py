"""Containers that join an application's network, ambassadors, and containers that never start."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import UNSTABLE
from lab.host import REGISTRY
from lab.project import Project, on
from lab.registry import start_registry
from lab.services import fetches

WEB = f"  web: {{<<: *base, command: httpd -f -h /www, expose: [80], {on('h2')}}}\n"
HTTPD = ("demo:1", "httpd", "-f", "-h", "/www")

# Opens a connection for each increment, and prints each value that Redis has acknowledged.
COUNTER = r"""
import socket
while True:
    with socket.create_connection(("127.0.0.1", 6379)) as link:
        try:
            link.sendall(b"INCR n\r\n")
            print(link.recv(100).decode().strip() or "broken", flush=True)
        except ConnectionError:
            print("broken", flush=True)
"""


def box_reaches(lab: Lab, place: str) -> bool:
    return "hello" in lab["h1"].docker("exec", "box", "timeout", "3", "wget", "-qO-", f"http://{place}/index.html", check=False)


@check("network-attach", "a running container joins a network and leaves it, and keeps its own neighbours")
@check("network-attach-unstable", "the same on a current engine", engines=(UNSTABLE,) * 3)
def attach(lab: Lab, _: int) -> str:
    host, project, other = lab["h1"], Project(lab, "hosting", WEB), Project(lab, "closed", WEB)
    project.up()
    other.up()
    host.docker("network", "create", "aside")
    for name in ("box", "friend"):
        host.docker("run", "-d", "--init", "--name", name, "--network", "aside", *HTTPD)
    require("choose another" in lab.kvctl("network", "attach", "hosting", "box", "--name", "web", check=False).stderr,
            "a container has taken the name of a service")
    lab.kvctl("network", "attach", "hosting", "box", "--name", "legacy")
    for disturb in (lambda: None, lambda: host.docker("restart", "box"), host.restart_agent):
        disturb()
        wait_until("both sides reach each other", lambda: box_reaches(lab, "web") and fetches(project, "web", "legacy"), 60)
        wait_until("the container reaches its neighbour", lambda: box_reaches(lab, "friend"), 60)
    require(not box_reaches(lab, other.the("web")["state"]["address"]), "the container reaches another network")
    lab.kvctl("network", "detach", "hosting", "box")
    wait_until("the container reaches only its neighbour", lambda: box_reaches(lab, "friend") and not box_reaches(lab, "web"), 60)
    host.docker("rm", "--force", "box", "friend")
    host.docker("network", "rm", "aside")
    return ""


@check("network-driver", "a container in a network of the driver keelson reaches a service from its first moment",
       full=20, brief=2, unit="starts")
@check("network-driver-unstable", "the same on a current engine", full=20, brief=2, unit="starts", engines=(UNSTABLE,) * 3)
def driver(lab: Lab, count: int) -> str:
    host, project = lab["h1"], Project(lab, "driven", WEB)
    project.up()
    host.docker("network", "create", "-d", "keelson", "--ipam-driver", "null", "driven_default")
    for _ in range(count):
        host.docker("run", "--rm", "--network", "driven_default", "demo:1", "wget", "-qO-", "http://web/index.html")
    host.docker("run", "-d", "--init", "--name", "box", "--network", "driven_default", "--network-alias", "tool", *HTTPD)
    host.restart_agent()
    wait_until("both sides reach each other", lambda: box_reaches(lab, "web") and fetches(project, "web", "tool"), 60)
    host.docker("rm", "--force", "box")
    host.docker("network", "rm", "driven_default")
    require("vethk" not in host.sh("ip link").stdout, "a device is left behind")
    return ""


@check("network-driver-reboot", "such a container with a restart policy returns after a reboot", spoils=True)
def driver_after_reboot(lab: Lab, _: int) -> str:
    host = lab["h1"]
    Project(lab, "rebooted", WEB).up()
    host.docker("network", "create", "-d", "keelson", "--ipam-driver", "null", "rebooted_default")
    host.docker("run", "-d", "--init", "--restart", "always", "--name", "box", "--network", "rebooted_default", *HTTPD)
    host.power_off()
    host.power_on()
    wait_until("the container reaches the service", lambda: box_reaches(lab, "web"), 60)
    return ""


@check("network-driver-slow", "a current engine starts such a container only when its DNS works, also on a slow host",
       engines=(UNSTABLE,) * 3, spoils=True)
def driver_on_slow_host(lab: Lab, _: int) -> str:
    host = lab["h1"]
    Project(lab, "slow", WEB).up()
    host.docker("network", "create", "-d", "keelson", "--ipam-driver", "null", "slow_default")
    # The delay is the injected fault: it lets the container overtake the rules for its DNS.
    host.write("/srv/slow-nft", '#!/bin/sh\n[ "$1" = list ] || sleep 0.5\nexec /srv/nft "$@"\n', 0o755)
    host.sh("cp /usr/sbin/nft /srv/nft && mount --bind /srv/slow-nft /usr/sbin/nft")
    page = host.docker("run", "--rm", "--network", "slow_default", "demo:1", "wget", "-qO-", "http://web/index.html")
    require("hello" in page, f"the container has received {page!r}")
    return ""


@check("port-by-hand", "a service reaches the port that `docker run -p` has published on its host, and no other port of that container")
@check("port-by-hand-unstable", "the same on a current engine", engines=(UNSTABLE,) * 3)
def port_on_same_host(lab: Lab, _: int) -> str:
    host, project = lab["h1"], Project(lab, "beside", WEB.replace("h2", "h1"))
    project.up()
    host.docker("network", "create", "aside")
    for network in ("bridge", "aside"):
        host.docker("run", "-d", "--init", "--name", "box", "--network", network, "-p", "8385:80", *HTTPD)
        wait_until("the service reaches the published port", lambda: fetches(project, "web", f"{host.address}:8385"), 30)
        address = host.docker("inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", "box").strip()
        require(not fetches(project, "web", address), "the service reaches the container's own address")
        host.docker("rm", "--force", "box")
    host.docker("network", "rm", "aside")
    rules = host.sh("iptables -S DOCKER-USER").stdout.splitlines()
    require(len(rules) == len(set(rules)), f"the rules are inserted repeatedly: {rules}")
    return ""


@check("ambassador", "a client on the user's machine keeps counting while Redis moves", full=4, unit="moves", spoils=True)
def redis_moves(lab: Lab, count: int) -> str:
    start_registry(lab.user)
    project = Project(lab, "cache", f"  redis: {{image: '{REGISTRY}/library/redis:7', command: redis-server --appendonly yes, "
                                    "volumes: [data:/data]}\nvolumes: {data: {}}")
    project.up()
    lab.user.start("ambassador", "kvctl", "ambassador", "6379:redis")
    wait_until("the port is open", lambda: "leads to" in lab.user.news("ambassador"), 60)
    lab.user.start("counter", "/usr/bin/python3", "-c", COUNTER)

    def values() -> list[int]:
        return [int(line[1:]) for line in lab.user.news("counter").splitlines()[:-1] if line.startswith(":")]

    for _ in range(count):
        lab.kvctl("volume", "move", "cache_data", "h2" if project.the("redis")["host"] == "h1" else "h1")
        before = len(values())
        wait_until("the client counts on", lambda: len(values()) > before + 100, 60)
    lab.user.kill("counter")
    require(values() == sorted(set(values())), "the counter went back")
    broken = lab.user.news("counter").count("broken")
    require(broken <= count, f"{broken} connections broke")
    return f"{len(values())} increments, {broken} broken connections"


@check("create-only", "a container of data is created, never starts, and lends its volumes", calm=True)
def create_only(lab: Lab, _: int) -> str:
    project = Project(lab, "lender", "  data: {image: 'demo:1', volumes: [/data], x-create-only: true}\n"
                                     "  app: {<<: *base, volumes_from: [data]}\n")
    project.up()
    project.kvctl("exec", "app", "sh", "-c", "echo kept >/data/mark")
    data = project.the("data")
    require(project.inspect(data)["State"]["Status"] == "created", "the container has started")
    lab[data["host"]].docker("rm", data["state"]["container"])
    project.kvctl("restart", "app")
    require(project.kvctl("exec", "app", "cat", "/data/mark").stdout == "kept\n", "the volume is another one")
    return ""
