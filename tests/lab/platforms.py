"""Two ways to run a compose project: on Keelson, and under Docker Compose on one engine.

A scenario that is written against Platform runs on both. Where a user would expect Compose's
behaviour, the run under Compose is the oracle: if only Keelson fails, Keelson has a fault.

    @on_both_platforms("restart", "data survives a restart")  # "restart" and "restart-compose"
    def restart(platform: Platform) -> str: ...
"""

import abc
import contextlib
import json
import tempfile
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.check import KnownFault, scenario
from lab.cluster import Lab
from lab.commands import Done
from lab.debian import unpacked
from lab.engines import DEBIAN_12
from lab.host import DockerHost
from lab.namespaces import Switch
from lab.registry import start_registry

COMMAND_TIMEOUT = 600  # The first `up` pulls and builds images, possibly on a busy machine.


@dataclass(frozen=True, order=True)
class Container:
    """A container as its engine reports it. A restart changes `started`, a replacement `id`."""

    project: str
    service: str
    host: str
    id: str
    started: str
    running: bool


class Platform(abc.ABC):
    rolls_back: bool  # whether a failed `up` restores the previous release

    def __init__(self, user: DockerHost, hosts: Sequence[DockerHost], directory: Path) -> None:
        self.user = user  # runs the registry and the clients
        self.hosts = hosts
        self.directory = directory  # Projects belong below it.

    @abc.abstractmethod
    def run(self, project: Path, *words: str, check: bool = True) -> Done:
        """Runs a verb that both command lines have, such as logs, exec or down, in `project`."""

    @abc.abstractmethod
    def up(self, project: Path, check: bool = True) -> Done:
        """Deploys the project, and waits until it is ready or has failed."""

    @abc.abstractmethod
    def power_cycle(self) -> None:
        """Cuts the power of all hosts and starts them again. Does not wait for containers."""

    def urls(self, port: int) -> list[str]:
        return [f"http://{host.address}:{port}" for host in self.hosts]

    def containers(self) -> set[Container]:
        found = set()
        for host in self.hosts:
            ids = host.docker("ps", "--all", "--quiet").split()
            # `inspect` leaves out a container that was removed meanwhile, and exits with 1.
            for one in json.loads(host.docker("inspect", *ids, check=False)) if ids else []:
                labels, state = one["Config"]["Labels"], one["State"]
                found.add(Container(labels["com.docker.compose.project"],
                                    labels["com.docker.compose.service"], host.name, one["Id"][:12],
                                    state["StartedAt"], state["Running"]))
        return found


class Keelson(Platform):
    rolls_back = True

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab.user, lab.hosts, lab.directory)
        self.lab = lab

    def run(self, project: Path, *words: str, check: bool = True) -> Done:
        return self.user.run("env", f"--chdir={project}", "kvctl", *words, check=check,
                             timeout=COMMAND_TIMEOUT)

    def up(self, project: Path, check: bool = True) -> Done:
        return self.run(project, "up", check=check)

    def power_cycle(self) -> None:
        self.lab.power_off()
        self.lab.power_on()


class Compose(Platform):
    """The user works on the only host, as users of Compose do."""

    rolls_back = False

    def run(self, project: Path, *words: str, check: bool = True) -> Done:
        # Without BuildKit, Compose needs no buildx plugin.
        return self.hosts[0].run("env", f"--chdir={project}", "DOCKER_BUILDKIT=0", compose_program(),
                                 *words, check=check, timeout=COMMAND_TIMEOUT)

    def up(self, project: Path, check: bool = True) -> Done:
        return self.run(project, "up", "--wait", check=check)

    def power_cycle(self) -> None:
        self.hosts[0].power_off()
        self.hosts[0].power_on()
        self.hosts[0].start_engine()


def compose_program() -> Path:
    """Returns Compose 2 from Debian 13. Debian 12 has only the discontinued Compose 1."""
    root = unpacked("compose", "trixie", ["docker-compose"])
    return root / "usr" / "libexec" / "docker" / "cli-plugins" / "docker-compose"


@contextlib.contextmanager
def keelson(programs: Path) -> Iterator[Keelson]:
    """Starts a lab with the registry, and with an engine on the user's machine for `build:`."""
    with Lab(programs) as lab:
        start_registry(lab.user)
        lab.user.start_engine()
        yield Keelson(lab)


@contextlib.contextmanager
def compose() -> Iterator[Compose]:
    """Starts one host with an engine, and the user's machine with the registry."""
    with contextlib.ExitStack() as cleanup:
        root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="keelson-lab-")))
        directory = root / "work"
        directory.mkdir()
        switch = Switch()
        cleanup.callback(switch.close)
        user, host = (DockerHost(switch, root / name, number, DEBIAN_12, [directory])
                      for name, number in (("me", 1), ("h1", 11)))
        for machine in (user, host):
            cleanup.callback(machine.power_off)
            machine.power_on()
        start_registry(user)
        host.start_engine()
        yield Compose(user, [host], directory)


Story = Callable[[Platform], str]


def on_both_platforms(name: str, what: str,
                      known_fault: KnownFault | None = None) -> Callable[[Story], Story]:
    """Declares the scenarios NAME, on Keelson, and NAME-compose, under Docker Compose.

    A known fault is one of Keelson: the run under Compose must pass.
    """
    def add(story: Story) -> Story:
        @scenario(name, what, known_fault)
        def on_keelson(programs: Path) -> str:
            with keelson(programs) as platform:
                return story(platform)

        @scenario(f"{name}-compose", f"under Docker Compose, {what}")
        def under_compose(_: Path) -> str:
            with compose() as platform:
                return story(platform)

        return story
    return add
