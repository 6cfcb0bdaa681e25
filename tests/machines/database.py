"""PostgreSQL with two copies, and a client that places orders through every host."""

import contextlib
import datetime
import itertools
import json
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.ledger import Ledger, Order
from machines.cluster import Cluster, GuestHost
from machines.guest import in_parallel

IMAGE = f"{REGISTRY}/library/postgres:15"
VOLUME = "orders_rows"
# The small image and log keep a full resync short.
COMPOSE = """
services:
  db:
    image: {image}
    command: postgres -c min_wal_size=32MB -c max_wal_size=48MB
    environment: {{POSTGRES_PASSWORD: lab}}
    ports: ["5432:5432"]
    volumes: ["rows:/var/lib/postgresql/data"]
volumes:
  rows: {{x-size: {mebibytes}m}}
"""
TIMEOUT = 600


class Database:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.file = cluster.directory / "ledger.jsonl"
        self._ledger = Ledger(self.file, cluster.user, [host.address for host in cluster.hosts])

    def up(self, mebibytes: int = 256) -> None:
        self._cluster.up("orders", COMPOSE.format(image=IMAGE, mebibytes=mebibytes), "--copies", "2")

    def run(self, *words: str, check: bool = True) -> str:
        return self._cluster.kvctl("exec", "-p", "orders", "-T", "db", *words, check=check).stdout

    def query(self, statement: str) -> list[list[str]]:
        return [line.split("|") for line in self.run("psql", "-U", "postgres", "-Atc", statement).splitlines()]

    def started(self) -> str:
        return self.query("SELECT pg_postmaster_start_time()")[0][0]

    def mirror(self) -> dict[str, Any]:
        """Returns what `volume ls` reports, or nothing if it reports no mirror."""
        done = self._cluster.kvctl("volume", "ls", "-o", "json", check=False)
        volumes = json.loads(done.stdout)["volumes"] if done.returncode == 0 else []
        return next((one["mirror"] for one in volumes if one["volume"] == VOLUME and one.get("mirror")), {})

    def wait_for_copy(self, lost: GuestHost | None = None) -> tuple[GuestHost, GuestHost]:
        """Returns the primary and a current copy, of which neither is the lost host."""
        hosts: list[GuestHost] = []

        def is_current() -> bool:
            mirror = self.mirror()
            if mirror.get("state") != "current":
                return False
            hosts[:] = [self._cluster[mirror[role]] for role in ("primary", "copy")]
            return lost not in hosts and "UpToDate/UpToDate" in hosts[0].sh("cat /proc/drbd", check=False)

        wait_until("the volume has a current copy", is_current, TIMEOUT, 2)
        return hosts[0], hosts[1]

    def settle(self) -> tuple[GuestHost, GuestHost]:
        """Waits until all hosts take orders, and returns the primary and its current copy."""
        self._cluster.wait_until_ready()
        now = time.time()
        for host in self._cluster.hosts:
            self.wait_for_answer(host, now)
        return self.wait_for_copy()

    def _answers(self, host: GuestHost, since: float) -> list[float]:
        entries = map(json.loads, self.file.read_text().split("\n")[:-1])
        return [one["ended"] for one in entries
                if one["url"] == host.address and one["error"] is None and one["began"] > since]

    def wait_for_answer(self, host: GuestHost, since: float) -> float:
        """Returns the seconds until the first later order through the host was acknowledged."""
        wait_until(f"{host.name} acknowledges an order", lambda: self._answers(host, since), TIMEOUT, 1)
        return self._answers(host, since)[0] - since

    def longest_pause(self, host: GuestHost, since: float) -> float:
        self.wait_for_answer(host, time.time())
        return max(b - a for a, b in itertools.pairwise([since, *self._answers(host, since)]))

    def verify(self) -> str:
        acknowledged = self._ledger.acknowledged()  # before the query, because the client continues
        stored = {Order(key, item, int(count)) for key, item, count in self.query("TABLE orders")}
        lost = [order for order in acknowledged if order not in stored]
        require(not lost, f"{len(lost)} acknowledged orders are lost or changed: {lost[:5]}")
        damage = self.query("SELECT bt_index_check('orders_pkey', true); SELECT * FROM verify_heapam('orders')")
        require(damage == [[""]], f"amcheck reports {damage}")
        return f"all {len(acknowledged)} acknowledged orders are stored"


def container_created(host: GuestHost) -> float:
    """Returns when the host's engine created the database's container, by the lab's clock."""
    created, now = host.sh("docker inspect --format '{{.Created}}' $(docker ps -ql --filter name=orders);"
                           "exec date +%s.%N").split()
    return datetime.datetime.fromisoformat(created).timestamp() + time.time() - float(now)


def failover_decided(hosts: Sequence[GuestHost]) -> float:
    """Returns when a scheduler leader among the hosts last chose a new primary, by the lab's clock."""
    times = []
    for host in hosts:
        *lines, now = host.sh("journalctl -b -u kvagent -n 100 -o cat; exec date +%s.%N").splitlines()
        times += [datetime.datetime.fromisoformat(json.loads(line)["ts"]).timestamp() + time.time() - float(now)
                  for line in lines if '"cause":"the primary is lost"' in line]
    require(times, "no agent has logged the fail-over")
    return max(times)


@contextlib.contextmanager
def ordering(cluster: Cluster) -> Iterator[Database]:
    """Deploys the database unless an earlier scenario has, and places orders while the block runs."""
    database = Database(cluster)
    if not database.mirror():
        # An emulated pull takes minutes, and would hide the time of a failover.
        in_parallel(lambda host: host.sh(f"docker pull {IMAGE}; sync", timeout=1200), cluster.hosts)
        database.up()
        wait_until("PostgreSQL starts", lambda: "accepting" in database.run("pg_isready", check=False), TIMEOUT, 5)
        database.query("CREATE EXTENSION amcheck; CREATE TABLE orders (id text PRIMARY KEY, item text, quantity int)")
        database.run("sync")  # The entrypoint does not sync its edits of PostgreSQL's configuration.
    cluster.user.start("orders", "python3", "-I", Path(__file__).with_name("sql_client.py"), database.file,
                       *(host.address for host in cluster.hosts))
    try:
        yield database
    finally:
        cluster.user.kill("orders")
