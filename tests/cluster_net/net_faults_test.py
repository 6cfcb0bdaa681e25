"""The hosts of net_hosts_test.py, with other programs that use their firewall and addresses.

net_faults_test.py BUILD/bin. Needs root; exits with 77 without it.
"""

import os
import shutil
import signal
import socket
import subprocess
import sys
import unittest
from typing import Any

from net_harness import Host, program_of, wait_until
from net_hosts_test import (CONTAINERS, ENGINE_RULES, PREFIX, batch, inside, make_hosts, run,
                            seen_from, serve, state)

PROGRAM = ""
DB = CONTAINERS["db"][1]

# The structure of Docker 29's table. It drops what comes to an unpublished port from another device,
# and what comes to a container from a device that the network does not trust.
ENGINE_CHAIN = "ip docker-bridges filter-forward-in__keelson0"
ENGINE_CHAIN_RULES = f"""flush chain {ENGINE_CHAIN}
add rule {ENGINE_CHAIN} ct state established,related counter accept
add rule {ENGINE_CHAIN} iifname keelson0 counter accept
add rule {ENGINE_CHAIN} counter drop
"""
ENGINE_TABLE = f"""delete table ip filter
add table ip docker-bridges
add chain {ENGINE_CHAIN}
add chain ip docker-bridges raw-PREROUTING {{ type filter hook prerouting priority raw; }}
add chain ip docker-bridges filter-FORWARD {{ type filter hook forward priority 0; }}
add rule ip docker-bridges filter-FORWARD oifname vmap {{ keelson0 : jump filter-forward-in__keelson0 }}
{ENGINE_CHAIN_RULES}"""


def only_from(devices: str) -> str:
    return ("flush chain ip docker-bridges raw-PREROUTING\n"
            f"add rule ip docker-bridges raw-PREROUTING ip daddr {DB} iifname != {{ {devices}, }} "
            "counter drop\n")


def enter(space: str) -> list[str]:
    return ["nsenter", f"--net=/run/netns/{PREFIX}{space}"]


def sh(space: str, script: str, text: str | None = None) -> str:
    return str(run(*enter(space), "sh", "-ec", script, text=text))


def connects(space: str, address: str) -> bool:
    """Gives up quickly, for polling."""
    with inside(space, socket.socket) as client:
        client.settimeout(0.2)
        return bool(client.connect_ex((address, 80)) == 0)


class WithHosts(unittest.TestCase):
    """Each class gets new hosts. The network process runs on h1 and h2."""

    hosts: dict[int, Host]

    @classmethod
    def setUpClass(cls) -> None:
        spaces = ["wire", "h1", "h2", "h3", *CONTAINERS]
        cls.addClassCleanup(subprocess.run, ["ip", "-force", "-batch", "-"], text=True, timeout=60,
                            input="".join(f"netns del {PREFIX}{space}\n" for space in spaces))
        make_hosts()
        # An engine fixes the bridge's address, which would otherwise change with its ports.
        batch("h1", "link set keelson0 address 02:42:00:00:00:01\n")
        cls.hosts = {number: Host(PROGRAM, before=enter(f"h{number}")) for number in (1, 2)}
        for number, host in cls.hosts.items():
            cls.addClassCleanup(host.close)
            host.start()
            host.tell(state(number))
        for space in ("wire", "web1", "web2", "db"):
            cls.addClassCleanup(serve(space).close)

    def tell(self, number: int, **changes: Any) -> list[str]:
        """Sends a host its usual state with `changes`, and returns the problems."""
        self.addCleanup(self.hosts[number].tell, state(number))
        return list(self.hosts[number].tell(state(number) | changes).get("problems", []))


class FirewallTest(WithHosts):
    def setUp(self) -> None:
        for number in (1, 2):
            sh(f"h{number}", "nft flush ruleset; iptables-restore", ENGINE_RULES)
            self.tell(number)

    def assert_repaired(self, condition: Any) -> None:
        """The periodic repair comes every 30 seconds, so only an event meets this limit."""
        wait_until("the network is repaired", condition, seconds=10)

    def test_containers_are_reachable_again_after_iptables_is_flushed(self) -> None:
        # This is one transaction, because -X fails if a repair has filled a chain since -F.
        sh("h1", "iptables-restore --noflush", "*filter\n-F\n-X\nCOMMIT\n")
        self.assert_repaired(lambda: connects("db", CONTAINERS["web1"][1]))
        self.assertEqual(seen_from("web1", DB), CONTAINERS["web1"][1])
        self.assertEqual(seen_from("web1", CONTAINERS["web2"][1]), CONTAINERS["web1"][1])
        self.assertEqual(seen_from("web1", "10.99.0.1"), "10.99.0.11")
        self.assertFalse(connects("blog1", CONTAINERS["web1"][1]))

    def test_projects_stay_apart_between_a_flush_and_its_repair(self) -> None:
        self.assert_repaired(lambda: "guard_keelson" in sh("h1", "nft list tables"))
        process = self.hosts[1].processes[-1]
        process.send_signal(signal.SIGSTOP)
        try:
            sh("h1", "nft flush ruleset")
            self.assertFalse(connects("blog1", CONTAINERS["web1"][1]))
            self.assertFalse(connects("blog1", DB))
        finally:
            process.send_signal(signal.SIGCONT)
        self.assert_repaired(lambda: connects("web2", CONTAINERS["web1"][1]))

    def test_projects_are_apart_again_after_nftables_is_flushed(self) -> None:
        sh("h1", "nft flush ruleset")
        # A repair that the flush interrupts restores only the later of these parts.
        for part in ("table bridge keelson", "KEELSON-FORWARD"):
            self.assert_repaired(lambda part=part: part in sh("h1", "nft list ruleset"))
        self.assertFalse(connects("blog1", CONTAINERS["web1"][1]))
        self.assertEqual(seen_from("web1", "10.99.0.1"), "10.99.0.11")
        batch("wire", "route add 10.210.1.0/24 via 10.99.0.11\n")
        self.addCleanup(batch, "wire", "route del 10.210.1.0/24\n")
        self.assertFalse(connects("wire", CONTAINERS["web1"][1]))

    def test_the_substitute_rules_stay_until_the_engine_has_restored_those_of_the_bridge(self) -> None:
        for command in ("iptables -F", "iptables -A FORWARD -j DOCKER-USER"):
            sh("h2", command)
            self.tell(2)
        self.assertEqual(sh("h2", "iptables -S FORWARD").splitlines()[1:],
                         ["-A FORWARD -j DOCKER-USER", "-A FORWARD -j KEELSON-FORWARD"])
        sh("h2", "iptables -I FORWARD -i keelson0 ! -o keelson0 -j ACCEPT")
        self.assert_repaired(lambda: "KEELSON" not in sh("h2", "iptables -S"))

    def test_a_flush_is_reported_if_a_network_of_the_engine_needs_its_rules(self) -> None:
        self.assertEqual(self.tell(2, engine_networks=["lan"]), [])
        sh("h2", "iptables -F")
        self.assertRegex("".join(self.tell(2, engine_networks=["lan"])), "lan .*restart Docker")

    def test_the_table_of_the_nftables_backend_lets_other_hosts_in_after_each_rewrite(self) -> None:
        for rules in (ENGINE_TABLE + only_from("keelson0, keelson-vx"), ENGINE_CHAIN_RULES,
                      only_from("keelson0")):
            sh("h2", "nft -f -", rules)
            self.assert_repaired(lambda: connects("web1", DB))

    def test_the_loss_of_that_table_is_reported_if_a_network_of_the_engine_needs_it(self) -> None:
        sh("h2", "nft -f -", ENGINE_TABLE)
        self.assertEqual(self.tell(2, engine_networks=["lan"]), [])
        sh("h2", "nft flush ruleset")
        self.assertRegex("".join(self.tell(2, engine_networks=["lan"])), "lan .*restart Docker")

    def test_other_hosts_get_in_although_an_upgraded_engine_does_not_trust_them(self) -> None:
        sh("h2", f"iptables -t raw -A PREROUTING -d {DB} ! -i keelson0 -j DROP")
        self.assertEqual(self.tell(2), [])
        self.assertEqual(seen_from("web1", DB), CONTAINERS["web1"][1])
        self.tell(2)
        self.assertEqual(sh("h2", "iptables -t raw -S").count("keelson-vx"), 1)

    def test_forwarding_that_was_switched_off_comes_back(self) -> None:
        sh("h1", "echo 0 >/proc/sys/net/ipv4/ip_forward")
        self.assert_repaired(lambda: connects("web1", DB))

    def test_the_default_route_of_a_vpn_does_not_capture_the_containers(self) -> None:
        batch("h1", "route add blackhole default table 52\nroute add throw 10.99.0.0/24 table 52\n"
                    "rule add pref 5270 table 52\n")
        self.addCleanup(batch, "h1", "rule del pref 5270\nroute flush table 52\n")
        self.assertEqual(seen_from("web1", DB), CONTAINERS["web1"][1])
        self.assertEqual(sh("h1", "ip rule").count("suppress_prefixlength"), 1)

    def test_a_route_that_was_removed_comes_back(self) -> None:
        batch("h1", "route flush dev keelson-vx\n")
        self.assert_repaired(lambda: connects("web1", DB))

    @unittest.skipUnless(shutil.which("iptables-legacy"), "needs iptables-legacy")
    def test_a_flush_of_iptables_legacy_is_repaired_although_it_sends_no_event(self) -> None:
        sh("h3", "nft flush ruleset; iptables-legacy-restore", ENGINE_RULES)
        as_legacy = 'mount --bind /usr/sbin/iptables-legacy /usr/sbin/iptables && exec "$@"'
        host = Host(PROGRAM, before=[*enter("h3"), "unshare", "--mount", "sh", "-c", as_legacy, "sh"])
        self.addCleanup(host.close)
        host.start()
        host.tell(state(3))
        # A flush directly after a repair leaves the table as the last poll has seen it.
        for _ in range(5):
            sh("h3", "iptables-legacy-restore -w", "*filter\n:FORWARD DROP\nCOMMIT\n")
            self.assert_repaired(lambda: "KEELSON-FORWARD" in sh("h3", "iptables-legacy -w -S"))
            self.assertEqual(seen_from("blog2", "10.99.0.1"), "10.99.0.13")

    def test_another_network_inside_the_range_is_reached_by_the_host_and_its_containers(self) -> None:
        batch("wire", "address add 10.210.77.1/24 dev wire\n")
        batch("h1", "address add 10.210.77.11/24 dev eth0\n")
        self.assertEqual(seen_from("h1", "10.210.77.1"), "10.210.77.11")
        self.assertEqual(seen_from("web1", "10.210.77.1"), "10.210.77.11")
        self.assertFalse(connects("vault", "10.210.77.1"))

    def test_hosts_use_the_vxlan_port_of_their_state(self) -> None:
        self.assertEqual(self.tell(1, vxlan_port=4790), [])
        self.assertFalse(connects("web1", DB))
        self.assertEqual(self.tell(2, vxlan_port=4790), [])
        self.assertEqual(seen_from("web1", DB), CONTAINERS["web1"][1])

    def test_a_vxlan_port_that_another_program_uses_is_reported(self) -> None:
        with inside("h1", lambda: socket.socket(type=socket.SOCK_DGRAM)) as holder:
            holder.bind(("0.0.0.0", 4791))
            self.assertRegex("".join(self.tell(1, vxlan_port=4791)), "UDP 4791.*--vxlan-port")


def main() -> None:
    global PROGRAM
    PROGRAM = program_of(sys.argv)
    missing = [name for name in ("ip", "nft", "iptables", "nsenter") if not shutil.which(name)]
    if os.geteuid() != 0 or missing:
        print(f"skipped: needs {' '.join(missing) or 'root'}")
        sys.exit(77)
    unittest.main()


if __name__ == "__main__":
    main()
