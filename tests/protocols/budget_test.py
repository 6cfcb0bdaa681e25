"""Clients of all protocols share one budget of memory and time."""

import base64
import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import re
import signal
import socket
import subprocess
import sys
import threading
import urllib.error
import urllib.request

import servers
import wire
from raw_grpc import Channel, below, message, puts

VALUE = b"v" * 100_000
RANGE_AS_JSON = json.dumps({"key": base64.b64encode(b"/a/").decode(), "range_end": base64.b64encode(b"/a0").decode()})
MAX_GROWTH_MB = 300


class Member(servers.ClusterTest):
    flags = ("--client-threads=0",)

    def setUp(self):
        self.start(1, *self.flags)
        self.member = self.members[0]
        self.port = self.member.client_port
        self.client = Channel(self.port)
        self.client.fill(b"/a/", 80, VALUE)
        self.before = self.peak_mb()

    def peak_mb(self):
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{self.member.process.pid}/status").read_text())[1]) >> 10

    def fetch(self, path, body=None):
        with urllib.request.urlopen(f"http://{self.member.endpoint}{path}", body, timeout=120) as response:
            return response.read()

    def metric(self, name):
        self.assertLess(self.peak_mb() - self.before, MAX_GROWTH_MB)
        found = re.search(rf"^{name} (\S+)", self.fetch("/metrics").decode(), re.M)
        return found and float(found[1])

    def unread(self, method, request, calls, last=True):
        channel = Channel(self.port, window=0)
        for _ in range(calls):
            channel.start(method, request, last)
        return channel

    def unread_http(self, request):
        link = self.enterContext(socket.create_connection(("127.0.0.1", self.port), timeout=120))
        link.sendall(request.encode())
        return link

    def expect_eviction_and_service(self):
        servers.until("a client is evicted", lambda: self.metric("keelson_client_connections_evicted_total"))
        self.assertIn(b"small", self.client.call("KV/Put", message({1: b"k", 2: b"small"})) +
                      self.client.call("KV/Range", message({1: b"k"})))

    def expect_all_memory_back(self):
        servers.until("no memory is held", lambda: self.metric("keelson_client_memory_bytes") == 0)


class MemoryTest(Member):
    def test_unread_responses_of_all_protocols_share_one_limit(self):
        sessions = [wire.Session(self.member.zookeeper_port) for _ in range(10)]
        sessions[0].must(wire.CREATE, "/z", VALUE * 10, wire.OPEN, 0)
        links = []
        for session in sessions:
            session.send(wire.MULTI_READ, *wire.multi(*[(wire.GET, "/z", False)] * 10))
            links += [session.link, self.unread_http("GET /v2/keys/a HTTP/1.1\r\nHost: a\r\n\r\n"), self.unread_http(
                f"POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nContent-Length: {len(RANGE_AS_JSON)}\r\n\r\n{RANGE_AS_JSON}")]
        channels = [self.unread("KV/Range", below(b"/a/"), 15) for _ in range(10)]
        self.expect_eviction_and_service()
        channels.clear()
        for link in links:
            link.close()
        self.expect_all_memory_back()

    def test_a_large_read_succeeds_beside_clients_that_never_read(self):
        channels = [self.unread("KV/Range", message({1: b"/a/00000001"}), 400) for _ in range(20)]
        self.expect_eviction_and_service()
        self.assertGreater(len(self.client.call("KV/Range", below(b"/a/"))), 80 * len(VALUE))
        channels.clear()
        self.expect_all_memory_back()

    def test_a_client_that_reads_gets_more_responses_than_fit(self):
        for _ in range(60):
            self.client.start("KV/Range", below(b"/a/") + message({5: 2}))
        for response in itertools.islice(self.client.responses(), 60):
            self.assertGreater(len(response), 80 * len(VALUE))
        self.expect_all_memory_back()


class MemoryWithClientThreadsTest(MemoryTest):
    flags = ("--client-threads=2",)


class FlowTest(Member):
    def test_the_gateway_delays_responses_that_do_not_fit(self):
        with concurrent.futures.ThreadPoolExecutor(40) as pool:
            sizes = set(pool.map(lambda _: len(self.fetch("/v3/kv/range", RANGE_AS_JSON.encode())), range(40)))
        self.assertEqual(len(sizes), 1)
        self.expect_all_memory_back()

    def test_a_client_does_not_wait_for_a_backlog_of_listings_that_nobody_reads(self):
        for _ in range(300):
            self.unread_http("GET /v2/keys/a HTTP/1.1\r\nHost: a\r\n\r\n")
        self.expect_eviction_and_service()
        self.assertIn(VALUE, self.client.call("KV/Range", message({1: b"/a/00000001"})))
        self.assertIn(VALUE, self.client.call("KV/Range", below(b"/a/0000000")))
        self.assertLess(self.metric("keelson_client_connections_evicted_total"), 150)

    def test_more_large_requests_than_fit_are_slowed_and_not_refused(self):
        for _ in range(300):
            self.client.start("KV/DeleteRange", message({1: VALUE * 10}))
        self.assertEqual(len(list(itertools.islice(self.client.responses(), 300))), 300)
        self.expect_all_memory_back()

    def test_incomplete_requests_share_the_limit(self):
        links = [self.unread_http("POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 4000000\r\n\r\n") for _ in range(150)]
        left = dict.fromkeys(links, memoryview(bytes(3_900_000)))

        def send_more():
            for link, rest in left.items():
                with contextlib.suppress(OSError):
                    link.setblocking(False)
                    left[link] = rest[link.send(rest):]
            return self.metric("keelson_client_connections_evicted_total")
        servers.until("a client is evicted", send_more)
        for link in links:
            link.close()
        self.expect_all_memory_back()

    def test_watches_that_have_waited_for_memory_miss_no_event(self):
        watcher = Channel(self.port)
        for _ in range(200):
            watcher.start("Watch/Watch", message({1: message({1: b"w"})}), last=False)
        responses = watcher.responses()
        list(itertools.islice(responses, 200))
        for _ in range(10):
            self.client.start("KV/Put", message({1: b"w", 2: VALUE}))
        list(itertools.islice(self.client.responses(), 10))
        events = 0
        while events < 2000:
            events += len(next(responses)) // len(VALUE)
        self.assertEqual(events, 2000)

    def test_a_sort_that_needs_too_much_memory_is_refused(self):
        by_value = {"request_range": json.loads(RANGE_AS_JSON) | {"sort_target": "VALUE", "keys_only": True}}
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.fetch("/v3/kv/txn", json.dumps({"success": [by_value] * 100}).encode())
        self.assertIn(b"sorting this range needs more than 128 MiB", refusal.exception.read())
        self.expect_all_memory_back()

    def test_long_zookeeper_reads_are_complete(self):
        session = wire.Session(self.member.zookeeper_port)
        session.must(wire.CREATE, "/p", b"data", wire.OPEN, 0)
        names = [f"{i:04}" for i in range(2500)]
        for first in range(0, len(names), 100):
            session.must(wire.MULTI, *wire.multi(*[(wire.CREATE, f"/p/{name}", b"", wire.OPEN, 1) for name in names[first:first + 100]]))
        data, stat = session.must(wire.GET, "/p", False)
        self.assertEqual(session.must(wire.CHILDREN2, "/p", False), (names, stat))
        self.assertEqual(session.must(wire.EPHEMERALS, "/p/1"), ([f"/p/{name}" for name in names[1000:2000]],))
        reads = [(wire.CHILDREN, "/p", False), *[(wire.GET, "/p", False)] * 70] * 3
        self.assertEqual(session.must(wire.MULTI_READ, *wire.multi(*reads))[0],
                         [(wire.CHILDREN, 0, names), *[(wire.GET, 0, data, stat)] * 70] * 3)


class LeakTest(Member):
    def test_a_connection_that_leaks_watches_is_refused_until_it_cancels_one(self):
        create = message({1: message({1: VALUE * 10})})
        stream, responses = self.client.start("Watch/Watch", create, last=False), self.client.responses()
        next(responses)

        def ask(request):
            self.client.send(stream, request)
            return next(responses)
        self.assertTrue(any(b"watches take more than 256 MiB" in ask(create) for _ in range(300)))
        self.assertNotIn(b"MiB", Channel(self.port).call("Watch/Watch", create))
        ask(message({2: message({1: 1})}))
        self.assertNotIn(b"MiB", ask(create))


class AbandonedWritesTest(servers.ClusterTest):
    def test_writes_that_wait_for_their_turn_are_dropped_when_the_client_leaves(self):
        self.start(2, "--client-threads=0", "--election-timeout=3000")
        port, other = self.members[0].client_port, self.members[1].process
        leaving, staying = Channel(port), Channel(port)
        other.send_signal(signal.SIGSTOP)
        self.addCleanup(other.send_signal, signal.SIGCONT)
        for _ in range(400):
            leaving.start("KV/Txn", puts([b"%d" % i for i in range(128)], b""))
        leaving.start("KV/Put", message({1: b"k", 2: b"abandoned"}))
        leaving.call("KV/Range", message({1: b"k", 7: 1}))
        leaving.link.shutdown(socket.SHUT_WR)
        leaving.input.read()
        leaving.input.close()
        leaving.link.close()
        other.send_signal(signal.SIGCONT)
        for _ in range(400):  # Each put gives the backlog a turn.
            staying.call("KV/Put", message({1: b"other"}))
        self.assertNotIn(b"abandoned", staying.call("KV/Range", message({1: b"k"})))


class TopTest(Member):
    def kvctl(self, *words):
        return subprocess.run([f"{sys.argv[1]}/kvctl", "--endpoints", self.member.endpoint, *words],
                              capture_output=True, text=True, check=True).stdout

    def test_top_names_the_heaviest_client_and_the_prefixes_of_all_protocols(self):
        session, v2, done = wire.Session(self.member.zookeeper_port), servers.V2(self.member), threading.Event()

        def load():
            while not done.wait(0.01):
                self.client.call("KV/Range", message({1: b"/a/00000001"}))
                session.call(wire.EXISTS, "/zk/one/two/three", False)
                v2.call("GET", "/old/key")

        def measure():
            member = json.loads(self.kvctl("top", "--once", "-o", "json"))["members"][0]
            return len(member["prefixes"]) == 3 and member
        self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(load)
        self.addCleanup(done.set)
        top = servers.until("all requests fall into one measurement", measure)
        self.assertEqual(top["prefixes"][0]["prefix"], "/a/")
        self.assertEqual({one["prefix"] for one in top["prefixes"]}, {"/a/", "/zk/one/", "/old/"})
        heaviest = max(top["clients"], key=lambda one: one["bytes_per_second"])
        self.assertEqual(heaviest["address"], f"127.0.0.1:{self.client.link.getsockname()[1]}")

    def test_top_shows_clients_to_root_only(self):
        for command in ("user add root:r", "user grant-role root root", "user add ann:a", "auth enable"):
            self.kvctl(*command.split())
        self.assertIn("CLIENT", self.kvctl("top", "--once", "--user", "root:r"))
        shown = self.kvctl("top", "--once", "--user", "ann:a")
        self.assertIn("need the role root", shown)
        self.assertIn("leader", shown)
        self.assertNotIn("CLIENT", shown)


if __name__ == "__main__":
    servers.main()
