"""The released version sets up a cluster, and today's programs take it over under load."""

import contextlib
import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.check import scenario
from lab.commands import REPOSITORY, require, say, wait_until
from lab.demo import make_images
from lab.host import REGISTRY, Host
from lab.machine import INSTALLED
from lab.platforms import Container, Keelson, keelson
from lab.released import PREVIOUS, RELEASED, released_programs
from lab.shop import Shop

KEPT_PROJECTS = REPOSITORY / "tests" / "released" / RELEASED / "projects"
BYSTANDERS = ("keys", "subnet", "stopped")  # Together they use most compose keys.
# The released version has no record of this data. The image declares `VOLUME /data`.
UNRECORDED = f"""\
services:
  cache:
    image: {REGISTRY}/library/redis:7
    init: true
    command: sleep 100000
    volumes: ["/anonymous", "/srv/older:/path"]
"""
FILES = ("/data/row", "/anonymous/row", "/path/row")


@scenario("upgrade", f"an upgrade from {RELEASED} under load replaces no container and loses no order")
def upgrade(programs: Path) -> str:
    released = released_programs()
    with keelson(released) as platform:
        story = Upgrade(platform, released, programs)
        story.set_up()
        with story.shop.ledger.ordering():
            story.shop.ledger.wait_for_orders()
            story.install(programs)
            story.deploy_unchanged()
            story.change_and_roll_back()
            story.use_released_kvctl()
        story.use_older_data()
        story.shop.ledger.require_no_errors()
        orders = story.shop.verify_ledger()
        return f"{len(platform.containers())} containers, {orders} orders, none failed"


@scenario("upgrade-back", f"an upgrade from {PREVIOUS} is taken back, repeated and finalized under load")
def upgrade_back(programs: Path) -> str:
    previous = released_programs(PREVIOUS)
    with keelson(previous) as platform:
        story = Upgrade(platform, previous, programs)
        story.set_up()
        with story.shop.ledger.ordering():
            story.shop.ledger.wait_for_orders()
            for version in (programs, previous, programs):
                story.install(version)
            story.deploy_unchanged()
            with story.replacing("finalizing the upgrade"):
                require("is finalized" in story.lab.kvctl("upgrade", "--finalize").stdout, "no version was held")
        return f"{len(platform.containers())} containers, {story.shop.verify_ledger()} orders, none failed"


class Upgrade:
    def __init__(self, platform: Keelson, released: Path, today: Path) -> None:
        self.platform = platform
        self.lab = platform.lab
        self.released = released
        self.today = today
        self.shop = Shop(platform)
        self.bystanders = [platform.directory / name for name in BYSTANDERS]
        self.older = platform.directory / "older"
        self.containers: set[Container] = set()  # as the last step left them
        self.ports: set[str] = set()  # as the released version opened them

    @contextlib.contextmanager
    def replacing(self, step: str, *services: str) -> Iterator[None]:
        """Requires that the block replaces these services of the shop, and touches nothing else."""
        say(step)
        yield
        self.shop.ledger.wait_for_orders()
        self.shop.ledger.require_no_errors()
        wait_until(f"{step}: replaced containers are removed",
                   lambda: len(self.platform.containers()) <= len(self.containers), 60)
        before, self.containers = self.containers, self.platform.containers()
        changed = sorted(before ^ self.containers)
        require({(one.project, one.service) for one in changed} == {("shop", name) for name in services},
                f"{step}: expected to replace {list(services)}, but these differ: {changed}")
        ports = self.listening_ports()
        require(ports == self.ports,
                f"{step}: opened {sorted(ports - self.ports)}, closed {sorted(self.ports - ports)}")

    def listening_ports(self) -> set[str]:
        return {f"{host.name} {fields[0]} {fields[4]}" for host in self.lab.hosts
                for fields in map(str.split, host.run("ss", "-Hlntu").stdout.splitlines())}

    def use_kvctl(self, programs: Path) -> None:
        self.lab.user.install(programs / "kvctl")

    def releases(self, project: Path) -> list[int]:
        status = json.loads(self.platform.run(project, "rollout", "status", "-o", "json").stdout)
        return sorted(one["release"] for one in status["releases"])

    def require_carrier(self, carrier: str) -> None:
        found = self.shop.run("exec", "-T", "worker", "sh", "-c", "echo $CARRIER").stdout.strip()
        require(found == carrier, f"the worker has the carrier {found!r}, not {carrier!r}")

    def set_up(self) -> None:
        say("deploying two releases of the shop, and other applications, with the released version")
        for carrier in ("pigeon", "post"):
            self.shop.configure(CARRIER=carrier)
            self.shop.up()
        make_images(self.lab)
        self.lab["h1"].path("/srv/uploads").mkdir()
        for project in self.bystanders:
            shutil.copytree(KEPT_PROJECTS / project.name, project)
            self.platform.up(project)
        self.lab.on_all_hosts(lambda host: host.sh("mkdir /srv/older"))
        self.older.mkdir()
        (self.older / "compose.yaml").write_text(UNRECORDED)
        self.platform.up(self.older)
        self.platform.run(self.older, "exec", "-T", "cache", "touch", *FILES)
        self.lab.kvctl("restart", "-p", "stopped", "busy")
        self.lab.kvctl("stop", "-p", "stopped", "idle")
        # `up` and `restart` return when the new container is ready, before the old one is removed.
        wait_until("the replaced containers of worker and busy are removed", lambda: sum(
            one.service in ("worker", "busy") for one in self.platform.containers()) == 2, 60)
        self.containers, self.ports = self.platform.containers(), self.listening_ports()

    def install(self, programs: Path) -> None:
        for host in self.lab.hosts:
            with self.replacing(f"installing {programs} on {host.name}"):
                host.programs = programs
                host.restart_member()
                host.restart_agent()
                wait_until(f"the former network process of {host.name} has handed over",
                           lambda: not runs_replaced_program(host), 60)
                self.lab.wait_until_ready()
                self.lab.kvctl("rollout", "status", "--wait", "-p", "shop")

    def deploy_unchanged(self) -> None:
        self.use_kvctl(self.today)
        for project in (self.shop.directory, *self.bystanders[:2]):  # `up` would start `idle`.
            with self.replacing(f"running an unchanged `up` of {project.name}"):
                before = self.releases(project)
                self.platform.up(project)
                require(self.releases(project) == before, f"`up` of {project.name} made a release")

    def change_and_roll_back(self) -> None:
        with self.replacing("changing the worker", "worker"):
            self.shop.configure(CARRIER="courier")
            self.shop.up()
            self.require_carrier("courier")
        for flags, carrier in (((), "post"), (("--to", "1"), "pigeon")):
            with self.replacing(f"rolling back to the release of {RELEASED} with {carrier}", "worker"):
                self.shop.run("rollout", "undo", *flags)
                self.require_carrier(carrier)

    def use_released_kvctl(self) -> None:
        self.use_kvctl(self.released)
        with self.replacing(f"changing the worker with the kvctl of {RELEASED}", "worker"):
            self.shop.configure(CARRIER="van")
            self.shop.up()
            self.require_carrier("van")
            require("accepted order" in self.shop.run("logs", "web").stdout, "`logs` shows no order")
            self.compare_output()
        self.use_kvctl(self.today)
        with self.replacing("running today's `up` on the release that the older kvctl stored"):
            self.shop.up()

    def use_older_data(self) -> None:
        say(f"restarting a service whose data {RELEASED} did not record, and removing its volumes")
        self.platform.run(self.older, "restart")
        self.platform.run(self.older, "exec", "-T", "cache", "ls", *FILES)
        self.use_kvctl(self.released)
        self.platform.run(self.bystanders[0], "down", "--volumes")
        self.platform.up(self.bystanders[0])

    def compare_output(self) -> None:
        """Covers `plan`, which needs live hosts, and the records that today's agents write."""
        file = ("--file", str(self.shop.directory / "compose.yaml"))
        for words in (("ls",), ("node", "ls"), ("volume", "ls"), ("ps", *file), ("plan", *file),
                      ("why", "web", *file), ("rollout", "status", *file)):
            before, new, after = (
                fields_of(json.loads(self.lab.kvctl(*words, "-o", "json", programs=one).stdout))
                for one in (self.released, self.today, self.released))
            old = before & after  # A replaced container, with its exit code, may go in between.
            require(old and old <= new, f"`kvctl {words[0]} -o json` lacks {sorted(old - new)}")


def runs_replaced_program(host: Host) -> bool:
    return f"{INSTALLED}/kvagent (deleted)" in host.sh("readlink /proc/[0-9]*/exe", check=False).stdout


def fields_of(value: Any, path: str = "") -> set[str]:
    """Returns the path and the type of every field of a JSON value."""
    if isinstance(value, dict):
        return {field for name, item in value.items() for field in fields_of(item, f"{path}.{name}")}
    if isinstance(value, list):
        return {field for item in value for field in fields_of(item, f"{path}[]")}
    return {f"{path}: {'float' if type(value) is int else type(value).__name__}"}
