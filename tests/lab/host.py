"""Machines with a Docker engine, and hosts, which also run a member of the store and an agent."""

import contextlib
import json
import os
import signal
import uuid
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

from lab.commands import Word, require, wait_until
from lab.engines import Engine
from lab.machine import NETWORK, USER_ADDRESS, Machine, python_module
from lab.namespaces import Switch

REGISTRY = f"{USER_ADDRESS}:5050"  # registry.py starts it.
ENGINE_SOCKET = "/run/docker.sock"
PROXY_SOCKET = "/run/docker-29.sock"
MEMBER_DATA = "/var/lib/kvd"
MEMBER_METRICS = "http://127.0.0.1:2381"
AGENT_DATA = "/var/lib/kvagent"
CLUSTER_SECRET = "/etc/keelson/cluster.secret"
HOST_TOKEN = "/etc/keelson/host.token"
AGENT_JOINED = "the store knows that this host is there"  # a line of the agent's log


class DockerHost(Machine):
    """The engine has stock settings, except for the two that start_engine() explains."""

    def __init__(self, switch: Switch, directory: Path, number: int, engine: Engine,
                 shared: Sequence[Path] = ()) -> None:
        super().__init__(switch, directory, number, shared)
        self.engine = engine
        self._cgroup = f"keelson-lab-{uuid.uuid4().hex[:12]}"

    @property
    def socket(self) -> Path:
        """The path by which the real machine reaches the engine."""
        return self.path(ENGINE_SOCKET)

    def start_engine(self) -> None:
        """Starts the engine unless it runs, and waits until it responds."""
        if self.runs("dockerd"):
            return
        for program in self.engine.programs():
            self.install(program)
        self.write("/etc/docker/daemon.json", json.dumps({
            # Registries in the lab have no certificate. BuildKit ignores a range and needs the URL.
            "insecure-registries": [f"{NETWORK}.0/24", f"http://{REGISTRY}"],
            "cgroup-parent": f"/{self._cgroup}",  # All machines share one tree of cgroups.
            **self.engine.settings()}))
        self.start("dockerd", "dockerd")
        wait_until(f"the engine of {self.name} responds",
                   lambda: self.engine_answers() or not self.runs("dockerd"), 120)
        require(self.runs("dockerd"), f"the engine of {self.name} exited:\n{self.log_tail('dockerd')}")
        if self.engine.plays_29 and not self.runs("engine-proxy"):
            self.start("engine-proxy", *python_module("engine_proxy"), PROXY_SOCKET, ENGINE_SOCKET)
            wait_until("the stand-in for Docker 29 listens", self.path(PROXY_SOCKET).exists, 60)

    def engine_answers(self) -> bool:
        return self.socket.exists() and self.run("docker", "version", check=False).returncode == 0

    def docker(self, *words: Word, check: bool = True, stdin: str | None = None,
               timeout: float = 60) -> str:
        """Runs Docker's command line on the machine, and returns its output."""
        return self.run("docker", *words, check=check, stdin=stdin, timeout=timeout).stdout

    def containers(self) -> list[dict[str, Any]]:
        """Returns what `docker inspect` reports for each container, running or not.

        If a rename overlaps a removal, Docker 20.10 lists the removed container until it restarts.
        `inspect` does not find such a container, so it is not returned.
        """
        listed = self.docker("ps", "--all", "--quiet").split()
        if not listed:
            return []
        return list(json.loads(self.docker("container", "inspect", *listed, check=False)))

    def power_off(self) -> None:
        root = Path("/sys/fs/cgroup")
        with ThreadPoolExecutor(1) as pool:
            ending = pool.submit(super().power_off)
            while wait([ending], timeout=1).not_done:  # With cgroup v1, a paused container outlasts SIGKILL.
                for group, _, _ in os.walk(root / "freezer" / self._cgroup):
                    with contextlib.suppress(OSError):
                        Path(group, "freezer.state").write_text("THAWED")
            ending.result()
        for tree in (root / self._cgroup, *root.glob(f"*/{self._cgroup}")):
            for group, _, _ in os.walk(tree, topdown=False):
                os.rmdir(group)


class Host(DockerHost):
    """Each start of the member or the agent installs the program from `programs`."""

    def __init__(self, switch: Switch, directory: Path, number: int, engine: Engine,
                 programs: Path, shared: Sequence[Path] = ()) -> None:
        super().__init__(switch, directory, number, engine, shared)
        self.programs = programs
        self.agent_flags: list[str] = []  # in addition to the usual ones
        self.members: Sequence[Host] = [self]  # the initial members of the store
        self.agent_socket = PROXY_SOCKET if engine.plays_29 else ENGINE_SOCKET

    @property
    def client_url(self) -> str:
        return f"https://{self.address}:2379"

    @property
    def peer_url(self) -> str:
        return f"https://{self.address}:2380"

    def start_member(self, *flags: str) -> None:
        self.start("kvd", self.install(self.programs / "kvd"), *flags, "--name", self.name,
                   "--data-dir", MEMBER_DATA, "--cluster-secret-file", CLUSTER_SECRET,
                   "--listen-metrics-urls", MEMBER_METRICS, "--client-cert-auth", "--initial-cluster",
                   ",".join(f"{host.name}={host.peer_url}" for host in self.members),
                   "--listen-client-urls", self.client_url, "--advertise-client-urls", self.client_url,
                   "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url)

    def start_agent(self, *flags: Word, **environment: str) -> None:
        """`flags` replace the usual ones."""
        flags = flags or ("--join", ",".join(host.client_url for host in self.members),
                          "--token-file", HOST_TOKEN, "--address", self.address,
                          "--engine", self.agent_socket, *self.agent_flags)
        self.start("kvagent", self.install(self.programs / "kvagent"), *flags, **environment)

    def wait_for_member(self) -> None:
        """Waits until the member reports that it is healthy, which needs a majority."""
        wait_until(f"the member on {self.name} is healthy", lambda: self.run(
            "curl", "--silent", "--fail", "--max-time", "5", f"{MEMBER_METRICS}/health",
            check=False).returncode == 0, 60)

    def wait_for_agent(self) -> float:
        return wait_until(f"the agent on {self.name} has joined",
                          lambda: AGENT_JOINED in self.news("kvagent"), 60)

    def restart_member(self) -> None:
        self.kill("kvd", signal.SIGTERM)
        self.start_member()
        self.wait_for_member()

    def restart_agent(self, how: signal.Signals = signal.SIGTERM) -> None:
        self.kill("kvagent", how)
        self.start_agent()
        self.wait_for_agent()

    def power_on(self) -> None:
        """Does not wait for the member or the agent, because other hosts may still be off."""
        self.boot()
        self.start_daemons()

    def start_daemons(self) -> None:
        self.start_member()
        self.start_engine()
        self.start_agent()
