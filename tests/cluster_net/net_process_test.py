"""The network process on loopback: published ports, names, and one process after the other.

net_process_test.py BUILD/bin. Without python3-dnspython the tests of names are left out.
"""

import os
import socket
import socketserver
import struct
import subprocess
import sys
import threading
import unittest

from net_harness import Host, program_of, wait_until

try:
    import dns.flags
    import dns.message
    import dns.query
    import dns.rdatatype
    import dns.rrset
except ImportError:
    dns = None

# These lie outside the ranges from which other tests take free ports.
PUBLISHED, HELD, DNS, UPSTREAM, SILENT, DATAGRAMS = range(9710, 9716)


def state(**changes):
    return {"revision": 1, "host": "h1", "address": "127.0.0.1", "range": "127.0.0.0/8",
            "subnet": "127.0.0.0/24", "mtu": 1450, "hosts": [], "networks": {}, "local": [],
            "ports": [], "nameservers": [], **changes}


def published(target, port=PUBLISHED, protocol="tcp"):
    return {"port": port, "protocol": protocol, "address": "127.0.0.1",
            "targets": [{"address": "127.0.0.1", "port": target}]}


class Echo(socketserver.ThreadingTCPServer):
    """Gives back what it gets, until the client has finished."""
    daemon_threads = True
    allow_reuse_address = True

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            while data := self.request.recv(65536):
                self.request.sendall(data)

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.port = self.server_address[1]
        threading.Thread(target=self.serve_forever, daemon=True).start()


def ask(connection, text=b"hello"):
    connection.sendall(text)
    return connection.recv(100)


class NetProcessTest(unittest.TestCase):
    def setUp(self):
        self.echo = Echo()
        self.addCleanup(self.echo.server_close)
        self.addCleanup(self.echo.shutdown)
        self.host = Host(PROGRAM, options=["--kernel", "none", "--dns-port", str(DNS)])
        self.addCleanup(self.host.close)
        self.process = self.host.start()

    def await_state_file(self) -> None:
        """The response to a state does not wait for a slow disk."""
        wait_until("the state is saved", lambda: os.path.exists(self.host.folder + "/net.json"))

    def connect(self, port=PUBLISHED):
        connection = socket.create_connection(("127.0.0.1", port), timeout=10)
        self.addCleanup(connection.close)
        return connection


class PortsTest(NetProcessTest):
    def test_a_published_port_answers_again_after_a_kill_without_an_agent(self):
        answer = self.host.tell(state(ports=[published(self.echo.port)]))
        self.assertEqual(answer, {"revision": 1, "ports": []})
        self.assertEqual(ask(self.connect()), b"hello")
        self.await_state_file()
        self.process.kill()
        self.process.wait()
        self.host.start()

        def answered():
            try:
                return ask(self.connect()) == b"hello"
            except OSError:
                return False
        wait_until("the port answers", answered)

    def test_the_holder_of_a_port_is_named_and_the_port_opens_once_it_is_free(self):
        with socket.create_server(("127.0.0.1", HELD)):
            answer = self.host.tell(state(ports=[published(self.echo.port, HELD)]))
            self.assertEqual(len(answer["ports"]), 1)
            self.assertRegex(answer["ports"][0]["error"], r"held by python3\S* \(process \d+\)")

        def answered():
            try:
                return ask(self.connect(HELD)) == b"hello"
            except OSError:
                return False
        wait_until("the port is open", answered)

    def test_a_wrong_state_is_refused_and_the_last_one_holds(self):
        self.host.tell(state(ports=[published(self.echo.port)]))
        answer = self.host.tell(state(ports=[{"port": "http"}]))
        self.assertIn("ports[0].port", answer["error"])
        self.assertEqual(ask(self.connect()), b"hello")

    def test_a_state_that_cannot_be_saved_is_no_problem_of_the_network(self):
        self.host.tell(state())
        self.await_state_file()
        os.remove(self.host.folder + "/net.json")
        os.mkdir(self.host.folder + "/net.json")
        self.assertNotIn("problems", self.host.tell(state(ports=[published(self.echo.port)])))
        self.assertEqual(ask(self.connect()), b"hello")

    def test_a_new_process_takes_over_and_no_connection_is_refused(self):
        self.host.tell(state(ports=[published(self.echo.port)]))
        kept = self.connect()
        self.assertEqual(ask(kept), b"hello")
        failures, stop = [], threading.Event()

        def knock():
            while not stop.is_set():
                try:
                    with socket.create_connection(("127.0.0.1", PUBLISHED), timeout=10) as one:
                        if ask(one) != b"hello":
                            failures.append("no answer")
                except OSError as error:
                    failures.append(error)
        self.addCleanup(stop.set)
        knocker = threading.Thread(target=knock)
        knocker.start()
        successor = self.host.start()
        self.assertEqual(self.host.tell(state(revision=2, ports=[published(self.echo.port)])),
                         {"revision": 2, "ports": []})
        # The state may have gone to either; the successor answers alone once the other has left.
        wait_until("both processes serve", lambda: successor.poll() is None)
        self.assertEqual(ask(kept), b"hello")
        self.assertIsNone(self.process.poll())
        kept.close()
        self.assertEqual(self.process.wait(timeout=20), 0)
        self.assertEqual(ask(self.connect()), b"hello")
        stop.set()
        knocker.join()
        self.assertEqual(failures, [])

    def test_a_process_of_another_build_is_known_as_such(self):
        with open(PROGRAM, "rb") as program:
            content = program.read()
        note = content.index(struct.pack("<3I", 4, 20, 3) + b"GNU\0") + 16
        other = self.host.folder + "/other"
        with open(other, "wb") as program:
            program.write(content[:note] + bytes(20) + content[note + 20:])
        os.chmod(other, 0o755)

        def wait_for_its_end(program):
            command = [program, "--control", self.host.control, "--dns-port", str(DNS), "await"]
            return subprocess.Popen(command)
        self.host.call().close()

        def was_answered(process):  # and waits for one byte more, which never comes
            with open(f"/proc/{process.pid}/syscall", encoding="ascii") as call:
                return call.read().split()[3:4] == ["0x1"]
        same = wait_for_its_end(PROGRAM)
        self.assertEqual(wait_for_its_end(other).wait(timeout=10), 1)
        wait_until("the one of the same build waits", lambda: was_answered(same))
        self.process.kill()
        self.assertEqual(same.wait(timeout=10), 0)

    def test_datagrams_go_to_the_service_and_back_to_each_client(self):
        service = socket.socket(type=socket.SOCK_DGRAM)
        self.addCleanup(service.close)
        service.bind(("127.0.0.1", 0))
        service.settimeout(10)
        self.host.tell(state(ports=[published(service.getsockname()[1], DATAGRAMS, "udp")]))
        clients = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(2)]
        for number, client in enumerate(clients):
            self.addCleanup(client.close)
            client.settimeout(10)
            client.sendto(b"from %d" % number, ("127.0.0.1", DATAGRAMS))
        for _ in clients:
            data, sender = service.recvfrom(100)
            service.sendto(b"answer " + data, sender)
        for number, client in enumerate(clients):
            data, sender = client.recvfrom(100)
            self.assertEqual((data, sender), (b"answer from %d" % number, ("127.0.0.1", DATAGRAMS)))

    def udp_socket(self, address: str = "127.0.0.1", port: int = 0) -> socket.socket:
        made = socket.socket(type=socket.SOCK_DGRAM)
        self.addCleanup(made.close)
        made.bind((address, port))
        made.settimeout(10)
        return made

    def test_a_udp_client_that_keeps_its_port_follows_an_update(self) -> None:
        client, old, new = (self.udp_socket() for _ in range(3))
        for service in (old, new):
            self.host.tell(state(ports=[published(service.getsockname()[1], DATAGRAMS, "udp")]))
            client.sendto(b"hello", ("127.0.0.1", DATAGRAMS))
            self.assertEqual(service.recv(100), b"hello")

    def test_any_number_of_udp_clients_is_served_and_an_active_one_keeps_its_flow(self) -> None:
        steady, service = self.udp_socket(), self.udp_socket()
        self.host.tell(state(ports=[published(service.getsockname()[1], DATAGRAMS, "udp")]))
        flows_of_steady = set()
        for number in range(9000):
            with socket.socket(type=socket.SOCK_DGRAM) as client:
                client.bind((f"127.1.{number // 256}.{number % 256}", 0))
                client.sendto(b"once", ("127.0.0.1", DATAGRAMS))
            self.assertEqual(service.recv(100), b"once")
            if number % 1000 == 999:
                steady.sendto(b"again", ("127.0.0.1", DATAGRAMS))
                flows_of_steady.add(service.recvfrom(100)[1])
        self.assertEqual(len(flows_of_steady), 1)

    def test_the_proxy_protocol_names_both_ends_of_a_datagram(self):
        service = socket.socket(type=socket.SOCK_DGRAM)
        self.addCleanup(service.close)
        service.bind(("127.0.0.1", 0))
        service.settimeout(10)
        port = published(service.getsockname()[1], DATAGRAMS, "udp")
        self.host.tell(state(ports=[{**port, "address": "", "proxy_protocol": True}]))
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.bind(("127.0.0.7", 0))
            client.sendto(b"hello", ("127.0.0.8", DATAGRAMS))
            data = service.recv(100)
        self.assertEqual(data[16:24], socket.inet_aton("127.0.0.7") + socket.inet_aton("127.0.0.8"))
        self.assertEqual(data[28:], b"hello")


@unittest.skipIf(dns is None, "needs python3-dnspython")
class NamesTest(NetProcessTest):
    def setUp(self):
        super().setUp()
        members = [{"address": f"127.0.0.{n}", "names": ["web", f"web-{n}"], "service": "web",
                    "ready": True, "ports": [{"port": 80}]} for n in range(9, 79)]
        self.upstream = socket.socket(type=socket.SOCK_DGRAM)
        self.upstream.bind(("127.0.0.1", UPSTREAM))
        self.upstream_tcp = socket.create_server(("127.0.0.1", UPSTREAM))
        # Bound and never read: it is silent.
        self.silent = socket.socket(type=socket.SOCK_DGRAM)
        self.silent.bind(("127.0.0.1", SILENT))
        for each in (self.upstream, self.upstream_tcp, self.silent):
            self.addCleanup(each.close)
        self.host.tell(state(networks={"shop": {"members": members}},
                             local=[member["address"] for member in members],
                             nameservers=[f"127.0.0.1:{SILENT}", f"127.0.0.1:{UPSTREAM}"]))

    def query(self, name, kind="A", by=None, **options):
        return (by or dns.query.udp)(dns.message.make_query(name, kind, **options), "127.0.0.1",
                                     port=DNS, source="127.0.0.9", timeout=10)

    def test_a_new_container_is_answered_once_a_state_tells_of_it(self):
        new = {"address": "127.0.0.200", "names": ["late"], "ready": True}
        with socket.socket(type=socket.SOCK_DGRAM) as asker:
            asker.bind((new["address"], 0))
            asker.settimeout(10)
            asker.sendto(dns.message.make_query("late", "A").to_wire(), ("127.0.0.1", DNS))
            self.query("web-9")  # answered after the question before it was read
            self.host.tell(state(networks={"shop": {"members": [new]}}))
            answer = dns.message.from_wire(asker.recv(512))
        self.assertEqual(str(answer.answer[0][0]), new["address"])

    def test_answers_are_what_another_reader_of_the_protocol_expects(self):
        answer = self.query("web-9")
        self.assertEqual([str(record) for record in answer.answer[0]], ["127.0.0.9"])
        self.assertEqual(answer.answer[0].ttl, 5)
        self.assertTrue(answer.flags & dns.flags.RA)
        reverse = self.query("9.0.0.127.in-addr.arpa", "PTR")
        self.assertEqual(str(reverse.answer[0][0]), "web-9.shop.")
        service = self.query("_80._tcp.web-9", "SRV")
        self.assertEqual(str(service.answer[0][0]), "0 0 80 web-9.")
        self.assertEqual(str(service.additional[0][0]), "127.0.0.9")
        no_address = self.query("web-9", "AAAA", use_edns=0)
        self.assertEqual((no_address.rcode(), len(no_address.answer)), (0, 0))
        self.assertEqual(no_address.authority[0].rdtype, dns.rdatatype.SOA)

    def test_long_answers_are_whole_by_tcp(self):
        self.assertTrue(self.query("web").flags & dns.flags.TC)
        self.assertEqual(len(self.query("web", by=dns.query.tcp).answer[0]), 70)

    def test_other_names_come_from_the_first_nameserver_that_is_not_silent(self):
        def answer():
            for _ in range(2):
                data, sender = self.upstream.recvfrom(4096)
                reply = dns.message.make_response(dns.message.from_wire(data))
                reply.answer.append(dns.rrset.from_text("example.org.", 60, "IN", "A", "192.0.2.1"))
                self.upstream.sendto(reply.to_wire(), sender)
        server = threading.Thread(target=answer)
        server.start()
        for _ in range(2):
            reply = self.query("example.org", use_edns=0)
            self.assertEqual(str(reply.answer[0][0]), "192.0.2.1")
        server.join()

    def test_who_asks_by_tcp_is_answered_from_tcp(self):
        def answer():
            connection, _ = self.upstream_tcp.accept()
            with connection:
                question, _ = dns.query.receive_tcp(connection)
                reply = dns.message.make_response(question)
                reply.answer.append(dns.rrset.from_text(
                    "example.org.", 60, "IN", "TXT", *["x" * 250] * 20))
                dns.query.send_tcp(connection, reply)
        server = threading.Thread(target=answer)
        server.start()
        self.assertEqual(len(self.query("example.org", "TXT", by=dns.query.tcp).answer[0]), 1)
        server.join()


if __name__ == "__main__":
    PROGRAM = program_of(sys.argv)
    unittest.main()
