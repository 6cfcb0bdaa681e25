"""What people who use an application notice of updates and moves: nothing."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require
from lab.project import Project
from lab.visitors import Visitors

WEB = """
  web:
    <<: *base
    command: serve
    environment: {VERSION: "$VERSION"}
    ports: ["8080:80"]
    deploy: {replicas: $REPLICAS}
"""


@check("drain-under-load",
       "a host is emptied without a failed request, also of what runs only once")
def drain_loses_nothing(lab: Lab, count: int) -> str:
    shop = Project(lab, "drained", WEB, VERSION="1", REPLICAS="1")
    shop.up()
    home = shop.the("web")["host"]
    visitors = Visitors([lab.user], lab.pages(8080))
    lab.kvctl("node", "drain", home, "--wait")
    left = lab[home].containers()
    answered = visitors.leave()
    require(not left, f"drain --wait came back, and {home} has {len(left)} containers yet")
    last = shop.the("web")["host"]
    for other in {"h1", "h2", "h3"} - {home, last}:
        lab.kvctl("node", "cordon", other)
    refused = lab.kvctl("node", "drain", last, check=False)
    require(refused.returncode != 0 and "--force" in refused.stderr,
            f"draining the last host: exit {refused.returncode}, {refused.stderr}")
    return f"{answered} requests"


@check("update-under-load",
       "an update loses no request, on new connections or on kept ones",
       full=20, brief=2, unit="updates")
def updates_lose_nothing(lab: Lab, count: int) -> str:
    shop = Project(lab, "updated", WEB, VERSION="0", REPLICAS="2")
    shop.up()
    visitors = Visitors([lab.user, *lab.hosts], lab.pages(8080))
    for version in range(count):
        shop.set(VERSION=str(version + 1))
        shop.up()
    return f"{visitors.leave()} requests"
