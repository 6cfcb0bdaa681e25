"""PostgreSQL and Redis, each with a ledger of acknowledged writes, share one mirror."""

import json
from collections.abc import Callable
from pathlib import Path

from lab import database_clients
from lab.commands import require, say, wait_until
from lab.host import REGISTRY
from machines.cluster import Cluster, GuestHost
from machines.database import IMAGE, TIMEOUT
from machines.guest import in_parallel
from machines.scenario import on_cluster

SERVICES: dict[str, dict[str, object]] = {
    "postgres": {"image": IMAGE, "command": "postgres -c min_wal_size=32MB -c max_wal_size=48MB",
                 "environment": {"POSTGRES_PASSWORD": "lab"}, "ports": ["5432:5432"],
                 "volumes": ["postgres:/var/lib/postgresql/data"], "restart": "unless-stopped"},
    "redis": {"image": f"{REGISTRY}/library/redis:7", "ports": ["6379:6379"], "volumes": ["redis:/data"],
              "command": "redis-server --appendonly yes --appendfsync always --protected-mode no",
              "restart": "always"}}
COMPOSE = json.dumps({"x-size": "192m", "services": SERVICES, "volumes": dict.fromkeys(SERVICES)})
VOLUMES = [f"two_{kind}" for kind in SERVICES]


class Ledgers:
    """The writers run on the user's machine until `stop`, and print what was acknowledged."""

    def __init__(self, cluster: Cluster) -> None:
        self._user = cluster.user
        self._earlier: dict[str, set[str]] = {kind: set() for kind in SERVICES}
        self._address = ""

    def _client(self, verb: str, kind: str) -> list[str | Path]:
        return ["/usr/bin/python3", "-I", Path(database_clients.__file__), verb, kind, self._address]

    def _acknowledged(self, kind: str) -> set[str]:
        return self._earlier[kind] | set(self._user.news(kind).split("\n")[:-1])

    def stop(self) -> None:
        for kind in filter(self._user.runs, SERVICES):
            self._user.kill(kind)
            self._earlier[kind] = self._acknowledged(kind)

    def _grows(self, kind: str) -> Callable[[], bool]:
        before = len(self._acknowledged(kind))
        return lambda: len(self._acknowledged(kind)) >= before + 50

    def verify(self, host: GuestHost, step: str) -> str:
        """The writers connect anew, because a lost host closes no connection."""
        self.stop()
        self._address = host.address
        for kind in SERVICES:
            self._user.start(kind, *self._client("write", kind))
        counts = []
        for kind in SERVICES:
            wait_until(f"{kind} accepts writes after {step}", self._grows(kind), TIMEOUT, 1)
            ledger = self._acknowledged(kind)
            lost = ledger - set(self._user.run(*self._client("read", kind), timeout=TIMEOUT).stdout.split())
            require(not lost, f"{kind} has lost {len(lost)} acknowledged writes in {step}")
            counts.append(f"{kind} has all {len(ledger)} writes")
        say(f"after {step}, {' and '.join(counts)}")
        return ", ".join(counts)


def holder(cluster: Cluster) -> GuestHost:
    return next(cluster[one["host"]] for one in cluster.json("volume", "ls")["volumes"] if one["volume"] in VOLUMES)


def current_pair(cluster: Cluster) -> tuple[GuestHost, GuestHost]:
    mirrors = [one["mirror"] for one in cluster.json("volume", "ls")["volumes"] if one["volume"] in VOLUMES]
    require([one and one["state"] for one in mirrors] == ["current"] * len(VOLUMES), f"the mirrors are {mirrors}")
    return cluster[mirrors[0]["primary"]], cluster[mirrors[0]["copy"]]


@on_cluster("databases", "PostgreSQL and Redis lose no write in a conversion, a fail-over, a removal and an undelete")
def databases(cluster: Cluster, _: int) -> str:
    cluster.kvctl("down", "-p", "orders", "--volumes", check=False)  # An earlier scenario may have its port.
    pulls = "".join(f"docker pull {service['image']}; " for service in SERVICES.values())
    in_parallel(lambda host: host.sh(f"{pulls} sync", timeout=1200), cluster.hosts)
    ledgers = Ledgers(cluster)
    cluster.up("two", COMPOSE)
    ledgers.verify(holder(cluster), "the start")

    cluster.up("two", COMPOSE, "--copies", "2")
    primary, copy = current_pair(cluster)
    ledgers.verify(primary, "the conversion")

    primary.power_off()
    ledgers.verify(copy, "the fail-over")
    primary.power_on()
    cluster.wait_until_ready()
    cluster.up("two", COMPOSE)  # waits for the second copy
    # Docker 20.10 would refuse this if it had tried to start the containers at boot.
    wait_until("the former primary removes the aliases of the volumes",
               lambda: not set(VOLUMES) & set(primary.sh("docker volume ls -q").split()), 180, 3)

    cluster.kvctl("down", "-p", "two", "--volumes")
    cluster.kvctl("volume", "undelete", *VOLUMES)
    cluster.up("two", COMPOSE, "--copies", "2")
    figures = ledgers.verify(current_pair(cluster)[0], "the undelete")
    ledgers.stop()
    cluster.kvctl("down", "-p", "two", "--volumes", "--purge")
    return f"Linux {copy.sh('uname -r').strip()}: {figures}"
