"""A cluster of three guests with systemd, Docker and the agent.

Whatever needs no guest's kernel runs at full speed on machines of tests/lab, on the same switch:
kvctl, the registry, and one member of the store for each guest.
"""

import contextlib
import json
import os
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab.commands import REPOSITORY, Done, Failure, Word, require, say, wait_until
from lab.engines import DEBIAN_12
from lab.host import CLUSTER_SECRET, HOST_TOKEN, MEMBER_DATA, REGISTRY, Host
from lab.machine import USER_ADDRESS, Machine
from lab.registry import start_registry
from machines.guest import Guest, System, in_parallel
from machines.sites import Site, open_site


@dataclass(frozen=True)
class Product:
    programs: Path
    packages: Path | None  # If it is set, the guests install the agent's package.

    def files(self) -> list[Path]:
        if self.packages is None:
            return [self.programs / "kvagent", REPOSITORY / "deploy/package/kvagent.service"]
        found = list(self.packages.glob("keelson-agent_*.deb"))
        require(len(found) == 1, f"{self.packages} must hold one keelson-agent_*.deb; run ./dev package")
        return found

    def installation(self) -> str:
        if self.packages is not None:
            return "dpkg --install /mnt/keelson-agent_*.deb"
        return ("ln -s /mnt/kvagent /usr/bin; cp /mnt/kvagent.service /lib/systemd/system;"
                "systemctl enable --now kvagent")


class GuestHost(Guest):
    """A guest and its member lose their power and their network together."""

    def __init__(self, site: Site, number: int, programs: Path) -> None:
        self.member = Host(site.switch, site.directory / f"m{number}", 20 + number, DEBIAN_12, programs)
        super().__init__(site, f"h{number}", 10 + number, System.FULL)

    def power_on(self) -> None:
        super().power_on()
        if not self.member.is_on:
            self.member.boot()
            self.member.start_member()

    def power_off(self) -> None:
        super().power_off()
        self.member.power_off()

    def set_reachable(self, reachable: bool) -> None:
        super().set_reachable(reachable)
        self._site.switch.set_reachable(self.member.name, reachable)


def _favor_agent(host: GuestHost) -> None:
    """An idle agent needs a quarter of an emulated CPU, and DRBD's and WireGuard's kernel threads would leave it less."""
    host.run("systemctl", "set-property", "system.slice", "CPUWeight=1000")
    host.write("/etc/systemd/system/kvagent.service.d/lab.conf", "[Service]\nCPUWeight=1000\n")


class Cluster:
    """`directory` has the same path on the real machine and on the user's."""

    def __init__(self, site: Site, product: Product) -> None:
        self.switch = site.switch
        self.directory = site.directory / "work"
        self.directory.mkdir()
        self.hosts = [GuestHost(site, number, product.programs) for number in (1, 2, 3)]
        self.user = Machine(site.switch, site.directory / "me", 1, [self.directory])
        site.cleanup.callback(self.user.power_off)
        self._product = product
        self._endpoints = ",".join(host.member.client_url for host in self.hosts)
        self.user.environment |= {"KVCTL_ENDPOINTS": self._endpoints}

    def __getitem__(self, name: str) -> GuestHost:
        return next(host for host in self.hosts if host.name == name)

    def start(self) -> None:
        self.user.power_on()
        # The hosts' name server is a closed port here. Without the limit, every query fails at once.
        self.user.sh("echo 0 > /proc/sys/net/ipv4/icmp_ratemask")
        self.user.install(self._product.programs / "kvctl")
        start_registry(self.user)
        self._start_store()
        in_parallel(self._set_up, self.hosts)
        self.wait_until_ready()

    def _start_store(self) -> None:
        members = [host.member for host in self.hosts]
        secret = os.urandom(32).hex() + "\n"
        for member in members:
            member.members = members
            member.boot()
            member.write(CLUSTER_SECRET, secret, 0o600)
            member.start_member()
        token = members[0].path(f"{MEMBER_DATA}/admin.token")
        wait_until("the first member writes its token", token.exists, 60)
        in_parallel(Host.wait_for_member, members)
        self.user.write("/root/admin.token", token.read_text(), 0o600)
        self.kvctl("login", "--token-file", "/root/admin.token", "--name", "me")

    def _set_up(self, host: GuestHost) -> None:
        host.power_on()
        host.write("/etc/resolv.conf", f"nameserver {USER_ADDRESS}\n")
        host.write("/etc/hosts", f"127.0.0.1 localhost {host.name}\n")
        host.write("/etc/docker/daemon.json", json.dumps({"insecure-registries": [REGISTRY]}))
        host.write(HOST_TOKEN, self.kvctl("token", "create", "--role", "manager").stdout, 0o600)
        host.write("/etc/keelson/kvagent.conf", f'KVAGENT_FLAGS="--join {self._endpoints} '
                   f'--token-file {HOST_TOKEN} --address {host.address}"\n')
        _favor_agent(host)
        host.sh(f"systemctl start docker; systemctl reload docker; {self._product.installation()}; sync")

    def kvctl(self, *words: Word, check: bool = True, timeout: float = 900) -> Done:
        return self.user.run("kvctl", *words, check=check, timeout=timeout)

    def json(self, *words: Word) -> Any:
        return json.loads(self.kvctl(*words, "-o", "json").stdout)

    def up(self, name: str, compose: str, *flags: str) -> None:
        file = self.directory / name / "compose.yaml"
        file.parent.mkdir(exist_ok=True)
        file.write_text(compose)
        self.kvctl("up", "-f", file, *flags)

    def wait_until_ready(self) -> None:
        def all_are_ready() -> bool:
            done = self.kvctl("node", "ls", "-o", "json", check=False)
            nodes = json.loads(done.stdout)["nodes"] if done.returncode == 0 else []
            return [node["status"] for node in nodes] == ["ready"] * len(self.hosts)

        wait_until("all hosts are ready", all_are_ready, 600, 1)

    def last_words(self) -> str:
        parts = []
        for words in (("node", "ls"), ("volume", "ls"), ("ls",)):
            parts.append(self.kvctl(*words, check=False).stdout if self.user.is_on else "")
        for host in self.hosts:
            with contextlib.suppress(Failure):
                parts.append(f"--- {host.name}\n" + (host.sh(
                    "journalctl -u kvagent -n 40 -o cat; dmesg | tail -n 30; cat /proc/drbd",
                    check=False, timeout=30) if host.is_on else "is off"))
        return "\n".join(parts)


@contextlib.contextmanager
def open_cluster(product: Product, image: Path | None = None) -> Iterator[Cluster]:
    with open_site(product.files(), image) as site:
        cluster = Cluster(site, product)
        say("starting three guests")
        try:
            cluster.start()
            yield cluster
        except Failure:
            print(cluster.last_words())
            raise
