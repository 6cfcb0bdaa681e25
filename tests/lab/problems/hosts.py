"""Faults of hosts, members, routes and outside servers."""

import shutil
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from lab.checks.health import dropping
from lab.checks.volume_backups import fails
from lab.cluster import Lab
from lab.commands import wait_until
from lab.host import AGENT_DATA, MEMBER_DATA
from lab.problems.reports import start_receiver
from lab.problems.walk import Advice, fault
from lab.project import Project, on
from lab.web import Pebble


@fault({"certificate": "shop.example.com"})
def name_without_address(lab: Lab, advice: Advice) -> Iterator[None]:
    ca = Pebble(lab.user)
    lab.kvctl("ingress", "set", *ca.FLAGS)
    Project(lab, "named", f'  web: {{<<: *base, command: serve, x-ports: ["shop.example.com:80"], '
                          f'{on("h1")}}}\n').up("--detach")
    yield
    ca.point("shop.example.com", lab["h1"].address)
    advice.follow("certificate")


@fault({"proxy-down": "h2", "route-broken": "site.test", "host-problem": "8080"})
def ports_taken_at_boot(lab: Lab, _: Advice) -> Iterator[None]:
    Project(lab, "site", '  web: {<<: *base, command: serve, ports: ["8080:80"], x-ports: ["site.test:80/http"], '
                         f'{on("h1")}}}\n').up()
    host, ports = lab["h2"], ("80", "8080")
    host.power_off()
    host.boot()
    for port in ports:
        host.start(f"holder-{port}", "busybox", "httpd", "-f", "-p", port, "-h", "/srv")
    host.start_daemons()
    host.wait_for_member()
    host.wait_for_agent()
    yield
    for port in ports:
        host.kill(f"holder-{port}")


@fault({"disk-low": "h3"})
def nearly_full_disk(lab: Lab, _: Advice) -> Iterator[None]:
    host = lab["h3"]
    host.kill("kvagent")
    host.sh(f"""set -e; mount --mkdir -t tmpfs -o size=128m small /srv/small
        cp -a {AGENT_DATA} /srv/small/data; mount --bind /srv/small/data {AGENT_DATA}""")
    disk = shutil.disk_usage(host.path("/srv/small"))
    host.run("fallocate", "--length", str(disk.free - disk.total // 20), "/srv/small/filler")
    host.start_agent()
    host.wait_for_agent()
    yield
    host.run("rm", "/srv/small/filler")


@fault({"tunnel": "unfinished"})
def blocked_tunnel(lab: Lab, advice: Advice) -> Iterator[None]:
    with dropping(lab["h3"], "input", "udp dport 7600"):
        fails(lab.kvctl("tunnel", "enable", "--wait-timeout", "2s", check=False))
        yield
    advice.follow("tunnel")


@fault({"registry": "outside"})
def dead_instance(lab: Lab, _: Advice) -> Iterator[None]:
    lab.kvctl("service", "register", "outside", f"{lab.user.address}:8001", "--check-http", "/")
    yield
    start_receiver(lab, 8001)


@fault({"webhook-failing": "chat"})
def dead_receiver(lab: Lab, advice: Advice) -> Iterator[None]:
    fails(lab.kvctl("webhook", "add", "chat", stdin=f"http://{lab.user.address}:8002/record", check=False))
    yield
    start_receiver(lab, 8002)
    advice.follow("webhook-failing")


@fault({"unreadable": "canaries/junk"})
def damaged_record(lab: Lab, advice: Advice) -> Iterator[None]:
    lab.kvctl("put", "/keelson/places/_/canaries/junk", "{")
    yield
    advice.follow("unreadable")


@fault({"host-lost": "h4"})
def dead_host(lab: Lab, advice: Advice) -> Iterator[None]:
    lab["h4"].power_off()
    yield
    advice.follow("host-lost")


@fault({"member-down": "h3"})
def member_without_disk(lab: Lab, advice: Advice) -> Iterator[None]:
    host = lab["h3"]
    host.kill("kvd")
    host.run("rm", "-r", MEMBER_DATA)
    yield
    with ThreadPoolExecutor() as pool:  # The command waits for the new member.
        replacement = pool.submit(advice.follow, "member-down")
        wait_until("the store expects a new member", lambda: replacement.done() or any(
            one.get("isLearner") for one in lab.json("member", "list")["members"]), 60, 1)
        host.start_member("--initial-cluster-state", "existing")
        replacement.result()
    host.wait_for_member()
