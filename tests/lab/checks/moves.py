"""What becomes of containers when their hosts go and come back."""

import signal
import time
from collections import Counter
from datetime import datetime

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import Host
from lab.project import Container, Project
from lab.visitors import Visitors

TTL = 10  # seconds for which a host may be silent

WEB = """
  web:
    <<: *base
    command: serve
    ports: ["8024:80"]
    deploy: {replicas: 6}
"""


@check("rebalance",
       "a host that comes back gets work again when asked to, by few moves and without an error")
def hosts_get_work_back(lab: Lab, count: int) -> str:
    shop = Project(lab, "balanced", WEB)
    shop.up()
    lab["h3"].power_off()
    try:
        wait_until("all six run on two hosts", lambda: Counter(
            one["host"] for one in shop.containers() if one["ready"]) == {"h1": 3, "h2": 3}, 60)
    finally:
        lab["h3"].power_on()
    wait_until("h3 is back", lambda: "h3" in lab.ready_hosts(), 60)
    visitors = Visitors([lab.user], lab.pages(8024))
    planned = lab.json("rebalance", "--dry-run", "--most", "2")
    require(len(planned) == 2, f"{len(planned)} moves are planned, not 2")
    require("balanced" in lab.kvctl("rebalance", "--dry-run").stdout, "--dry-run prints no table")
    require("h3" not in {one["host"] for one in shop.containers()}, "--dry-run moved something")
    lab.kvctl("rebalance", "--most", "2")
    answered = visitors.leave()
    places = Counter(one["host"] for one in shop.containers())
    require(places == {"h1": 2, "h2": 2, "h3": 2}, f"they are on {dict(places)}")
    return f"2 moves, {answered} requests"


def starts(shop: Project) -> dict[str, datetime]:
    return {one["state"]["container"]: shop.time_of(one, "StartedAt") for one in shop.containers()}


def lease_left(lab: Lab, host: str) -> int:
    """Seconds until the host counts as lost, if nothing more is heard of it."""
    live = lab.json("get", f"/keelson/hosts/{host}/live")
    left: int = lab.json("lease", "timetolive", live["kvs"][0]["lease_hex"])["ttl"]
    return left


def hear(lab: Lab, host: str) -> None:
    """Returns when it has just been heard. Twice: only who was answered speaks again."""
    for _ in range(2):
        wait_until(f"{host} is silent for a while", lambda: lease_left(lab, host) < TTL - 2, 30)
        wait_until(f"{host} is heard", lambda: lease_left(lab, host) >= TTL - 2, 30)


@check("link-cuts",
       "a host that is cut off for less than its lease restarts nothing; for longer, one copy is left",
       full=20, brief=2, unit="cuts")
def cuts_do_no_harm(lab: Lab, count: int) -> str:
    shop = Project(lab, "flapping", """
  web: {<<: *base, deploy: {replicas: 3}}
""")
    shop.up()
    before = starts(shop)
    h3 = lab["h3"]
    for _ in range(count):
        hear(lab, "h3")
        h3.set_link("down")
        time.sleep(TTL - 5)  # the cut itself; members need a moment to find each other again
        h3.set_link("up")
    wait_until("nothing is on its way", lambda: len(shop.containers()) == 3, 30)
    require(starts(shop) == before, "a container was replaced or restarted")
    h3.set_link("down")
    wait_until("the lost one runs elsewhere", lambda: {"h1", "h2"} == {
        one["host"] for one in shop.containers() if one["ready"]}, 60)
    h3.set_link("up")
    wait_until("three are left", lambda: len(shop.containers()) == 3 and sum(
        len(host.docker("ps", "-q").split()) for host in lab.hosts) == 3, 60)
    return ""


LEADER = """
  leader:
    <<: *base
    x-exclusive: true
    restart: always
"""


def silence(host: Host, how: str) -> None:
    """Its agent does nothing any more, or nobody reaches it."""
    if how == "paused":
        host.send_signal("kvagent", signal.SIGSTOP)
    elif how == "killed":
        host.kill("kvagent")
    else:
        host.set_link("down")


def recover(host: Host, how: str) -> None:
    if how == "paused":
        host.send_signal("kvagent", signal.SIGCONT)
    elif how == "killed":
        host.start_agent()
    else:
        host.set_link("up")


def token(shop: Project, one: Container) -> int:
    variables = dict(line.split("=", 1) for line in shop.inspect(one)["Config"]["Env"])
    return int(variables["KEELSON_FENCING_TOKEN"])


@check("exclusive",
       "an exclusive service never runs twice, also while its host is cut off or its agent stuck")
def one_at_most(lab: Lab, count: int) -> str:
    shop = Project(lab, "exclusive", LEADER)
    shop.up()
    gaps = []
    for how in ("paused", "killed", "cut off"):
        old = shop.the("leader")
        fence = token(shop, old)
        silence(lab[old["host"]], how)
        try:
            wait_until(f"it runs elsewhere while its host is {how}", lambda: any(
                one["ready"] and one["host"] != old["host"] for one in shop.containers()), 60)
            new = next(one for one in shop.containers() if one["host"] != old["host"])
            ended, began = shop.time_of(old, "FinishedAt"), shop.time_of(new, "StartedAt")
            require(ended < began, f"{how}: the new one began {ended - began} before the old ended")
            require(token(shop, new) > fence, "its token is not higher than that of the one before")
            gaps.append((began - ended).total_seconds())
        finally:
            recover(lab[old["host"]], how)
        wait_until("one is left", lambda: len(shop.containers()) == 1 and sum(
            len(host.docker("ps", "-q").split()) for host in lab.hosts) == 1, 60)
        require(shop.the("leader")["host"] == new["host"], "it went back to its former host")
    return f"down for {max(gaps):.1f} s at most between the two"
