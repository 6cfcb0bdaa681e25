"""Faults that stop or threaten the whole cluster. Each needs a round of its own."""

import re
import secrets
import signal
from collections.abc import Iterator

from lab.checks.health import dropping
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import Host
from lab.problems.walk import Advice, fault


def restart_members(lab: Lab, *flags: str) -> None:
    for host in lab.hosts:
        host.kill("kvd", signal.SIGTERM)
        host.start_member(*flags)
        host.wait_for_member()


@fault({"store-full": ""})
def full_quota(lab: Lab, advice: Advice) -> Iterator[None]:
    def is_full() -> bool:
        lab.kvctl("put", "/filler", stdin="x" * 1_000_000, check=False)
        return "NOSPACE" in lab.kvctl("alarm", "list", check=False).stdout

    restart_members(lab, "--quota-backend-bytes", str(8 << 20))
    wait_until("the store is full", is_full, 60)
    yield
    try:
        advice.follow("store-full", REVISION=str(lab.json("del", "/filler")["header"]["revision"]))
        lab.on_all_hosts(Host.wait_for_member)
    finally:
        restart_members(lab)


@fault({"member-problem": "quota"})
def nearly_full_quota(lab: Lab, advice: Advice) -> Iterator[None]:
    def is_nearly_full() -> bool:
        lab.kvctl("put", "/filler", stdin=secrets.token_urlsafe(700_000))
        return bool(re.search(r"are used \((8[5-9]|9\d) %", lab.kvctl("doctor", check=False).stdout))

    restart_members(lab, "--quota-backend-bytes", str(16 << 20))
    wait_until("85 % of the quota are used", is_nearly_full, 90)
    yield
    try:
        advice.follow("member-problem", REVISION=str(lab.json("del", "/filler")["header"]["revision"]))
        wait_until("the advice has freed the quota", lambda: re.search(
            r"at most \d+ % are used", lab.kvctl("doctor", check=False).stdout), 90, 2)
    finally:
        restart_members(lab)


@fault({"member-slow": "lag of member h3"})
def throttled_member(lab: Lab, _: Advice) -> Iterator[None]:
    def is_far_behind() -> bool:
        lab.kvctl("check", "perf", "--load=m", "--duration=8s", f"--endpoints={lab['h1'].client_url}", check=False)
        lag = re.search(r"it is (\d+) entries behind", lab.kvctl("doctor", check=False).stdout)
        return lag is not None and int(lag[1]) > 14_000

    lab.kvctl("move-leader", "h1")
    with dropping(lab["h3"], "input", "tcp dport 2380 limit rate over 10 kbytes/second"):
        wait_until("h3 is far behind", is_far_behind, 180)
        yield
    lab["h3"].wait_for_member()


@fault({"no-quorum": ""})
def two_dead_members(lab: Lab, advice: Advice) -> Iterator[None]:
    for host in lab.hosts[1:]:
        host.kill("kvd")
    yield
    # The advised command is for machines that are lost for good, which `init-quorum` covers.
    text = advice.by_kind.pop("no-quorum")
    require(text.startswith("Start members") and "restore-quorum" in text and "new addresses" in text,
            f"unexpected advice: {text}")
    for host in lab.hosts[1:]:
        host.start_member()
    lab.on_all_hosts(Host.wait_for_member)


@fault({"no-scheduler": ""})
def dead_managers(lab: Lab, _: Advice) -> Iterator[None]:
    """Only the agent of h4 is left to report this."""
    lab.on_all_hosts(lambda host: host.kill("kvagent"))
    yield
    for host in lab.hosts:
        host.start_agent()
    lab.on_all_hosts(Host.wait_for_agent)
