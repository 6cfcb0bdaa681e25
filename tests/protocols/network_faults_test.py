"""Members behind a slow name server or a wrong MTU, in namespaces of the test's own. Needs root and nft."""

import contextlib
import http.client
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading

import servers
import wire
from servers import V2, until


def request(member, path, body=None, headers=None):
    link = http.client.HTTPConnection(member.endpoint, timeout=40)
    link.request("GET" if body is None else "POST", path, body, {"Connection": "close", **(headers or {})})
    return link.getresponse()


def leads(member):
    status = json.load(request(member, "/v3/maintenance/status", "{}"))
    return status.get("leader") == status["header"]["member_id"]


class NameServer:
    """Resolves every name to 127.0.0.1 after `delay` seconds, except those that contain `ignored`."""

    def __init__(self):
        self.delay, self.ignored = 0, b"none"
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(512)
            question = query[12:query.index(b"\0", 12) + 5]
            wants_ipv4 = question[-3] == 1
            record = bytes.fromhex("c00c 0001 0001 00000005 0004 7f000001") if wants_ipv4 else b""
            response = query[:2] + bytes([0x81, 0x80, 0, 1, 0, wants_ipv4, 0, 0, 0, 0]) + question + record
            if self.ignored not in question:
                threading.Timer(self.delay, self.socket.sendto, (response, client)).start()


class NamesTest(servers.ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.dns = NameServer()
        config = cls.enterClassContext(tempfile.NamedTemporaryFile(buffering=0))
        config.write(b"nameserver 127.0.0.1\n")
        subprocess.run(["mount", "--bind", config.name, "/etc/resolv.conf"], check=True)
        cls.addClassCleanup(subprocess.run, ["umount", "/etc/resolv.conf"], check=True)

    def start_two_of_three(self, second_is_late=False):
        self.cluster = servers.deploy.Cluster(sys.argv[1], None, servers.free_ports(6))
        self.addCleanup(self.cluster.stop)
        urls = {one.name: f"http://{one.name}.store.test:{one.peer_port}" for one in self.cluster.members}
        self.members = self.cluster.members[:2]
        for member in self.members:
            member.start({"ETCD_NAME": member.name, "ETCD_INITIAL_ADVERTISE_PEER_URLS": urls[member.name],
                          "ETCD_INITIAL_CLUSTER": ",".join(map("=".join, urls.items()))})
            if second_is_late and member is self.members[0]:
                until("m1 has tried all names", lambda: "no quorum" in self.members[0].log_tail())
        self.cluster.wait_healthy(self.members, 40)

    def test_members_wait_for_a_slow_name_server(self):
        self.dns.delay, self.dns.ignored = 1.2, b"none"
        self.start_two_of_three()

    def test_a_name_without_a_response_holds_up_no_other(self):
        self.dns.delay, self.dns.ignored = 0, b"m3"
        self.start_two_of_three(second_is_late=True)

    def test_a_member_uses_the_last_address_while_the_name_gets_no_response(self):
        self.dns.delay, self.dns.ignored = 0, b"none"
        self.start_two_of_three()
        self.dns.ignored = b"m2"
        self.members[1].kill()
        self.members[1].start()
        self.cluster.wait_healthy(self.members, 40)


class MtuTest(servers.ClusterTest):
    def setUp(self):
        self.start(3)
        self.leader = until("a leader", lambda: next(filter(leads, self.members), None))
        self.follower = next(one for one in self.members if one is not self.leader)

    @contextlib.contextmanager
    def small_mtu_towards(self, member):
        subprocess.run(["nft", "add table inet mtu; add chain inet mtu in { type filter hook input priority 0; };"
                        f"add rule inet mtu in tcp dport {member.peer_port} meta length gt 1400 drop"], check=True)
        try:
            yield
        finally:
            subprocess.run(["nft", "delete table inet mtu"], check=True)

    def test_a_stalled_member_sends_the_clients_of_all_protocols_away_until_it_recovers(self):
        member = self.follower
        watch = request(member, "/v3/watch", '{"create_request": {"key": "aw=="}}', {"Grpc-Metadata-hasleader": "true"})
        watch.readline()
        wait = request(member, "/v2/keys/k?wait=true")
        session = wire.Session(member.zookeeper_port, 40_000)

        def session_is_closed():
            with contextlib.suppress(OSError):
                session.must(wire.GET, "/", False)
                return False
            return True

        with self.small_mtu_towards(member):
            until("a large write", lambda: V2(self.leader).call("PUT", "/k", value="x" * 5000)[0] < 300)
            self.assertIn(b"no leader", watch.read())
            self.assertEqual(wait.read(), b"")
            until("the session is closed", session_is_closed)
            self.assertEqual(V2(member).call("GET", "/k")[0], 500)
            self.assertIn(b"MTU", request(member, "/readyz").read())
            self.assertEqual(request(member, "/livez").status, 200)
            self.assertIn("header", json.load(request(member, "/v3/kv/range", '{"key": "aw==", "serializable": true}')))
        until("the member serves again", lambda: V2(member).call("GET", "/k")[0] == 200)


if __name__ == "__main__":
    if "KEELSON_IN_NAMESPACES" not in os.environ:
        os.environ["KEELSON_IN_NAMESPACES"] = "1"
        UNSHARE = ["unshare", "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]
        if not shutil.which("nft") or subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
            sys.exit(77)
        os.execvp("unshare", [*UNSHARE, sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    servers.main()
