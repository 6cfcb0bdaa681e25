"""What the tests of `kvd snapshot convert --to zookeeper` share: a tree with every kind of node."""

import os
import struct
import subprocess
import tempfile
import types
import zlib
from collections.abc import Sequence
from typing import Any

import servers
import wire
from wire import OPEN, Long, Session

EPHEMERAL, SEQUENTIAL, CONTAINER, TTL = 1, 2, 4, 5
MEMBER_FLAGS = ("--zookeeper-reap-interval=24h", "--snapshot-format=archive")
# The lower half of this zxid overflows soon after the backup.
IMPORTED_ZXID = 0x5_FFFF_F000
IMPORTED_SESSION = 0x0100_0000_1234_0001
TIMEOUT_MS = 15_000


def former(session_id: int, zxid: int = 0) -> Any:
    """Returns what a client knows of a session that ZooKeeper has opened."""
    state, password = session_id ^ 0xB3415C00 ^ 0x5DEECE66D, b""
    while len(password) < 16:
        state = (state * 0x5DEECE66D + 0xB) % 2**48
        password += struct.pack("<I", state >> 16)
    return types.SimpleNamespace(id=session_id, password=password, zxid=zxid)


def stored_node(path: str, data: str = "", counter: int = 0, owner: int = 0) -> tuple[Any, ...]:
    """The last change of ZooKeeper has touched the node's children."""
    return (path, data, Long(-1), Long(1), Long(1), Long(1000), Long(1000), 0, counter, 0, Long(owner), Long(IMPORTED_ZXID))


def import_tree(cluster: Any, more_nodes: Sequence[tuple[Any, ...]] = ()) -> None:
    """Gives the cluster what only ZooKeeper can create: a quota, and a session with its password."""
    nodes = [stored_node(""), stored_node("/zookeeper"), stored_node("/zookeeper/quota"),
             stored_node("/zookeeper/quota/limited"),
             stored_node("/zookeeper/quota/limited/zookeeper_limits", "count=-1,bytes=-1=;countHardLimit=2"),
             stored_node("/zookeeper/quota/limited/zookeeper_stats", "count=1,bytes=0"),
             stored_node("/limited"), stored_node("/old-lock", owner=IMPORTED_SESSION), *more_nodes]
    snapshot = b"ZKSN" + wire.pack(2, Long(-1), [(Long(IMPORTED_SESSION), TIMEOUT_MS)], [], *nodes, "/")
    record = wire.pack(Long(IMPORTED_SESSION), 1, Long(IMPORTED_ZXID), Long(1000), -1, wire.NO_NODE)
    files = {"snapshot": snapshot + wire.pack(Long(zlib.adler32(snapshot)), "/"),
             "log": b"ZKLG" + wire.pack(2, Long(0), Long(zlib.adler32(record)), record) + b"B"}
    directory = tempfile.mkdtemp(dir=cluster.directory)
    for kind, content in files.items():
        with open(os.path.join(directory, f"{kind}.{IMPORTED_ZXID:x}"), "wb") as file:
            file.write(content)
    servers.restore(cluster, directory)


def connect(port: int, **options: Any) -> Session:
    session = servers.until("a session", lambda: Session(port, **options), 120)
    if session.timeout:
        session.must(wire.AUTH, 0, "digest", "ann:one")
    return session


def fill(session: Session) -> None:
    for path, data in (("/app", "one"), ("/app/null", None), ("/app/empty", ""), ("/app-ü", bytes(range(256))),
                       ("/app/null/deep", "x"), ("/queue", ""), ("/limited/child", "12345")):
        session.must(wire.CREATE, path, data, OPEN, 0)
    session.must(wire.SET, "/app", "two", 0)
    session.must(wire.SET, "/", "root", -1)
    session.must(wire.CREATE, "/secret", "hidden", [(31, "auth", "")], 0)
    session.must(wire.SET_ACL, "/app/empty", [(1, "ip", "127.0.0.0/8"), (31, "auth", "")], 0)
    for _ in range(3):
        session.must(wire.CREATE, "/queue/n", "", OPEN, SEQUENTIAL)
    for number in (1, 2):
        session.must(wire.DELETE, f"/queue/n{number:010}", -1)
    session.must(wire.CONTAINER, "/container", "", OPEN, CONTAINER)
    session.must(wire.CREATE_TTL, "/brief", "", OPEN, TTL, Long(1))
    session.must(wire.CREATE_TTL, "/lasting", "", OPEN, TTL, Long(2**40 - 1))
    for parent in ("/container", "/brief"):
        session.must(wire.CREATE, f"{parent}/child", "", OPEN, 0)


def fill_with_many_acls(session: Session) -> None:
    """The ACLs exceed the writer's table, and the last nodes repeat those of the first."""
    session.must(wire.CREATE, "/acls", "", OPEN, 0)
    for number in range(620):
        session.send(wire.CREATE, f"/acls/{number:03}", "", [*OPEN, (1, "digest", f"{number % 600:015000}:x")], 0)
    assert not any(session.receive().error for _ in range(620))


def read_tree(session: Session) -> dict[str, Any]:
    """Leaves out the ephemeral nodes, and the two nodes whose data ZooKeeper maintains."""
    nodes, paths = {}, ["/"]
    while paths:
        path = paths.pop()
        if not path.endswith(("-lock", "/zookeeper/config", "/zookeeper_stats")):
            nodes[path] = (session.must(wire.GET, path, False), session.must(wire.GET_ACL, path))
            paths += [f"{path.rstrip('/')}/{name}" for name in session.must(wire.CHILDREN, path, False)[0]]
    return nodes


def changed_paths(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    return sorted(path for path in before.keys() | after.keys() if before.get(path) != after.get(path))


def save(cluster: Any) -> str:
    path = os.path.join(tempfile.mkdtemp(dir=cluster.directory), "keelson.db")
    cluster.etcdctl("snapshot", "save", path, members=cluster.members[:1])
    return path


def convert(cluster: Any, backup: str, out: str, *flags: str, **options: Any) -> subprocess.CompletedProcess[str]:
    return subprocess.run([cluster.server, "snapshot", "convert", backup, out, "--to", "zookeeper", *flags],
                          capture_output=True, text=True, check=False, **options)
