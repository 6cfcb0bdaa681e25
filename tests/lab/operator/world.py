"""The cluster with all its features switched on, and what can be seen of it from outside."""

import contextlib
import json
import re
import shutil
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from lab import backup_targets
from lab.commands import Done, Failure, require, say, wait_until
from lab.machine import USER_ADDRESS, python_module
from lab.operator import clients
from lab.operator.applications import Application
from lab.operator.disturbance import Disturbance
from lab.operator.ledgers import Ledgers, Span
from lab.operator.machines import MachineWithDisk, Site
from lab.registry import start_registry
from lab.web import TRUSTED, Pebble

RECEIVER_PORT = 8000
RECEIVER = f"http://{USER_ADDRESS}:{RECEIVER_PORT}/record"
CERTIFICATE_SECONDS = 480  # of the cluster's CA and of the public one
MEMBER_SETTINGS = f"""\
auto-compaction-retention: 3m
certificate-ttl: {CERTIFICATE_SECONDS}s
auth-token-ttl: 20
bcrypt-cost: 4
enable-v2: true
listen-zookeeper-urls: tcp://0.0.0.0:2181
"""
OPERATORS = ("default", "ann")  # their profiles


class World:
    def __init__(self, site: Site, programs: Path) -> None:
        self.site = site
        self.programs = programs
        self.packages = site.directory  # of the version that runs
        self.user = site.user
        self.hosts = [site.rent() for _ in range(3)]
        self.applications = [Application(site.directory, name) for name in clients.APPLICATIONS]
        self.disturbance = Disturbance()
        self.planned: dict[str, list[Span]] = {name: [] for name in clients.CLIENTS}  # outages on request
        self.blackouts: list[Span] = []  # No host is on, so none can send an alert.
        self._start_surroundings()
        self._form_cluster()
        self._add_users()
        self._deploy()
        self.ledgers = Ledgers(self.user, [host.address for host in self.hosts])
        self.ledgers.await_writes(60)  # A drill checks that the backup has a ledger.
        self.site.kvctl("cluster", "backup")
        self.sync_disks()

    def _start_surroundings(self) -> None:
        start_registry(self.user)
        self.user.start_engine()
        self.ca = Pebble(self.user, CERTIFICATE_SECONDS)
        for application in self.applications:
            self.point(application.domain)
        self.user.start("receiver", *python_module("echo_server"), PORT=str(RECEIVER_PORT))

    def _form_cluster(self) -> None:
        say("kvctl init")
        self.site.kvctl("init", *(host.login for host in self.hosts))
        for host in self.hosts:
            self.shorten_lifetimes(host)
        self.site.kvctl("ca", "rotate", "--distrust-former")  # Everybody gets a short certificate.
        self.await_hosts()
        self.site.kvctl("ingress", "set", *self.ca.FLAGS)
        self.user.run("kvctl", "webhook", "add", "ops", stdin=RECEIVER)
        self.sftp = backup_targets.start_sftp(self.user)
        self.site.kvctl("backup-target", "add", "nas", *self.sftp)
        self.site.kvctl("backup-target", "default", "nas")

    def shorten_lifetimes(self, host: MachineWithDisk) -> None:
        file = host.path("/etc/keelson/kvd.yaml")
        keys = tuple(line.partition(":")[0] + ":" for line in MEMBER_SETTINGS.splitlines())
        kept = [line for line in file.read_text().splitlines(True) if not line.startswith(keys)]
        file.write_text("".join(kept) + MEMBER_SETTINGS)
        host.run("sh", "-ec", "sync -f /etc; systemctl restart kvd", timeout=180)

    def _add_users(self) -> None:
        for line in ("role add ledgers", "role grant-permission ledgers readwrite /ledger/ --prefix",
                     f"user add {clients.USER} --interactive=false", f"user grant-role {clients.USER} ledgers"):
            self.user.run("kvctl", *line.split(), stdin=clients.PASSWORD)
        self._log_in(f"user:{clients.USER}", "--directory", clients.IDENTITY)
        self._log_in("admin", "--context", "ann", "--name", "ann")
        # The manual advises a timer for programs that read their certificate from files.
        self.user.start("renewals", "sh", "-c", f"while sleep {CERTIFICATE_SECONDS // 8}; do kvctl --endpoints "
                        f"{self.endpoints} --identity {clients.IDENTITY} identity renew; done")

    def _log_in(self, role: str, *flags: str) -> None:
        token = self.ask("token", "create", "--role", role, "--ttl", "1m").stdout
        self.user.run("kvctl", "login", "--endpoints", self.endpoints, "--token-file", "-", *flags, stdin=token)

    def _deploy(self) -> None:
        for application in self.applications:
            say(f"kvctl up, in {application.name}")
            self.site.up(application.directory)

    def sync_disks(self) -> None:
        """The lab's dpkg syncs nothing."""
        for host in self.machines_that_are_on():
            host.run("sync", "-f", "/var/lib/docker", timeout=300)

    @property
    def endpoints(self) -> str:
        return ",".join(f"{host.address}:2379" for host in self.hosts)

    def point(self, domain: str) -> None:
        self.ca.point(domain, *(host.address for host in self.hosts))

    def machines_that_are_on(self) -> list[Any]:
        return [machine for machine in self.site.machines if machine.is_on]

    def usable_hosts(self) -> list[MachineWithDisk]:
        return [host for host in self.hosts if host.name not in self.disturbance.affected]

    def kvctl(self, *words: str, directory: Path | None = None, stdin: str = "",
              interrupt_after: float | None = None) -> Done:
        """A command that hangs is killed. Ctrl-C reaches the whole process group, as in a terminal."""
        limit = ["--signal=INT", "--kill-after=60", str(interrupt_after)] if interrupt_after else ["--signal=KILL", "900"]
        return self.user.run("env", f"--chdir={directory or self.site.directory}", "timeout", "--preserve-status", *limit,
                             "kvctl", *words, stdin=stdin, check=False, timeout=1000)

    def ask(self, *words: str) -> Done:
        """Repeats a command that changes nothing, or can be repeated, until it succeeds."""
        results: list[Done] = []

        def succeeds() -> bool:
            results.append(self.site.kvctl(*words, check=False))
            return results[-1].returncode == 0

        try:
            wait_until(f"`kvctl {' '.join(words)}` succeeds", succeeds, 400, 2)
        except Failure as late:
            raise Failure(f"{late}\n{results[-1].stderr}") from None
        return results[-1]

    def json(self, *words: str) -> Any:
        return json.loads(self.ask(*words, "-o", "json").stdout)

    def await_hosts(self) -> None:
        wait_until("all hosts are ready", lambda: all(
            one["status"] == "ready" for one in self.json("node", "ls")["nodes"]), 180, 2)

    def request(self, host: MachineWithDisk, domain: str, path: str, *flags: str) -> list[Any]:
        """Returns the responses, of which a path such as /about?[1-9] has several."""
        done = self.user.run("curl", "--silent", "--show-error", "--fail-with-body", "--max-time", "10",
                             "--cacert", TRUSTED, "--connect-to", f"::{host.address}:", *flags,
                             f"https://{domain}{path}", check=False, timeout=200)
        require(done.returncode == 0 and not done.stderr, f"{domain}{path} on {host.name}: {done.stderr}{done.stdout}")
        return [json.loads(line) for line in done.stdout.splitlines()]

    def containers(self, application: Application, service: str, state: str = "running") -> dict[str, str]:
        """Returns the host of each container, by its id, as the engines report it."""
        filters = (f"label=com.docker.compose.project={application.name}",
                   f"label=com.docker.compose.service={service}", "label=com.docker.compose.oneoff=False",
                   f"status={state}")
        return {container: host.name for host in self.machines_that_are_on()
                if host.name not in self.disturbance.affected and host.path("/usr/bin/docker").exists()
                for container in host.docker("ps", "--quiet", *(f"--filter={one}" for one in filters)).split()}

    def alerts(self) -> list[dict[str, Any]]:
        """Returns the messages that the webhook has received. Its threads may print two on one line."""
        text = self.user.news("receiver")
        bodies = [json.JSONDecoder().raw_decode(text, start.start())[0] for start in re.finditer(r'\{"id"', text)]
        return [body | {"seconds": datetime.fromisoformat(body["time"]).timestamp()} for body in bodies]

    def save_logs(self, directory: Path) -> Path:
        directory.mkdir(parents=True, exist_ok=True)
        for name in ("clients", "receiver"):
            shutil.copy(self.user.directory / f"{name}.log", directory)
        for host in self.machines_that_are_on():
            (directory / f"{host.name}.log").write_text(host.run("journalctl", check=False).stdout)
        return directory

    @contextlib.contextmanager
    def planned_outage(self, *subjects: Application | str) -> Iterator[None]:
        """A subject is an application, or the name of a protocol's client."""
        begin = time.time_ns()
        try:
            yield
        finally:
            for one in subjects:
                self.planned[one if isinstance(one, str) else one.name].append(Span(begin, time.time_ns()))


def eventually(check: Callable[[], object], seconds: float) -> None:
    """Repeats a check until it raises no Failure."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            check()
            return
        except Failure:
            if time.monotonic() > deadline:
                raise
            time.sleep(2)
