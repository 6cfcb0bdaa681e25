"""The addresses of services in a real kernel, on the three hosts of net_hosts_test.py.

net_services_test.py BUILD/bin. Needs root; exits with 77 without it.
"""

import contextlib
import os
import shutil
import socket
import subprocess
import sys
import threading
import unittest
from collections import Counter
from collections.abc import Sequence
from typing import Any

from net_harness import Host, program_of
from net_hosts_test import CONTAINERS, PREFIX, batch, inside, make_hosts, resolve, run, state

SERVICE = "10.210.0.7"
BRIDGE_FILTER = "/proc/sys/net/bridge/bridge-nf-call-iptables"


def address_of(container: str) -> str:
    return str(CONTAINERS[container][1])


def udp_socket(space: str) -> socket.socket:
    made: socket.socket = inside(space, lambda: socket.socket(type=socket.SOCK_DGRAM))
    made.settimeout(5)
    return made


def serve_name(container: str) -> None:
    """Responds to each message, on TCP and UDP port 80, with its own name and the caller's address."""
    listener = inside(container, lambda: socket.create_server(("0.0.0.0", 80)))
    datagrams = udp_socket(container)
    datagrams.settimeout(None)
    datagrams.bind(("0.0.0.0", 80))

    def talk(client: socket.socket, caller: str) -> None:
        with client, contextlib.suppress(ConnectionError):
            while client.recv(10):
                client.sendall(f"{container} {caller}".encode())

    def accept() -> None:
        while True:
            client, (caller, _) = listener.accept()
            threading.Thread(target=talk, args=(client, caller), daemon=True).start()

    def respond() -> None:
        while True:
            _, caller = datagrams.recvfrom(10)
            datagrams.sendto(f"{container} {caller[0]}".encode(), caller)

    for work in (accept, respond):
        threading.Thread(target=work, daemon=True).start()


def ask(connection: socket.socket) -> str:
    connection.send(b"?")
    return connection.recv(100).decode()


class ServicesTest(unittest.TestCase):
    """The hosts do not pass bridged packets to iptables, as with Docker 27.3 and later."""

    bridge_filter = "0"
    hosts: dict[int, Host]

    @classmethod
    def setUpClass(cls) -> None:
        spaces = ["wire", "h1", "h2", "h3", *CONTAINERS]
        cls.addClassCleanup(subprocess.run, ["ip", "-force", "-batch", "-"], text=True, timeout=60,
                            input="".join(f"netns del {PREFIX}{space}\n" for space in spaces))
        make_hosts()
        cls.hosts = {}
        for number in (1, 2):
            enter = ["nsenter", f"--net=/run/netns/{PREFIX}h{number}"]
            batch(f"h{number}", "route add default via 10.99.0.1\n")
            if os.path.exists(BRIDGE_FILTER):
                run(*enter, "tee", BRIDGE_FILTER, text=cls.bridge_filter)
            cls.hosts[number] = Host(PROGRAM, before=enter)
            cls.addClassCleanup(cls.hosts[number].close)
            cls.hosts[number].start()
        for container in ("web1", "web2", "db"):
            serve_name(container)

    def deploy(self, ready: Sequence[str] = (), starting: Sequence[str] = (), gone: Sequence[str] = (),
               paused: Sequence[str] = (), down: bool = False, address: str = SERVICE,
               **changes: Any) -> None:
        """Gives the service `api` these containers. Others keep running, outside the service."""
        for number, host in self.hosts.items():
            told = {**state(number), **changes}
            shop = told["networks"]["shop"]
            shop["services"] = [{"address": address, "names": ["api"], "down": down}]
            shop["members"] = [one for one in shop["members"] if one["names"][-1] not in gone]
            for member in shop["members"]:
                name = member["names"][-1]
                member["runs"] = name not in paused
                member["ready"] = name in ready
                if name in (*ready, *starting):
                    member["service_address"] = address
            self.assertEqual(host.tell(told), {"revision": 1, "ports": []})

    def connect(self, caller: str, kind: int = socket.SOCK_STREAM, address: str = SERVICE,
                timeout: float = 5) -> socket.socket:
        connection: socket.socket = inside(caller, lambda: socket.socket(type=kind))
        self.addCleanup(connection.close)
        connection.settimeout(timeout)
        connection.connect((address, 80))
        return connection

    def test_the_container_sees_the_callers_address_on_the_same_host_and_on_another(self) -> None:
        for target in ("web2", "db"):
            self.deploy([target])
            for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
                self.assertEqual(ask(self.connect("web1", kind)), f"{target} {address_of('web1')}")

    def test_a_container_reaches_itself_through_the_address_of_its_service(self) -> None:
        self.deploy(["web1"])
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            self.assertEqual(ask(self.connect("web1", kind)), "web1 10.210.1.1")

    def test_an_address_beyond_the_range_works_alike(self) -> None:
        self.deploy(["web2"], address="240.210.1.0")
        self.assertEqual(resolve("web1", "10.210.1.1", "api"), ["240.210.1.0"])
        self.assertEqual(ask(self.connect("web1", address="240.210.1.0")), "web2 10.210.1.9")

    def test_connections_are_spread_evenly(self) -> None:
        self.deploy(["web1", "web2", "db"])
        reached = Counter(ask(self.connect("web1")).split()[0] for _ in range(30))
        self.assertEqual(reached, {"web1": 10, "web2": 10, "db": 10})

    def test_a_container_that_is_not_ready_is_used_only_if_none_is(self) -> None:
        self.deploy(["db"], starting=["web2"])
        self.assertEqual({ask(self.connect("web1")).split()[0] for _ in range(4)}, {"db"})
        self.deploy(starting=["web2"])
        self.assertEqual(ask(self.connect("web1")).split()[0], "web2")

    def test_a_container_of_another_network_does_not_reach_the_service(self) -> None:
        for target in ("web2", "db"):
            self.deploy([target])
            self.assertRaises(TimeoutError, self.connect, "blog1", timeout=0.3)

    def test_during_a_drain_a_connection_stays_and_a_udp_flow_moves(self) -> None:
        self.deploy(["db"])
        stream, datagrams = self.connect("web1"), self.connect("web1", socket.SOCK_DGRAM)
        self.assertEqual([ask(one).split()[0] for one in (stream, datagrams)], ["db", "db"])
        self.deploy(["web2"])
        self.assertEqual([ask(one).split()[0] for one in (stream, datagrams)], ["db", "web2"])

    def test_a_connection_to_a_container_that_has_gone_is_reset(self) -> None:
        self.deploy(["db"])
        stream = self.connect("web1")
        ask(stream)
        self.deploy(["web2"], gone=["db"])
        self.assertRaises(ConnectionResetError, ask, stream)

    def test_a_connection_survives_a_pause_of_its_container(self) -> None:
        self.deploy(["db"])
        stream = self.connect("web1")
        ask(stream)
        self.deploy(["web2"], paused=["db"])
        self.assertEqual(ask(stream).split()[0], "db")

    def test_a_caller_waits_for_a_container_that_is_about_to_start(self) -> None:
        self.deploy()
        waiting = inside("web1", socket.socket)
        self.addCleanup(waiting.close)
        waiting.setblocking(False)
        waiting.connect_ex((SERVICE, 80))
        self.deploy(["web2"])
        waiting.settimeout(10)
        self.assertEqual(ask(waiting), "web2 10.210.1.9")

    def test_a_service_that_is_down_refuses_at_once(self) -> None:
        self.deploy(down=True)
        self.assertRaises(ConnectionRefusedError, self.connect, "web1")

    def test_port_53_is_published_while_containers_still_resolve_names(self) -> None:
        self.deploy(["db"], ports=[
            {"port": 53, "protocol": protocol, "beside_dns": True,
             "targets": [{"address": address_of("db"), "port": 80}]} for protocol in ("tcp", "udp")])
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
            with inside("wire", lambda kind=kind: socket.socket(type=kind)) as client:
                client.settimeout(5)
                client.connect(("10.99.0.11", 53))
                self.assertEqual(ask(client), "db 10.99.0.1")
        self.assertEqual(resolve("web1", "10.210.1.1", "api"), [SERVICE])

    def test_port_53_is_not_shared_with_another_program(self) -> None:
        self.deploy()
        with inside("h1", lambda: socket.create_server(("127.0.0.53", 53), reuse_port=True)):
            told = {**state(1), "ports": [{"port": 53, "beside_dns": True}]}
            self.assertRegex(self.hosts[1].tell(told)["ports"][0]["error"], "held by python")


@unittest.skipUnless(os.path.exists(BRIDGE_FILTER), "needs the kernel module br_netfilter")
class FilteredBridgeTest(ServicesTest):
    """The hosts pass bridged packets to iptables, as with older versions of Docker."""

    bridge_filter = "1"


if __name__ == "__main__":
    PROGRAM = program_of(sys.argv)
    missing = [name for name in ("ip", "nft", "iptables", "nsenter") if not shutil.which(name)]
    if os.geteuid() != 0 or missing:
        print(f"skipped: needs {' '.join(missing) or 'root'}")
        sys.exit(77)
    unittest.main()
