"""Five databases keep every acknowledged write through everything that handles their data."""

from collections.abc import Callable
from pathlib import Path

from lab import backup_targets
from lab.check import scenario
from lab.checks.volume_backups import fails, other_than, volume
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.images import PATH
from lab.project import Project
from lab.registry import REGISTRY, start_registry
from lab.scenarios.recovery import make_default, recover
from lab.server_images import databases_root

KINDS = ("postgres", "mariadb", "redis", "rabbitmq", "sqlite")
VOLUMES = [f"five_{kind}" for kind in KINDS]
CLIENTS = (Path(__file__).parent.parent / "database_clients.py").read_text()
# No service has a `hostname`. `gate` starts last, so a release that it fails has replaced all databases.
SERVICES = f"""\
  postgres:
    <<: &database {{image: "databases:1", restart: always, labels: {{release: "${{RELEASE}}"}}}}
    image: {REGISTRY}/library/postgres:15
    environment: {{POSTGRES_PASSWORD: lab}}
    ports: ["5432:5432"]
    volumes: ["postgres:/var/lib/postgresql/data"]
  mariadb:
    <<: *database
    command: [sh, -ec, "[ -d /data/test ] || mariadb-install-db --no-defaults --force $$0;
                        exec mariadbd --no-defaults --skip-grant-tables --skip-name-resolve --socket=/tmp/socket $$0",
              "--user=root --datadir=/data --innodb-log-file-size=8M"]
    ports: ["3306:3306"]
    volumes: ["mariadb:/data"]
  redis:
    <<: *database
    image: {REGISTRY}/library/redis:7
    command: redis-server --appendonly yes --appendfsync always --protected-mode no
    ports: ["6379:6379"]
    volumes: ["redis:/data"]
  rabbitmq:
    <<: *database
    command: /usr/lib/rabbitmq/bin/rabbitmq-server
    environment:
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -rabbit loopback_users []"
    ports: ["5672:5672"]
    # On a busy machine, it starts too slowly for the probe of its port, which is 0x1628.
    healthcheck: {{test: [CMD, grep, -q, ":1628 ", /proc/net/tcp, /proc/net/tcp6], interval: 5s, start_period: 10m}}
    volumes: ["rabbitmq:/var/lib/rabbitmq"]
  sqlite:
    <<: *database
    init: true
    command: python3 /clients.py serve
    ports: ["8000:8000"]
    volumes: ["sqlite:/data", "./clients.py:/clients.py:ro"]
  gate:
    image: databases:1
    init: true
    command: [sh, -c, "[ ${{RELEASE}} = good ] && exec sleep 100000"]
    depends_on: [{", ".join(KINDS)}]
volumes: {{{", ".join(f"{kind}: {{}}" for kind in KINDS)}}}
"""

Writes = dict[str, set[str]]


class Databases:
    """The writers run on the user's machine all the time. Their logs are the ledgers."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.project = Project(lab, "five", SERVICES, RELEASE="good")
        self.project.write("clients.py", CLIENTS)
        self.project.kvctl("up", timeout=600)
        self.resume({kind: set() for kind in KINDS})

    def client(self, verb: str, kind: str) -> list[str]:
        return ["chroot", str(databases_root()), "python3", "-c", CLIENTS, verb, kind, self.lab["h1"].address]

    def resume(self, earlier: Writes) -> None:
        """Begins the ledgers again with `earlier`, because a restore gives up the writes after its backup."""
        self.earlier = earlier
        for kind in KINDS:
            if self.lab.user.runs(kind):
                self.lab.user.kill(kind)
            self.lab.user.start(kind, *self.client("write", kind))

    def acknowledged(self) -> Writes:
        return {kind: self.earlier[kind] | set(self.lab.user.news(kind).split("\n")[:-1]) for kind in KINDS}

    def verify(self, step: str) -> int:
        before = self.acknowledged()
        for kind in KINDS:
            wait_until(f"{kind} accepts writes after {step}",
                       lambda: len(self.acknowledged()[kind]) >= len(before[kind]) + 10, 180)
        ledgers = self.acknowledged()
        lost = {kind: len(ledgers[kind] - set(self.lab.user.run(*self.client("read", kind)).stdout.split()))
                for kind in KINDS}
        require(not any(lost.values()), f"acknowledged writes are lost after {step}: {lost}")
        total = sum(len(ledger) for ledger in ledgers.values())
        say(f"after {step}, all {total} writes are there")
        return total

    def hosts(self) -> dict[str, str]:
        return {one["service"]: one["host"] for one in self.project.containers() if one["service"] in KINDS}


def failed_release(databases: Databases) -> None:
    databases.project.set(RELEASE="bad")
    fails(databases.project.kvctl("up", check=False, timeout=600), "gate")
    databases.project.set(RELEASE="good")


def restart(databases: Databases) -> None:
    databases.project.kvctl("restart", timeout=600)


def move(databases: Databases) -> None:
    for kind, host in databases.hosts().items():
        databases.lab.kvctl("volume", "move", f"five_{kind}", other_than(host), timeout=600)
        require(databases.hosts()[kind] != host, f"{kind} has not moved")


def drain(databases: Databases) -> None:
    for host in set(databases.hosts().values()):
        databases.lab.kvctl("node", "drain", host, "--wait", timeout=900)
        require(host not in databases.hosts().values(), f"{host} still has a database")
        databases.lab.kvctl("node", "uncordon", host)


def restore(databases: Databases) -> None:
    saved = databases.acknowledged()
    volume(databases.project, "backup")
    databases.verify("the backup")
    volume(databases.project, "restore", "--all", "--host", other_than(databases.hosts()["rabbitmq"]))
    databases.resume(saved)


def undelete(databases: Databases) -> None:
    databases.project.kvctl("down", "--volumes")
    require(not databases.lab.json("volume", "ls")["volumes"], "`down --volumes` has left volumes")
    databases.lab.kvctl("volume", "undelete", *VOLUMES, timeout=600)
    databases.project.kvctl("up", timeout=600)


def recovery(databases: Databases) -> None:
    saved = databases.acknowledged()
    databases.lab.kvctl("cluster", "backup", timeout=900)
    databases.lab.wipe()
    recover(databases.lab)
    databases.resume(saved)


def through(programs: Path, *steps: Callable[[Databases], None]) -> str:
    root = databases_root()
    with Lab(programs) as lab:
        start_registry(lab.user)
        lab.give_image("databases:1", root, f"ENV {PATH}")
        make_default(backup_targets.directory(lab))
        databases = Databases(lab)
        total = databases.verify("the start")
        for step in steps:
            step(databases)
            total = databases.verify(f"the {step.__name__.replace('_', ' ')}")
        return f"{total} writes"


@scenario("databases-move", "five databases lose no write in a failed release, a restart, a move and a drain")
def moving(programs: Path) -> str:
    return through(programs, failed_release, restart, move, drain)


@scenario("databases-return", "five databases return from a backup, from the trash and in a recovery of the cluster")
def returning(programs: Path) -> str:
    return through(programs, restore, undelete, recovery)
