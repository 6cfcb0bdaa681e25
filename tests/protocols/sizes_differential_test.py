"""Draws sizes from 0 to beyond each limit, and compares the results of kvd with those of etcd and ZooKeeper.

    sizes_differential_test.py BIN [DRAWS [SEED [CLASSPATH]]]

One kvd serves the three protocols at the same time, over TLS and with users. Each scenario runs with the size 0, just below and
above its limit, and with DRAWS sizes in between. Without ZooKeeper's CLASSPATH, its scenarios only check their own results.
"""

import base64
import collections
import concurrent.futures
import contextlib
import http.client
import json
import os
import random
import shutil
import ssl
import sys
import tempfile

import servers
import wire
from wire import OPEN

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../bench/compare"))
from tls import Certificates  # noqa: E402: the path comes first

SKIPPED = 77
REFUSED = "refused"
REQUEST_BYTES, JUTE_BYTES, TXN_OPERATIONS = 1536 << 10, (1 << 20) - 1, 128
MANY_CHANGES = 8192  # From this size on, watchers read a revision from the history.
OVERHEAD = 1000  # The servers count the rest of a request differently.
# The protocols share the revisions of kvd.
LEFT_OUT = ("header", "create_revision", "mod_revision", "createdIndex", "modifiedIndex", "index", "expiration")

Server = collections.namedtuple("Server", "member zookeeper_port tls")


def plain(value):
    if isinstance(value, wire.Stat):
        return value.version, value.cversion, value.length, value.children
    if isinstance(value, dict):
        return {name: round(one, -3) if name == "ttl" else plain(one) for name, one in value.items() if name not in LEFT_OUT}
    return [plain(one) for one in value] if isinstance(value, (list, tuple)) else value


def b64(text):
    return base64.b64encode(text.encode()).decode()


def below(path):
    return {"key": b64(path + "/"), "range_end": b64(path + "0")}


def connect(server):
    if not server.tls:
        return http.client.HTTPConnection(server.member.endpoint, timeout=120)
    return http.client.HTTPSConnection(server.member.endpoint, timeout=120, context=server.tls)


class V3:
    def __init__(self, server):
        self.server, self.link, self.headers = server, connect(server), {}
        self.headers = {"Authorization": self.call("auth/authenticate", name="ann", password="secret")["token"]}

    def call(self, method, **body):
        self.link.request("POST", "/v3/" + method, json.dumps(body), self.headers)
        result = json.load(self.link.getresponse())
        if "code" in result:
            return REFUSED, result["code"], result["message"]
        return result

    def puts(self, path, numbers, **more):
        return self.call("kv/txn", success=[{"request_put": {"key": b64(f"{path}/{number}"), "value": b64("v" * 20), **more}}
                                            for number in numbers])

    def fill(self, path, count, **more):
        for first in range(0, count, TXN_OPERATIONS):
            assert "header" in self.puts(path, range(first, min(count, first + TXN_OPERATIONS)), **more)

    def value(self, path, size):
        put = {"key": b64(path), "value": b64("v" * size), "prev_kv": True}
        return self.call("kv/put", **put), self.call("kv/put", **put), self.call("kv/deleterange", key=b64(path), prev_kv=True)

    def key(self, path, size):
        return self.call("kv/put", key=b64(f"{path}/{'k' * size}")), self.call("kv/deleterange", **below(path), prev_kv=True)

    def operations(self, path, size):
        return self.puts(path, range(size)), self.call("kv/range", **below(path))

    def keys_of_a_transaction(self, path, size):
        self.fill(path, size)
        return self.call("kv/txn", success=[{"request_range": {**below(path), "sort_order": "DESCEND"}},
                                            {"request_delete_range": {**below(path), "prev_kv": True}}])

    def keys_of_a_watched_lease(self, path, size):
        lease = self.call("lease/grant", ID=size + 1, TTL=3600)["ID"]
        self.fill(path, size, lease=lease)
        with contextlib.closing(connect(self.server)) as link:
            link.request("POST", "/v3/watch", json.dumps({"create_request": {**below(path), "prev_kv": True}}), self.headers)
            stream, events = link.getresponse(), []
            assert json.loads(stream.readline())["result"]["created"]
            self.call("lease/revoke", ID=lease)
            while len(events) < size:
                events += json.loads(stream.readline())["result"]["events"]
        return events, self.call("kv/range", **below(path))

    scenarios = ((value, REQUEST_BYTES, OVERHEAD), (key, REQUEST_BYTES, OVERHEAD), (operations, TXN_OPERATIONS, 0),
                 (keys_of_a_transaction, MANY_CHANGES, 1), (keys_of_a_watched_lease, MANY_CHANGES, 1))


class V2(servers.V2):
    def __init__(self, server):
        super().__init__(server.member, {"Authorization": "Basic " + b64("ann:secret")})
        self.link = connect(server)

    def write(self, method, key, **parameters):
        status, index, body = self.call(method, key, **parameters)
        assert status >= 300 or index >= body["node"]["modifiedIndex"], f"X-Etcd-Index is {index}"
        return status, body

    def value(self, path, size):
        if self.write("PUT", path, value="v" * size)[0] >= 300:
            return REFUSED
        return (self.write("PUT", path, value="w" * size, ttl=5000), self.write("PUT", path, value="", prevValue="other"),
                self.write("DELETE", path))

    def levels(self, path, size):
        if self.write("PUT", path + "/d" * size, value="v")[0] >= 300:
            return REFUSED
        return self.call("GET", path, recursive="true")[2], self.write("DELETE", path, recursive="true")

    def files(self, path, size):
        self.write("PUT", path, dir="true")
        for number in range(size):
            self.write("PUT", f"{path}/{number}/a/b/c/d/e/f/g/h", value="v" * 500)
        return self.call("GET", path, recursive="true", sorted="true")[2], self.write("DELETE", path, recursive="true")

    scenarios = ((value, REQUEST_BYTES, OVERHEAD), (levels, 98, 0), (files, 250, 0))


class ZooKeeper:
    def __init__(self, server):
        self.server = server

    def session(self, path=None):
        session = wire.Session(self.server.zookeeper_port, 40_000, tls=self.server.tls)
        session.must(wire.AUTH, 0, "digest", "ann:secret")
        if path:
            session.must(wire.CREATE, path, None, [(31, "auth", "")], 0)
        return session

    def data(self, path, size):
        session = self.session(path)
        try:
            session.must(wire.SET, path, bytes(size), 0)
        except (ConnectionError, ssl.SSLError):
            assert size > JUTE_BYTES
            return REFUSED
        assert session.must(wire.GET, path, False)[0] == bytes(size)
        return session.must(wire.MULTI_READ, *wire.multi(*[(wire.GET, path, False)] * 3)), session.must(wire.SET, path, "", 1)

    def name(self, path, size):
        session, child = self.session(path), f"{path}/n{'n' * size}"
        try:
            assert session.must(wire.CREATE, child, None, OPEN, 0) == (child,)
        except (ConnectionError, ssl.SSLError):
            assert size > JUTE_BYTES
            return REFUSED
        return session.must(wire.CHILDREN2, path, False), session.must(wire.DELETE, child, 0)

    def acl(self, path, size):
        session = self.session(path)
        if session.call(wire.SET_ACL, path, [*OPEN, (1, "digest", "u" * (size + 1) + ":x")], 0).error:
            return REFUSED
        return session.must(wire.GET_ACL, path)

    def operations_of_a_multi(self, path, size):
        session, paths = self.session(path), [f"{path}/{number}" for number in range(size)]
        sets = [(wire.SET, one, "x", 0) for one in paths]
        results = []
        for steps in ([(wire.CREATE, one, None, OPEN, 0) for one in paths], [*sets, (wire.CHECK, path, 7)], sets):
            results += session.must(wire.MULTI, *wire.multi(*steps))
            assert len(results[-1]) == len(steps)
        return results, session.must(wire.CHILDREN2, path, False)

    def watched_ephemerals(self, path, size):
        owner, watcher = self.session(path), self.session()
        for number in range(size):
            owner.send(wire.CREATE, f"{path}/{number}", None, OPEN, 1)
        assert not any(owner.receive().error for _ in range(size))
        watcher.must(wire.ADD_WATCH, path, 1)
        owned = owner.must(wire.EPHEMERALS, path)[0]
        owner.must(wire.CLOSE)
        assert sorted(watcher.next_event()[1] for _ in range(size)) == owned
        return owned, watcher.must(wire.CHILDREN2, path, False)

    # A node that is created or deleted changes three keys.
    scenarios = ((data, JUTE_BYTES, OVERHEAD), (name, JUTE_BYTES, OVERHEAD), (acl, 16 << 10, 100),
                 (operations_of_a_multi, MANY_CHANGES // 3, 1), (watched_ephemerals, MANY_CHANGES // 3, 1))


ONLY_KVD_REFUSES = (V2.value, V2.levels, ZooKeeper.acl)  # The manual lists these limits.


def compare(protocol, ours, theirs, draws, seed):
    dice, count = random.Random(seed), 0
    for scenario, limit, margin in protocol.scenarios:
        drawn = (int((limit - margin) ** dice.random() ** 0.5) for _ in range(draws))
        for size in sorted({0, limit - margin, limit + margin + 1, *drawn}):
            count += 1
            path = f"/n{count}" if protocol is ZooKeeper else f"/{protocol.__name__}/n{count}"
            try:
                result = plain(scenario(protocol(ours), path, size))
                if size > limit and scenario in ONLY_KVD_REFUSES:
                    assert result == REFUSED
                elif theirs:
                    expected = plain(scenario(protocol(theirs), path, size))
                    assert result == expected, f"\nreference: {expected!s:.1000}\nkvd:       {result!s:.1000}"
            except Exception as error:
                error.add_note(f"seed {seed}, {scenario.__qualname__} of size {size}; kvd's log:\n{ours.member.log_tail(5)}")
                raise
    return count


def enable_users(cluster):
    for line in ("user add root:secret", "user add ann:secret", "role add app", "user grant-role ann app",
                 "role grant-permission app readwrite /V --prefix", "auth enable"):
        cluster.etcdctl("--command-timeout=30s", *line.split())


def run(binaries, draws=20, seed=1, classpath=None):
    with contextlib.ExitStack() as stack:
        files = Certificates(stack.enter_context(tempfile.TemporaryDirectory()))
        tls, tls_flags = ssl.create_default_context(cafile=files.path("ca.pem")), files.server_flags()[:4]
        etcd = stack.enter_context(servers.etcd("--bcrypt-cost=4"))
        kvd = stack.enter_context(servers.keelson(binaries, 1, "--bcrypt-cost=4", tls_flags=tls_flags))
        port = classpath and stack.enter_context(servers.zookeeper(classpath, files.directory, "zookeeper.forceSync=no"))
        for cluster in (etcd, kvd):
            enable_users(cluster)
        ours, theirs = Server(kvd.members[0], kvd.members[0].zookeeper_port, tls), Server(etcd.members[0], port, None)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            runs = [pool.submit(compare, protocol, ours, reference, draws, seed)
                    for protocol, reference in ((ZooKeeper, port and theirs), (V3, theirs), (V2, theirs))]
        return f"{sum(one.result() for one in runs)} sizes"


if __name__ == "__main__":
    if not shutil.which("etcd"):
        print("SKIPPED: the package etcd-server is missing")
        sys.exit(SKIPPED)
    print(run(sys.argv[1], *map(int, sys.argv[2:4]), *sys.argv[4:]))
