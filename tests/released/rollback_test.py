"""The previous release, this version, the previous release again, this version and the finalize, all under load.

    rollback_test.py BIN, from the repository's root
"""

import base64
import bisect
import collections
import contextlib
import http.client
import itertools
import json
import math
import os
import random
import signal
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

sys.path[:0] = ["tests", "tests/protocols"]
import servers  # noqa: E402: the path comes first
import wire  # noqa: E402
from lab.released import PREVIOUS, released_programs  # noqa: E402

# A write whose outcome is unknown has no revision, and never ends.
Call = collections.namedtuple("Call", "kind key value begin end revision")
BROKEN = (OSError, http.client.HTTPException)


def b64(text):
    return base64.b64encode(text.encode()).decode()


def post(member, path, **request):
    return urllib.request.urlopen(f"http://{member.endpoint}/v3/{path}", json.dumps(request).encode(), timeout=30)


def v3(member, path, **request):
    with post(member, path, **request) as response:
        return json.load(response)


def put(member, key, value):
    return value, int(v3(member, "kv/put", key=key, value=value)["header"]["revision"])


def get(member, key, _):
    response = v3(member, "kv/range", key=key)
    return response.get("kvs", [{}])[0].get("value"), int(response["header"]["revision"])


def create_v2(member, _, value):
    status, _, body = servers.V2(member).call("PUT", f"/load/{value}", value="x")
    if status != 201:
        raise ConnectionError(body)
    return value, body["node"]["modifiedIndex"]


def create_znode(member, _, value):
    """The session expires, with its ephemeral znode."""
    session = wire.Session(member.zookeeper_port, timeout=4000)
    session.call(wire.CREATE, f"/ephemeral-{value}", b"", wire.OPEN, 1)
    response = session.call(wire.CREATE2, f"/{value}", b"", wire.OPEN, 0)
    if response.error:
        raise ConnectionError(response)
    return value, response.body[1].czxid


def has_v2_node(member, value):
    status, _, body = servers.V2(member).call("GET", f"/load/{value}", quorum="true")
    if status not in (200, 404):
        raise ConnectionError(body)
    return status == 200


def has_znode(member, value):
    session = wire.Session(member.zookeeper_port, timeout=4000)
    error = session.call(wire.SYNC, "/").error or session.call(wire.EXISTS, f"/{value}", False).error
    if error not in (0, wire.NO_NODE):
        raise ConnectionError(error)
    return not error


READERS = {create_v2: has_v2_node, create_znode: has_znode}


class RollbackTest(servers.ClusterTest):
    def run_client(self, kind):
        while not self.stopping.is_set():
            key, value, begin = b64(f"k{random.randrange(3)}"), f"{next(self.numbers):08}", time.monotonic()
            if kind is put and value.endswith("0"):
                value *= 400  # After the finalize, the store keeps such a value apart.
            try:
                value, revision = kind(random.choice(self.members), key, value)
                self.calls.append(Call(kind, key, value, begin, time.monotonic(), revision))
            except BROKEN:
                self.unknown[value] = Call(kind, key, value, begin, math.inf, None)
                continue
            if kind in READERS:
                with contextlib.suppress(*BROKEN):
                    self.read_back[kind, READERS[kind](random.choice(self.members), value)] += 1

    @contextlib.contextmanager
    def load(self):
        self.calls, self.unknown, self.numbers, self.stopping = [], {}, itertools.count(), threading.Event()
        self.read_back = collections.Counter()  # By the kind of write, and whether the read has found it.
        with ThreadPoolExecutor(6) as pool:
            clients = [pool.submit(self.run_client, kind) for kind in (put, put, get, get, create_v2, create_znode)]
            try:
                yield
            finally:
                self.stopping.set()
            for client in clients:
                client.result()

    def await_progress(self):
        before = len(self.calls)
        servers.until("all kinds of calls succeed", lambda: len(self.calls) > before + 500 and
                      len({call.kind for call in self.calls[before:]}) == 4)

    def end_a_large_lease(self, member):
        lease = v3(member, "lease/grant", TTL=600)["ID"]
        for first in range(0, 20_000, 2000):
            v3(member, "kv/txn", success=[{"request_put": {"key": b64(f"leased/{number}"), "value": "A" * 400, "lease": lease}}
                                          for number in range(first, first + 2000)])
        for number in range(36):  # The members flush, so that the other version must read their tables.
            v3(member, "kv/put", key=b64(f"large/{number % 4}"), value="A" * 1_300_000)
        return int(v3(member, "lease/revoke", ID=lease)["header"]["revision"])

    def install(self, programs):
        self.cluster.server = os.path.join(programs, "kvd")
        for member, how in zip(self.members, (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL)):
            member.kill(how)
            self.await_progress()
            member.start()
            self.cluster.wait_healthy(seconds=60)
            self.expect_equal_members(self.end_a_large_lease(member))

    def expect_equal_members(self, revision):
        hashes = {servers.until("a hash", lambda: v3(member, "maintenance/hashkv", revision=revision)["hash"])
                  for member in self.members}
        self.assertEqual(len(hashes), 1)
        self.assertEqual(self.cluster.kvctl("alarm", "list").strip(), "")

    def stored_puts(self):
        """Returns the revisions and values of each key, in order."""
        _, last = put(self.members[0], b64("k9"), "")
        stored = collections.defaultdict(list)
        with post(self.members[0], "watch", create_request={"key": b64("k0"), "range_end": b64("k:"), "start_revision": 1}) as stream:
            for pair in (event["kv"] for line in stream for event in json.loads(line)["result"].get("events", [])):
                if int(pair["mod_revision"]) == last:
                    return stored
                stored[pair["key"]].append((int(pair["mod_revision"]), pair["value"]))
        self.fail("the watch has ended early")

    def expect_linearizable(self, calls, stored):
        """The order of the revisions must explain every response, and agree with real time."""
        revisions = [call.revision for call in calls if call.kind is not get]
        self.assertEqual(len(revisions), len(set(revisions)), "two writes have the same revision")
        acknowledged = {(call.revision, call.value) for call in calls if call.kind is put}
        found = set(itertools.chain(*stored.values()))
        self.assertEqual(acknowledged - found, set(), "acknowledged puts are lost")
        self.assertEqual(len(found), len({value for _, value in found}), "a put was applied twice")
        calls = calls + [self.unknown[value]._replace(revision=revision) for revision, value in found - acknowledged]
        latest_begin = 0
        for call in sorted(calls, key=lambda call: (call.revision, call.kind is get, call.begin)):
            self.assertGreaterEqual(call.end, latest_begin, f"{call} ended before an earlier call began")
            latest_begin = max(latest_begin, call.begin)
            if call.kind is get:
                count = bisect.bisect_left(stored[call.key], (call.revision + 1,))
                self.assertEqual(call.value, stored[call.key][count - 1][1] if count else None, call)

    def expect_all_nodes(self):
        for member in self.members:
            znodes = wire.Session(member.zookeeper_port).must(wire.CHILDREN, "/", False)[0]
            nodes = servers.V2(member).call("GET", "/load", quorum="true")[2]["node"]["nodes"]
            for kind, names in ((create_znode, znodes), (create_v2, [node["key"].split("/")[-1] for node in nodes])):
                self.assertEqual({call.value for call in self.calls if call.kind is kind} - set(names), set())

    def test_the_check_rejects_wrong_histories(self):
        puts, stored = [Call(put, "k", "a", 0, 1, 2), Call(put, "k", "b", 2, 3, 3)], {"k": [(2, "a"), (3, "b")]}
        self.expect_linearizable([*puts, Call(get, "k", "a", 2, 5, 2)], stored)
        for fault, call in {"an old revision": Call(get, "k", "a", 4, 5, 2), "an old value": Call(get, "k", "a", 4, 5, 3),
                            "a lost put": Call(put, "k", "c", 4, 5, 4), "a reused revision": Call(create_v2, "", "c", 4, 5, 3)}.items():
            with self.assertRaises(AssertionError, msg=fault):
                self.expect_linearizable([*puts, call], stored)

    def test_an_upgrade_is_taken_back_and_repeated_without_losing_anything(self):
        previous, today = released_programs(PREVIOUS), os.path.abspath(sys.argv[1])
        self.cluster = self.enterContext(servers.keelson(str(previous), 3, "--max-txn-ops=2000"))
        self.cluster.bin, self.members = today, self.cluster.members
        with self.load():
            self.await_progress()
            for programs in (today, previous, today):
                self.install(programs)
            self.assertIn("is finalized", self.cluster.kvctl("upgrade", "--finalize"))
            self.install(today)
        self.expect_linearizable(self.calls, self.stored_puts())
        self.assertEqual(set(self.read_back), {(kind, True) for kind in READERS}, "a read has missed an acknowledged node")
        self.expect_all_nodes()
        print(f"{len(self.calls)} acknowledged calls, {len(self.unknown)} without a result, {self.read_back.total()} nodes read back")


if __name__ == "__main__":
    servers.main()
