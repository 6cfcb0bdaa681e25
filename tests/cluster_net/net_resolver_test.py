"""The name server of net_hosts_test.py's hosts, as a container sees it.

net_resolver_test.py BUILD/bin. Needs root and python3-dnspython; exits with 77 without root.
"""

import contextlib
import socket
import subprocess
import threading
from typing import Any

import dns.message
import dns.query
import dns.rcode
import dns.rrset

from net_faults_test import WithHosts, connects, enter, main, sh
from net_harness import Host, wait_until
from net_hosts_test import CONTAINERS, MTU, PREFIX, batch, inside, run, state

TAKE_OVER = b'{"take_over":true}\n'
GATEWAY = "10.210.1.1"
ENGINE = "127.0.0.11"
WEB1 = CONTAINERS["web1"][1]


def ask(space: str, server: str, name: str, by: Any = dns.query.udp, timeout: float = 10,
        edns: int = -1) -> str:
    """Returns the addresses in the answer, or its code if there are none."""
    def exchange() -> str:
        query = dns.message.make_query(name, "A")
        query.use_edns(edns)
        try:
            reply = by(query, server, timeout=timeout)
        except (OSError, dns.exception.Timeout):
            return "no answer"
        addresses = " ".join(str(record) for records in reply.answer for record in records)
        return addresses or str(dns.rcode.to_text(reply.rcode()))
    return str(inside(space, exchange))


class ResolverTest(WithHosts):
    def name_server(self, space: str, address: str, answer: str | None, delay: float = 0) -> None:
        """Serves `answer` for every name, or "no such name" if it is None."""
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        server = inside(space, lambda: socket.socket(family, socket.SOCK_DGRAM))
        server.bind((address, 53))
        server.settimeout(0.05)
        ended = threading.Event()

        def work() -> None:
            while not ended.is_set():
                try:
                    data, sender = server.recvfrom(4096)
                except TimeoutError:
                    continue
                reply = dns.message.make_response(dns.message.from_wire(data))
                if answer is None:
                    reply.set_rcode(dns.rcode.NXDOMAIN)
                else:
                    reply.answer.append(dns.rrset.from_text(reply.question[0].name, 60, "IN", "A", answer))
                ended.wait(delay)
                server.sendto(reply.to_wire(), sender)
        thread = threading.Thread(target=work)
        thread.start()
        for step in (server.close, thread.join, ended.set):
            self.addCleanup(step)

    def start_container(self, space: str, before: Any = lambda: None) -> None:
        """Gives the namespace a process, and connects it to the bridge again as an engine does."""
        batch("h1", f"link del {space}\n")
        process = subprocess.Popen([*enter(space), "sh", "-c", "echo; exec sleep 600"],
                                   stdout=subprocess.PIPE)
        for step in (process.communicate, process.kill):
            self.addCleanup(step)
        assert process.stdout is not None
        process.stdout.readline()
        sh(space, "nft flush ruleset")
        before()
        batch("h1", f"link add {space} mtu {MTU} type veth peer name eth0 mtu {MTU} "
                    f"netns {PREFIX}{space}\nlink set {space} master keelson0 up\n")
        batch(space, f"address add {CONTAINERS[space][1]}/24 dev eth0\nlink set eth0 up\n"
                     f"route add default via {GATEWAY}\n")

    def await_redirect(self, space: str) -> None:
        wait_until("127.0.0.11 responds",
                   lambda: ask(space, ENGINE, space, timeout=0.2) != "no answer", seconds=10)

    def test_dockers_address_answers_with_the_names_of_the_askers_project(self) -> None:
        for space in ("web1", "blog1"):
            self.start_container(space)
            self.await_redirect(space)
        for by in (dns.query.udp, dns.query.tcp):
            self.assertEqual(ask("web1", ENGINE, "web1", by), WEB1)
            self.assertEqual(ask("blog1", ENGINE, "web1", by), "SERVFAIL")

    def test_a_device_that_a_crashed_engine_has_left_does_not_keep_the_address_of_a_new_container(self) -> None:
        run("ip", "netns", "add", PREFIX + "ended")
        self.addCleanup(run, "ip", "netns", "del", PREFIX + "ended")
        batch("h1", f"link add ended type veth peer name eth0 netns {PREFIX}ended\n")
        batch("ended", f"address add {WEB1}/24 dev eth0\nlink set eth0 up\n")
        # The device joins the bridge last. While `ip` runs in the namespace, it would count as a new container.
        batch("h1", "link set ended master keelson0 up\n")
        self.start_container("web1")
        wait_until("the device is deleted", lambda: " ended@" not in sh("h1", "ip link"), seconds=10)
        self.await_redirect("web1")
        self.assertIn(" web2@", sh("h1", "ip link"), "a namespace without a process may have an address of its own")

    def test_a_redirect_that_fails_is_a_problem_until_it_succeeds(self) -> None:
        running = self.enterContext(contextlib.ExitStack())

        def occupy_table() -> None:
            """No other program can change a table for as long as its owner runs."""
            owner = running.enter_context(subprocess.Popen(
                [*enter("web1"), "nft", "-i"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0))
            assert owner.stdin is not None
            owner.stdin.write(b"add table ip keelson-dns { flags owner; }\n")
            wait_until("the table exists", lambda: "keelson-dns" in sh("web1", "nft list tables"))
        self.start_container("web1", before=occupy_table)
        problem, = wait_until("the failure is reported", lambda: self.hosts[1].tell(state(1)).get("problems"))
        self.assertRegex(problem, f"127.0.0.11 in the container at {WEB1}: nft")
        running.close()
        wait_until("the problem ends", lambda: "problems" not in self.hosts[1].tell(state(1)))
        self.assertEqual(ask("web1", ENGINE, "web1"), WEB1)

    def test_a_process_that_may_not_enter_containers_reports_that(self) -> None:
        container = subprocess.Popen([*enter("blog2"), "sleep", "600"])
        for step in (container.wait, container.kill):
            self.addCleanup(step)
        host = Host(self.hosts[1].program, before=[*enter("h3"), "setpriv", "--bounding-set=-sys_admin"])
        self.addCleanup(host.close)
        host.start()
        problems = wait_until("the failure is reported", lambda: host.tell(state(3)).get("problems"))
        self.assertRegex("".join(problems), "CAP_SYS_ADMIN")

    def test_the_redirect_is_removed_from_a_container_that_needs_the_engines_names(self) -> None:
        self.start_container("web1")
        self.await_redirect("web1")
        self.tell(1, container_dns=[{"address": WEB1, "uses_engine_dns": True}])
        wait_until("the redirect is removed", lambda: "keelson-dns" not in sh("web1", "nft list tables"))

    def test_a_successor_finds_no_redirect_that_an_older_version_could_not_serve(self) -> None:
        self.start_container("web1")
        lan = {"members": [{"address": WEB1}], "engine_members": [{"address": "172.28.0.5", "names": ["nas"]}]}
        self.tell(1, container_dns=[{"address": WEB1, "uses_engine_dns": True}],
                  networks=state(1)["networks"] | {"lan": lan})
        wait_until("127.0.0.11 knows the name", lambda: ask("web1", ENGINE, "nas", timeout=0.2) == "172.28.0.5")
        with self.hosts[1].call() as successor:
            successor.sendall(TAKE_OVER)
            successor.recv(1)
            self.assertNotIn("keelson-dns", sh("web1", "nft list tables"))
            self.assertNotIn("guard_keelson", sh("h1", "nft list tables"))

    def test_the_redirect_does_not_open_the_loopback_addresses_of_a_container(self) -> None:
        for space in ("web1", "web2"):
            self.start_container(space)
            self.await_redirect(space)
        sh("h1", "echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables || true")
        # The client's own rules would drop the responses.
        sh("web2", "nft flush chain ip keelson-dns prerouting; ip address flush dev lo; "
                   f"ip route add 127.0.0.0/8 via {WEB1}")
        rules = sh("web1", "nft list chain ip keelson-dns prerouting")

        def connects_without_the_rules() -> bool:
            sh("web1", "nft flush chain ip keelson-dns prerouting")
            return connects("web2", "127.0.0.1")
        # This also fills the neighbour tables, so that only the rules can stop the next connection.
        wait_until("the address is open without the rules", connects_without_the_rules, seconds=10)
        sh("web1", "nft -f -", rules)
        self.assertFalse(connects("web2", "127.0.0.1"))

    def test_a_containers_own_name_server_is_asked_from_its_namespace(self) -> None:
        self.start_container("web1")
        self.name_server("web1", "127.0.0.1", "192.0.2.2")
        self.name_server("h1", "127.0.0.1", "192.0.2.1")
        self.tell(1, nameservers=["127.0.0.1"],
                  container_dns=[{"address": WEB1, "nameservers": ["127.0.0.1"]}])
        self.assertEqual(ask("web1", GATEWAY, "wiki.test"), "192.0.2.2")
        self.assertEqual(ask("web1", GATEWAY, "web1"), WEB1)
        self.assertEqual(ask("blog1", GATEWAY, "wiki.test"), "192.0.2.1")

    def test_the_first_query_of_a_new_container_waits_for_its_own_name_server(self) -> None:
        self.start_container("web1")
        self.name_server("web1", "127.0.0.1", "192.0.2.2")
        self.name_server("h1", "127.0.0.1", "192.0.2.1")
        self.tell(1, nameservers=["127.0.0.1"], local=[],
                  networks={"blog": state(1)["networks"]["blog"]})
        with inside("web1", lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
            client.settimeout(10)
            client.sendto(dns.message.make_query("wiki.test", "A").to_wire(), (GATEWAY, 53))
            self.assertEqual(ask("blog1", GATEWAY, "wiki.test"), "192.0.2.1")
            self.tell(1, container_dns=[{"address": WEB1, "nameservers": ["127.0.0.1"]}])
            self.assertEqual(str(dns.message.from_wire(client.recv(512)).answer[0][0]), "192.0.2.2")

    def test_the_open_queries_of_one_container_do_not_block_those_of_another(self) -> None:
        self.name_server("h1", "127.0.0.1", "192.0.2.1")
        self.tell(1, nameservers=["127.0.0.1"],
                  container_dns=[{"address": WEB1, "nameservers": ["192.0.2.53"]}])
        query = dns.message.make_query("wiki.test", "A").to_wire()
        with inside("web1", lambda: socket.socket(type=socket.SOCK_DGRAM)) as client:
            for _ in range(2100):
                client.sendto(query, (GATEWAY, 53))
            self.assertEqual(ask("blog1", GATEWAY, "wiki.test"), "192.0.2.1")

    def test_a_name_server_that_streams_something_else_is_disconnected(self) -> None:
        self.tell(1, nameservers=["127.0.0.1"])
        with (inside("h1", lambda: socket.create_server(("127.0.0.1", 53))) as server,
              inside("blog1", lambda: socket.create_connection((GATEWAY, 53), 10)) as client):
            dns.query.send_tcp(client, dns.message.make_query("wiki.test", "A"))
            server.settimeout(10)
            with server.accept()[0] as stream:
                self.assertRaises(ConnectionError, stream.sendall, bytes(64 << 20))

    def test_a_slow_name_server_is_heard_although_the_next_one_denies_the_name(self) -> None:
        self.name_server("h1", "127.0.0.1", "192.0.2.1", delay=1.5)
        self.name_server("h1", "127.0.0.2", None)
        self.tell(1, nameservers=["127.0.0.1", "127.0.0.2"])
        self.assertEqual(ask("web1", GATEWAY, "wiki.test"), "192.0.2.1")

    def test_a_name_server_at_a_link_local_address_is_asked(self) -> None:
        batch("wire", "address add fe80::1/64 dev wire nodad\n")
        batch("h1", "address add fe80::11/64 dev eth0 nodad\n")
        self.name_server("wire", "::", "192.0.2.6")
        self.tell(1, nameservers=["fe80::1%eth0"])
        self.assertEqual(ask("web1", GATEWAY, "wiki.test"), "192.0.2.6")

    def test_edns_version_1_gets_badvers(self) -> None:
        self.assertEqual(ask("web1", GATEWAY, "web1", edns=1), "BADVERS")
        self.assertEqual(ask("web1", GATEWAY, "web1", edns=0), WEB1)


if __name__ == "__main__":
    main()
