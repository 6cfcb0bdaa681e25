"""A host behind a router of its own, which translates addresses and lets no connection in."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from lab.cluster import Lab
from lab.engines import DEBIAN_12
from lab.host import Host
from lab.machine import Machine
from lab.namespaces import Switch

# Every such network has the same addresses, as those of real routers do.
ROUTER_ADDRESS = "192.168.1.1"
PRIVATE_ADDRESS = "192.168.1.10"
RULES = """table ip router {
  chain out { type nat hook postrouting priority srcnat; oifname eth0 masquerade fully-random; }
  chain through { type filter hook forward priority 0; iifname eth0 ct state new drop; }
  chain own { type filter hook input priority 0; iifname eth0 drop; }
}
"""


@contextlib.contextmanager
def router(outside: Switch, directory: Path, number: int) -> Iterator[Switch]:
    """Yields the private network behind the router."""
    with contextlib.closing(Switch()) as inside:
        machine = Machine(outside, directory, number)
        machine.power_on()
        try:
            machine.connect(inside, "eth1", ROUTER_ADDRESS)
            machine.sh("echo 1 >/proc/sys/net/ipv4/ip_forward")
            machine.run("nft", "--file", "-", stdin=RULES)
            yield inside
        finally:
            machine.power_off()


@contextlib.contextmanager
def host_behind_nat(lab: Lab, number: int) -> Iterator[Host]:
    """Yields the host hNUMBER, whose agent has joined the lab's cluster."""
    with router(lab.switch, lab.root / f"router{number}", 30 + number) as network:
        host = Host(network, lab.root / f"h{number}", 10 + number, DEBIAN_12, lab.programs)
        host.address = PRIVATE_ADDRESS
        host.members = lab.hosts
        host.boot()
        try:
            host.run("ip", "route", "add", "default", "via", ROUTER_ADDRESS)
            host.start_engine()
            lab.join(host, "host")
            host.wait_for_agent()
            lab.further_hosts.append(host)
            yield host
        finally:
            host.power_off()
