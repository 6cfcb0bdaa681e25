"""Machines as a provider hands them over: a system with systemd and sshd, and nothing of ours."""

import contextlib
import json
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from lab.commands import Done, Word, require, run, wait_until
from lab.engines import DEBIAN_12
from lab.host import REGISTRY, DockerHost
from lab.namespaces import Switch, child_of
from lab.nat import PRIVATE_ADDRESS, ROUTER_ADDRESS, router
from lab.platforms import Platform
from lab.systems import BOOKWORM, System


class RentedMachine(DockerHost):
    """Once it is on, commands and paths are those of its own Debian system."""

    system = BOOKWORM
    _systemd: int | None = None

    @property
    def _init(self) -> int:
        return self._systemd or super()._init

    def power_on(self) -> None:
        self.boot()
        self.start("systemd", "unshare", "--mount", "--pid", "--fork", "--mount-proc",
                   Path(__file__).with_name("system.sh"), self.system.image(), self._cgroup)
        wait_until(f"systemd starts on {self.name}", self._find_systemd, 60)
        wait_until(f"sshd runs on {self.name}",
                   lambda: self.run("systemctl", "is-active", "ssh", check=False).returncode == 0, 120)

    def _find_systemd(self) -> bool:
        require(self.runs("systemd"), f"{self.name} does not boot:\n{self.log_tail('systemd')}")
        pid = child_of(self._pids["systemd"])
        with contextlib.suppress(OSError):
            if Path(f"/proc/{pid}/comm").read_text() == "systemd\n":
                self._systemd = pid
        return self._systemd is not None

    def power_off(self) -> None:
        self._systemd = None
        super().power_off()

    @property
    def login(self) -> str:
        return f"root@{self.address}"

    def filter_packets(self, rules: str) -> None:
        """Adds rules of nftables, as a provider's firewall does. The machine need not have `nft`."""
        run("nsenter", "--target", str(self._init), "--net", "nft", "--file", "-", stdin=rules)

    def is_untouched(self) -> bool:
        return not any(self.path(path).exists() for path in ("/etc/keelson", "/usr/bin/docker"))


class Provider(Platform):
    """The user has kvctl, a key for SSH, and our packages in the current directory."""

    rolls_back = True

    def __init__(self, cleanup: contextlib.ExitStack, programs: Path) -> None:
        self._cleanup = cleanup
        self._root = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="keelson-lab-")))
        self._switch = Switch()
        cleanup.callback(self._switch.close)
        directory = self._root / "work"
        directory.mkdir()
        self.machines: list[RentedMachine] = []
        super().__init__(DockerHost(self._switch, self._root / "me", 1, DEBIAN_12, [directory]),
                         self.machines, directory)
        cleanup.callback(self.user.power_off)
        self.user.power_on()
        self.user.install(programs / "kvctl")
        self.user.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\n", 0o600)
        self.user.run("ssh-keygen", "-t", "ed25519", "-N", "", "-f", "/root/.ssh/id_ed25519")
        packages = [file for file in (programs.parent / "packages").glob("keelson-*")
                    if file.suffix in (".deb", ".rpm", ".gz")]
        require(packages, f"{programs.parent / 'packages'} has no packages: run ./dev package")
        for package in packages:
            shutil.copy(package, directory)

    def rent(self, system: System = BOOKWORM) -> RentedMachine:
        number = len(self.machines) + 1
        machine = RentedMachine(self._switch, self._root / f"h{number}", 10 + number, DEBIAN_12, [system.image()])
        machine.system = system
        self._add(machine)
        return machine

    def rent_behind_nat(self) -> RentedMachine:
        """Only the user reaches the machine, by a link of its own."""
        number = len(self.machines) + 1
        network = self._cleanup.enter_context(router(self._switch, self._root / f"router{number}", 30 + number))
        self.user.connect(network, "eth1", "192.168.1.2")
        machine = RentedMachine(network, self._root / f"h{number}", 10 + number, DEBIAN_12, [BOOKWORM.image()])
        machine.address = PRIVATE_ADDRESS
        self._add(machine)
        machine.run("ip", "route", "add", "default", "via", ROUTER_ADDRESS)
        return machine

    def _add(self, machine: RentedMachine) -> None:
        self._cleanup.callback(machine.power_off)
        self.machines.append(machine)
        self.install_system(machine)

    def install_system(self, machine: RentedMachine) -> None:
        """Erases the machine's disk, and starts a fresh system that accepts the user's key."""
        machine.power_off()
        machine.replace_disk()
        machine.power_on()
        machine.write("/root/.ssh/authorized_keys", self.user.path("/root/.ssh/id_ed25519.pub").read_text())
        machine.write("/etc/docker/daemon.json", json.dumps({"insecure-registries": [REGISTRY]}))
        machine.run("sh", "-ec", machine.system.first_boot, timeout=900)

    def run(self, project: Path, *words: str, check: bool = True) -> Done:
        return self.user.run("env", f"--chdir={project}", "kvctl", *words, check=check, timeout=1200)

    def up(self, project: Path, check: bool = True) -> Done:
        return self.run(project, "up", check=check)

    def power_cycle(self) -> None:
        for machine in self.machines:
            machine.power_off()
        for machine in self.machines:
            machine.power_on()

    def kvctl(self, *words: Word, check: bool = True) -> Done:
        return self.run(self.directory, *map(str, words), check=check)

    def json(self, *words: Word) -> Any:
        return json.loads(self.kvctl(*words, "-o", "json").stdout)

    def require_refusal(self, words: list[str], *reasons: str) -> None:
        done = self.kvctl(*words, check=False)
        missing = [reason for reason in reasons if reason not in done.stderr]
        require(done.returncode != 0 and not missing,
                f"`kvctl {' '.join(words)}` exits with {done.returncode} and lacks {missing}:\n{done.stderr}")

    def require_cluster(self, hosts: str, members: str) -> None:
        """Each argument has names, separated by spaces."""
        found = {one["name"]: one["status"] for one in self.json("node", "ls")["nodes"]}
        require(found == dict.fromkeys(hosts.split(), "ready"), f"the hosts are {found}, not {hosts}")
        listed = self.json("member", "list")["members"]
        require(sorted(one.get("name", "") for one in listed) == members.split()
                and not any(one.get("isLearner") for one in listed), f"the members are {listed}, not {members}")
        self.kvctl("endpoint", "health")


@contextlib.contextmanager
def provider(programs: Path, machines: int) -> Iterator[Provider]:
    with contextlib.ExitStack() as cleanup:
        site = Provider(cleanup, programs)
        for _ in range(machines):
            site.rent()
        yield site
