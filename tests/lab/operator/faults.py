"""Faults of machines and of their surroundings. Each begins, yields its description, and ends."""

import random
import signal
import threading
from collections.abc import Callable, Iterator

from lab.operator.world import World

Fault = Callable[[World, random.Random], Iterator[str]]
FILLER = "/var/tmp/filler"


def power_loss(world: World, chance: random.Random) -> Iterator[str]:
    hosts = chance.sample(world.hosts, chance.choice([1, 1, 1, 2, 3]))
    world.disturbance.affected = {host.name for host in hosts}
    for host in hosts:
        host.lose_power()
    yield f"the power is off on {', '.join(sorted(world.disturbance.affected))}"
    for host in hosts:
        host.power_on()


def reboot(world: World, chance: random.Random) -> Iterator[str]:
    host = chance.choice(world.hosts)
    world.disturbance.affected = {host.name}
    host.shut_down()
    yield f"{host.name} is shut down"
    host.power_on()


def partition(world: World, chance: random.Random) -> Iterator[str]:
    """The user's machine still reaches all hosts."""
    host, *others = chance.sample(world.hosts, chance.choice([2, 3, 3]))
    world.disturbance.affected = {host.name, *(one.name for one in others if len(others) == 1)}
    addresses = ", ".join(one.address for one in others)
    host.filter_packets(f"""table inet partition {{
        chain in {{ type filter hook prerouting priority -500; ip saddr {{ {addresses} }} drop; }}
        chain out {{ type filter hook postrouting priority 500; ip daddr {{ {addresses} }} drop; }}; }}""")
    yield f"{host.name} is cut off from {' and '.join(one.name for one in others)}"
    host.filter_packets("delete table inet partition")


def full_disk(world: World, chance: random.Random) -> Iterator[str]:
    """A program takes all space that becomes free, as a growing log does."""
    host = chance.choice(world.hosts)
    world.disturbance.affected = {host.name}
    host.run("systemd-run", "--unit=filler", "sh", "-c",
             f"while :; do fallocate --length 1T {FILLER}; cat /dev/zero >>{FILLER}-rest; sleep 2; done 2>/dev/null")
    yield f"the disk of {host.name} is full"
    host.sh(f"systemctl stop filler; rm -f {FILLER}*")


def slow_dns(world: World, _: random.Random) -> Iterator[str]:
    ended = threading.Event()

    def stutter() -> None:
        while not ended.wait(0.05):
            world.user.send_signal("names", signal.SIGSTOP)
            ended.wait(4)
            world.user.send_signal("names", signal.SIGCONT)

    thread = threading.Thread(target=stutter, daemon=True)
    thread.start()
    yield "the name server takes up to 4 s"
    ended.set()
    thread.join()


def hanging_server(world: World, chance: random.Random) -> Iterator[str]:
    name = chance.choice(["lab-registry", "pebble", "sftp"])
    world.user.send_signal(name, signal.SIGSTOP)
    yield f"the server {name} hangs"
    world.user.send_signal(name, signal.SIGCONT)


def package_update(world: World, chance: random.Random) -> Iterator[str]:
    host, package = chance.choice(world.hosts), chance.choice(["docker.io", "containerd", "haproxy", "nftables"])
    world.disturbance.affected = {host.name}
    host.run("sh", "-ec", "DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=300 install --yes --reinstall "
             f"{package}; sync -f /usr; systemctl restart {'docker' if package == 'docker.io' else 'kvagent'}", timeout=600)
    yield f"{package} was updated on {host.name}"


def killed_program(world: World, chance: random.Random) -> Iterator[str]:
    """The kernel does that if memory runs out."""
    host, unit = chance.choice(world.hosts), chance.choice(["kvd", "kvagent", "docker"])
    who = chance.choice(["main", "all"]) if unit == "kvagent" else "main"
    world.disturbance.affected = {host.name}
    host.run("systemctl", "kill", "--signal=KILL", f"--kill-whom={who}", unit, check=False)
    yield f"{unit} was killed on {host.name}, with {who} processes"


def work_by_hand(world: World, chance: random.Random) -> Iterator[str]:
    """Somebody who does not know of Keelson tidies up a host."""
    host, line = chance.choice(world.hosts), chance.choice([
        "docker system prune --all --force", "docker ps --quiet | xargs docker rm --force",
        "docker ps --quiet | xargs docker stop", "systemctl restart nftables; systemctl restart docker"])
    world.disturbance.affected = {host.name}
    host.run("sh", "-c", line, check=False, timeout=300)
    yield f"`{line}` ran on {host.name}"


FAULTS: dict[Fault, float] = {power_loss: 4, reboot: 1, partition: 3, full_disk: 2, slow_dns: 1, hanging_server: 1,
                              package_update: 1, killed_program: 2, work_by_hand: 2}
BRIEF = (package_update, killed_program, work_by_hand)  # They have nothing that lasts.
