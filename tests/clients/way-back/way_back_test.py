"""ZooKeeper 3.8 and 3.9 start from a converted backup, alone and as an ensemble of three."""

import contextlib
import functools
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "../../protocols")]
import conversion  # noqa: E402: the path comes first
import servers  # noqa: E402
import wire  # noqa: E402
from conversion import EPHEMERAL, IMPORTED_SESSION, SEQUENTIAL, connect, former  # noqa: E402
from harness import expect, run_scenarios  # noqa: E402
from wire import OPEN  # noqa: E402

NODE_EXISTS, QUOTA_EXCEEDED = -110, -125
PROPERTIES = ("zookeeper.enforceQuota=true", "znode.container.checkIntervalMs=200")


def convert_a_tree(stack, flags):
    """Returns the converted directory, the tree, and the holder of a lock who began on Keelson."""
    cluster = stack.enter_context(servers.keelson(os.path.dirname(os.environ["SERVER"]), 1, *conversion.MEMBER_FLAGS))
    conversion.import_tree(cluster)
    holder = connect(cluster.members[0].zookeeper_port, timeout=conversion.TIMEOUT_MS)
    conversion.fill(holder)
    conversion.fill_with_many_acls(holder)
    holder.must(wire.CREATE, "/new-lock", "", OPEN, EPHEMERAL)
    tree, out = conversion.read_tree(holder), os.path.join(cluster.directory, "zookeeper")
    done = conversion.convert(cluster, conversion.save(cluster), out, *flags)
    expect("the backup is converted", done.returncode == 0, done.stderr)
    cluster.members[0].kill()
    return out, tree, holder


def await_deletion(session, *names):
    servers.until(f"{names} are deleted", lambda: not set(names) & set(session.must(wire.CHILDREN, "/", False)[0]))


def check_sessions(port, holder, keeps):
    """Returns the session that has been resumed, if any."""
    rival = connect(port, resumes=former(0, holder.zxid + 2**32))
    for lock in ("/old-lock", "/new-lock"):
        expect(f"{lock} is still held", rival.call(wire.CREATE, lock, "", OPEN, EPHEMERAL).error == NODE_EXISTS)
    expect("a session of Keelson has expired", connect(port, resumes=holder).timeout == 0)
    old = connect(port, resumes=former(IMPORTED_SESSION, holder.zxid))
    expect("a session of ZooKeeper goes on only if it is kept", bool(old.timeout) == keeps)
    return old if keeps else None


def check_behavior(port, session):
    expect("an ACL protects its node", wire.Session(port).call(wire.GET, "/secret", False).error == wire.NO_AUTH)
    name, = session.must(wire.CREATE, "/queue/n", "", OPEN, SEQUENTIAL)
    expect("the counter includes deleted children", name == "/queue/n0000000003", name)
    usage = session.must(wire.GET, "/zookeeper/quota/limited/zookeeper_stats", False)[0]
    expect("the quota counts a node from Keelson", usage.startswith(b"count=2,bytes=5"), usage)
    expect("the quota is enforced", session.call(wire.CREATE, "/limited/more", "", OPEN, 0).error == QUOTA_EXCEEDED)
    for path in ("/container/child", "/brief/child", "/acls/000", "/acls/601"):
        session.must(wire.DELETE, path, -1)
    for path in ("/acls/600", "/acls/001"):  # Each has the ACL of a deleted node under another number.
        session.must(wire.GET_ACL, path)
    await_deletion(session, "container", "brief")
    session.must(wire.EXISTS, "/lasting", False)


def way_back(classpath, size, keeps):
    with contextlib.ExitStack() as stack:
        out, tree, holder = convert_a_tree(stack, ["--keep-sessions"] if keeps else [])
        ports = servers.free_ports(size)
        with servers.zookeepers_from(classpath, out, ports, *PROPERTIES):
            session = check_sessions(ports[0], holder, keeps) or connect(ports[0])
            changed = conversion.changed_paths(tree, conversion.read_tree(session))
            expect("the tree is the same", not changed, changed)
            check_behavior(ports[0], session)
            await_deletion(session, "new-lock", *([] if keeps else ["old-lock"]))
            expect("a resumed session keeps its lock", not keeps or not session.call(wire.EXISTS, "/old-lock", False).error)
            later = conversion.read_tree(session)
        with servers.zookeepers_from(classpath, out, ports, *PROPERTIES):
            for port in ports:
                changed = conversion.changed_paths(later, conversion.read_tree(connect(port)))
                expect("every server has the tree after a restart", not changed, changed)
            return f"{len(tree)} znodes; {wire.four_letters(ports[0], 'srvr').split('-')[0]}"


def main():
    old, new = sys.argv[1:3]
    run_scenarios([(name, functools.partial(way_back, classpath, size, keeps)) for name, classpath, size, keeps in (
        ("3.8-standalone", old, 1, False), ("3.8-ensemble", old, 3, True),
        ("3.9-standalone", new, 1, True), ("3.9-ensemble", new, 3, False))])


if __name__ == "__main__":
    main()
