"""Sends the same random requests to ZooKeeper and to kvd, and compares all responses and events.

    zookeeper_differential_test.py BIN CLASSPATH [OPERATIONS [SEED]]

At the end, kvd imports ZooKeeper's data directory, and the two trees are compared.
"""

import base64
import collections
import hashlib
import random
import re
import sys
import tempfile

import servers
import wire
from wire import Long

USERS = ("ann:one", "bob:two")
SUPER = "super:three"
WRITES = (wire.CREATE, wire.CREATE2, wire.CONTAINER, wire.CREATE_TTL, wire.DELETE, wire.SET, wire.SET_ACL,
          wire.MULTI, wire.CLOSE)
ODD_PATHS = ("/", "", "a", "/a/", "//a", "/a/.", "/a/../b", "/a\x01", "/a/\u00e9", "/zookeeper", "/zookeeper/quota")


def digest(login):
    return login.split(":")[0] + ":" + base64.b64encode(hashlib.sha1(login.encode()).digest()).decode()


class Requests:
    """Draws requests. `made` are the sequential nodes, whose names only the server knows."""

    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.made = collections.deque(maxlen=30)

    def path(self):
        choice = self.dice.random()
        if choice < 0.04:
            return self.dice.choice(ODD_PATHS)
        if choice < 0.15 and self.made:
            return self.dice.choice(self.made)
        return "".join("/" + self.dice.choice("abc") for _ in range(self.dice.choice((1, 1, 2, 2, 2, 3))))

    def acl(self):
        ids = (("world", "anyone"), ("auth", ""), ("ip", "127.0.0.0/8"), ("ip", "10.1.2.3"), ("ip", "bad"),
               ("digest", digest(USERS[0])), ("digest", "bad"), ("world", "bad"), ("other", "x"), ("sasl", "ann"))
        if self.dice.random() < 0.8:
            return wire.OPEN
        return [(self.dice.randrange(32), *self.dice.choice(ids)) for _ in range(self.dice.randrange(4))]

    def data(self):
        return self.dice.choice((None, b"", self.dice.randbytes(self.dice.randrange(1, 40))))

    def version(self):
        return self.dice.choice((-1, -1, -1, 0, 1, 2))

    def create(self):
        opcode, flags = self.dice.choice((
            *[(wire.CREATE, 0), (wire.CREATE2, 0)] * 3, (wire.CREATE, 1), (wire.CREATE2, 1), (wire.CREATE, 3),
            (wire.CREATE2, 3), (wire.CREATE, 2), (wire.CONTAINER, 4), (wire.CREATE_TTL, 5), (wire.CREATE_TTL, 6),
            (wire.CREATE, 9), (wire.CREATE, 5)))
        ttl = (Long(self.dice.choice((10**9, 10**9, 0))),) if opcode == wire.CREATE_TTL else ()
        return (opcode, self.path(), self.data(), self.acl(), flags, *ttl)

    def write(self):
        return self.dice.choice((self.create(), (wire.DELETE, self.path(), self.version()),
                                 (wire.SET, self.path(), self.data(), self.version())))

    def any(self):
        dice, path = self.dice, self.path()
        steps = [dice.choice((self.write(), (wire.CHECK, self.path(), self.version()))) for _ in range(dice.randrange(4))]
        reads = [(dice.choice((wire.GET, wire.CHILDREN)), self.path(), False) for _ in range(dice.randrange(1, 4))]
        choices = (
            (40, self.write()), (10, (wire.MULTI, *wire.multi(*steps))), (3, (wire.MULTI_READ, *wire.multi(*reads))),
            (25, (dice.choice((wire.EXISTS, wire.GET, wire.CHILDREN, wire.CHILDREN2)), path, dice.random() < 0.5)),
            (8, (dice.choice((wire.GET_ACL, wire.SYNC, wire.EPHEMERALS, wire.DESCENDANTS)), path or "/")),
            (4, (wire.SET_ACL, path if path != "/" else "/a", self.acl(), self.version())),
            (2, (wire.ADD_WATCH, path, dice.randrange(2))),
            (5, (dice.choice((wire.CHECK_WATCHES, wire.REMOVE_WATCHES)), path, dice.randint(1, 5))),
            (0.5, (wire.AUTH, 0, "digest", dice.choice(USERS))), (0.5, (wire.WHO_AM_I,)), (1, (wire.CLOSE,)))
        return dice.choices([one for _, one in choices], [weight for weight, _ in choices])[0]


class Server:
    """Replaces each zxid by the number of the request that has caused it, and each session by its place."""

    def __init__(self, port):
        self.port, self.causes = port, {}
        self.sessions = [self.open(place) for place in range(4)]

    def open(self, place):
        session = wire.Session(self.port, 40_000)
        if place == 0:  # It undoes the ACLs that would lock everybody out.
            session.must(wire.AUTH, 0, "digest", SUPER)
        return session

    def plain(self, value):
        if isinstance(value, wire.Stat):
            owners = {session.id: f"session {place}" for place, session in enumerate(self.sessions)}
            return value._replace(
                ctime=value.mtime >= value.ctime, mtime=None, owner=owners.get(value.owner, value.owner),
                **{name: self.causes.get(getattr(value, name)) for name in ("czxid", "mzxid", "pzxid")})
        if isinstance(value, wire.Event):
            return value._replace(zxid=self.causes.get(value.zxid))
        return [self.plain(one) for one in value] if isinstance(value, (list, tuple)) else value

    def perform(self, number, place, request):
        response = self.sessions[place].call(*request)
        if request[0] == wire.CLOSE:
            self.sessions[place] = self.open(place)
        if request[0] in WRITES:
            self.causes.setdefault(response.zxid, number)
            for session in self.sessions:
                session.must(wire.PING)
        events = [self.plain(session.events) for session in self.sessions]
        for session in self.sessions:
            session.events.clear()
        if request[0] == wire.CLOSE:  # ZooKeeper deletes a session's nodes in no order.
            events = [sorted(one) for one in events]
        return response.error, self.plain(response.body), events


def tree_of(port):
    session = wire.Session(port)
    session.must(wire.AUTH, 0, "digest", SUPER)
    nodes, paths = {}, ["/"]
    while paths:
        path = paths.pop()
        nodes[path] = (session.must(wire.GET, path, False), session.must(wire.GET_ACL, path))
        paths += [f"{path.rstrip('/')}/{name}" for name in session.must(wire.CHILDREN, path, False)[0]]
    return nodes


def monitoring_of(port):
    """Returns the forms of the lines of the four-letter words, and the values that both servers share."""
    forms = {word: {re.sub(r"(?<=version: ).*|0x\w+|[\d.]+|(?<=lop=)\w+", "N", line)
                    for line in wire.four_letters(port, word).split("\n")} for word in ("stat", "cons")}
    metrics = dict(line.split("\t") for line in wire.four_letters(port, "mntr").splitlines())
    return forms, wire.four_letters(port, "gtmk"), metrics["zk_ephemerals_count"], metrics["zk_global_sessions"]


def compare(ports, operations, seed):
    requests, pair, counts = Requests(seed), [Server(port) for port in ports], collections.Counter()
    for number in range(operations):
        place, request = requests.dice.randrange(4), requests.any()
        theirs, ours = (server.perform(number, place, request) for server in pair)
        assert theirs == ours, (f"seed {seed}, request {number} of session {place}: {request}\n"
                                f"ZooKeeper: {theirs}\nkvd:       {ours}")
        if request[0] in (wire.CREATE, wire.CREATE2, wire.CREATE_TTL) and not ours[0] and ours[1][0] != request[1]:
            requests.made.append(ours[1][0])
        counts.update(succeeded=not ours[0], events=sum(map(len, ours[2])))
    theirs, ours = map(monitoring_of, ports)
    assert theirs == ours, f"ZooKeeper: {theirs}\nkvd:       {ours}"
    return pair, counts


def run(binaries, classpath, operations=20_000, seed=1):
    flags = (f"--zookeeper-super-digest={digest(SUPER)}", "--zookeeper-reap-interval=24h")
    properties = (f"zookeeper.DigestAuthenticationProvider.superDigest={digest(SUPER)}", "zookeeper.forceSync=no",
                  "znode.container.checkIntervalMs=86400000", "zookeeper.snapCount=1000", "zookeeper.preAllocSize=64",
                  "zookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
    with tempfile.TemporaryDirectory() as directory, servers.keelson(binaries, 1, *flags) as cluster:
        member = cluster.members[0]
        with servers.zookeeper(classpath, directory, *properties) as port:
            _open_sessions, counts = compare((port, member.zookeeper_port), operations, seed)
            theirs = tree_of(port)
        servers.restore(cluster, directory)
        ours = tree_of(member.zookeeper_port)
    for path in sorted({*theirs, *ours}):
        assert theirs.get(path) == ours.get(path), f"{path} is {theirs.get(path)}, and imported {ours.get(path)}"
    return f"{operations} requests, {counts['succeeded']} without an error, {counts['events']} events, {len(ours)} nodes imported"


if __name__ == "__main__":
    print(run(*sys.argv[1:3], *map(int, sys.argv[3:])))
