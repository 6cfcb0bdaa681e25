"""Rented machines in a private network, behind a router with one-to-one NAT and a closed firewall."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from lab.commands import require
from lab.engines import DEBIAN_12
from lab.machine import NETWORK, Machine
from lab.namespaces import Switch
from lab.registry import start_registry
from lab.rented import Provider, RentedMachine
from lab.shop import PORT, Shop
from lab.systems import BOOKWORM, TRIXIE, System
from lab.web import Pebble, visit

DOMAIN = "shop.example.com"
PRIVATE_NETWORK = "172.31.0"
# The machines cannot reach the public addresses, and nobody else reaches the private ones.
RULES = f"""table ip cloud {{
  set open {{ type inet_service; elements = {{ 22, 80, 443, {PORT} }}; }}
  chain inward {{ type nat hook prerouting priority dstnat; }}
  chain outward {{ type nat hook postrouting priority srcnat; }}
  chain own {{ type filter hook input priority 0; policy drop; }}
  chain through {{ type filter hook forward priority 0; policy drop;
    ct state established,related accept; iifname eth1 accept; ct status dnat tcp dport @open accept; }}
}}
"""


def public_address(machine: Machine) -> str:
    return machine.address.replace(PRIVATE_NETWORK, NETWORK)


class CloudMachine(RentedMachine):
    def boot(self) -> None:
        super().boot()
        self.run("ip", "route", "replace", "default", "via", f"{PRIVATE_NETWORK}.1")

    @property
    def login(self) -> str:
        return f"root@{public_address(self)}"


class CloudProvider(Provider):
    def __init__(self, cleanup: contextlib.ExitStack, programs: Path) -> None:
        super().__init__(cleanup, programs)
        self._network = cleanup.enter_context(contextlib.closing(Switch()))
        self._router = Machine(self._switch, self._root / "router", 30)
        cleanup.callback(self._router.power_off)
        self._router.power_on()
        self._router.connect(self._network, "eth1", f"{PRIVATE_NETWORK}.1")
        self._router.sh("echo 1 >/proc/sys/net/ipv4/ip_forward")
        self._router.run("nft", "--file", "-", stdin=RULES)
        # As on the internet, a connection to a private address gets no response.
        self.user.run("ip", "route", "add", f"{PRIVATE_NETWORK}.0/24", "via", self._router.address)

    def rent(self, system: System = BOOKWORM) -> RentedMachine:
        number = len(self.machines) + 1
        machine = CloudMachine(self._network, self._root / f"h{number}", 10 + number, DEBIAN_12, [system.image()])
        machine.system = system
        machine.address = f"{PRIVATE_NETWORK}.{10 + number}"
        public = public_address(machine)
        self._router.run("ip", "address", "add", f"{public}/24", "dev", "eth0")
        self._router.run("nft", f"add rule cloud inward iifname eth0 ip daddr {public} dnat to {machine.address}")
        self._router.run("nft", f"add rule cloud outward oifname eth0 ip saddr {machine.address} snat to {public}")
        self._add(machine)
        return machine

    def urls(self, port: int) -> list[str]:
        return [f"http://{public_address(machine)}:{port}" for machine in self.machines]

    @contextlib.contextmanager
    def opened(self, ports: str) -> Iterator[None]:
        """Opens TCP ports, separated by commas, while the block runs."""
        self._router.run("nft", f"add element cloud open {{ {ports} }}")
        yield
        self._router.run("nft", f"delete element cloud open {{ {ports} }}")


class Cloud:
    """A provider with a registry, a CA and a copy of the shop. The constructor deploys nothing."""

    def __init__(self, site: CloudProvider) -> None:
        self.site = site
        self.outsiders: list[RentedMachine] = []  # These machines do not belong to the cluster.
        start_registry(site.user)
        site.user.start_engine()
        self.ca = Pebble(site.user)
        self.shop = Shop(site)
        self.shop.configure(COMPOSE_FILE="compose.yaml:https.yaml", DOMAIN=DOMAIN)

    def serving(self) -> list[RentedMachine]:
        return [one for one in self.site.machines if one.is_on and one not in self.outsiders]

    def point_dns(self) -> None:
        """Points the shop's domain to the machines that are on."""
        self.ca.point(DOMAIN, *map(public_address, self.serving()))

    def require_https(self) -> None:
        for machine in self.serving():
            page = visit(self.site.user, public_address(machine), f"https://{DOMAIN}/orders")
            require(page["status"] == 200, f"{machine.name} does not serve the shop: {page}")


@contextlib.contextmanager
def cloud(programs: Path) -> Iterator[Cloud]:
    """Yields h1 to h3 with Debian 12, 13 and 12 after `kvctl init`. They serve the shop over HTTPS."""
    with contextlib.ExitStack() as cleanup:
        site = CloudProvider(cleanup, programs)
        logins = [site.rent(system).login for system in (BOOKWORM, TRIXIE, BOOKWORM)]
        made = Cloud(site)
        made.point_dns()
        site.kvctl("init", *logins)
        site.kvctl("ingress", "set", *made.ca.FLAGS)  # The lab does not reach Let's Encrypt.
        made.shop.up()
        made.require_https()
        yield made
