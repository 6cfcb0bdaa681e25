"""Times, authors and reverts, as kvctl shows them for a real cluster.

    history_test.py BIN [OLD_BIN], from the repository's root

With OLD_BIN, the programs of a version that keeps no times, it also upgrades a cluster of those.
"""

import json
import os
import subprocess
import sys
import time

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first
from rolling_upgrade_test import newest_version, until_version  # noqa: E402

expect = deploy.expect


def fails(cluster, code, text, *arguments, members=None):
    done = subprocess.run([os.path.join(cluster.bin, "kvctl"), "--endpoints",
                           cluster.endpoints(members), *arguments],
                          capture_output=True, text=True, timeout=30)
    expect(f"{' '.join(arguments)} fails with: {text}",
           done.returncode == code and text in done.stderr, f"{done.returncode} {done.stderr}")


def versions(cluster, key, *flags, members=None):
    return json.loads(cluster.kvctl("history", key, "-o", "json", *flags, members=members))["versions"]


def put_later(cluster, key, value):
    """Puts a value until it has a later time than the version before it."""
    before = versions(cluster, key)[0].get("time")
    while versions(cluster, key)[0].get("time") == before:
        cluster.kvctl("put", key, value)


def value(cluster, key, *flags):
    return cluster.kvctl("get", key, "--print-value-only", *flags).strip()


def test_times(cluster):
    began = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime())
    for member in cluster.members:
        cluster.kvctl("put", "/t/a", "old", members=[member])
    old = versions(cluster, "/t/a")
    expect("a write through any member has the time and an author",
           all(began <= v["time"] and v["author"] == {"kind": "anonymous"} for v in old), old)
    expect("all members agree",
           all(versions(cluster, "/t/a", members=[m]) == old for m in cluster.members))
    then = old[0]["time"]
    put_later(cluster, "/t/a", "new")
    cluster.kvctl("put", "/t/b", "new")
    expect("get reads the past", value(cluster, "/t/a", "--at", then) == "old")
    expect("get reads the present", value(cluster, "/t/a", "--at", "now") == "new")
    expect("diff compares with the past",
           cluster.kvctl("diff", "--at", then).split() == ["~", "/t/a", "+", "/t/b"])
    exported = cluster.kvctl("export", "-", "--at", then)
    pairs = [json.loads(line) for line in exported.splitlines()[1:]]
    expect("export writes the past", [p["mod_revision"] for p in pairs] == [old[0]["mod_revision"]], pairs)
    fails(cluster, 1, "is in the future", "get", "/t/a", "--at", "2999-01-01")
    fails(cluster, 1, "recorded no times before", "get", "/t/a", "--at", "1h ago")
    fails(cluster, 2, "is not a time", "get", "/t/a", "--at", "soon")
    fails(cluster, 2, "exclude each other", "get", "/t/a", "--at", "now", "--rev", "2")
    return then


def test_revert(cluster, then):
    plan = cluster.kvctl("revert", "/t/", "--to", then, "--dry-run").split()
    expect("a dry run lists the changes", plan == ["~", "/t/a", "-", "/t/b"], plan)
    expect("and makes none", value(cluster, "/t/a") == "new")
    done = json.loads(cluster.kvctl("revert", "/t/", "--to", then, "-o", "json"))
    expect("a revert is one revision", done["revision"] == done["previous_revision"] + 1, done)
    expect("with the old keys", cluster.kvctl("get", "/t/", "--prefix").split() == ["/t/a", "old"])
    cluster.kvctl("revert", "/t/", "--to", str(done["previous_revision"]))
    expect("it can be undone", value(cluster, "/t/b") == "new")
    fails(cluster, 1, "has changed since", "revert", "/t/", "--to", then,
          "--if-unchanged-since", str(done["revision"]))
    fails(cluster, 1, "/keelson/", "revert", "/", "--to", then)
    cluster.kvctl("compact", str(done["revision"]))
    fails(cluster, 1, "compacted before", "revert", "/t/", "--to", then)


def test_large_revert(cluster):
    """The revert is too large for one step of the loop, so another thread applies it."""
    for start in range(0, 3000, 125):
        puts = "".join(f"put /big/{i} v\n" for i in range(start, start + 125))
        cluster.kvctl("txn", stdin=f"\n{puts}\n\n")
    good = versions(cluster, "/big/2999")[0]["mod_revision"]
    cluster.kvctl("del", "/big/", "--prefix")
    newest = versions(cluster, "/big/", "--prefix", "--limit", "3001")
    expect("the history of a prefix shows who deleted it",
           [(v["type"], v["mod_revision"]) for v in newest] == [("DELETE", good + 1)] * 3000 + [("PUT", good)]
           and all("author" in v and "key" in v for v in newest), newest[0])
    done = json.loads(cluster.kvctl("revert", "/big/", "--to", str(good), "-o", "json"))
    expect("3,000 keys return in one revision", len(done["changes"]) == 3000 and all(
        versions(cluster, key, members=[member])[0]["mod_revision"] == good + 2
        for key, member in zip(("/big/0", "/big/999", "/big/2999"), cluster.members)))


def test_backups(cluster):
    """Both kinds of snapshot file keep the times and the authors."""
    kept = versions(cluster, "/t/a")
    for save in (cluster.kvctl, cluster.etcdctl):
        path = os.path.join(cluster.directory, save.__name__ + ".db")
        save("snapshot", "save", path, members=cluster.members[:1])
        restored = deploy.Cluster(cluster.bin, preferred=(26379, 26479, 26579, 26380, 26480, 26580))
        restored.members = restored.members[:1]
        member = restored.members[0]
        try:
            cluster.run([restored.server, "snapshot", "restore", path, "--data-dir", member.data_dir,
                         "--name", member.name, "--initial-cluster", restored.initial_cluster(),
                         "--initial-advertise-peer-urls", f"http://127.0.0.1:{member.peer_port}"],
                        None, 30)
            restored.start()
            restored.wait_healthy()
            expect(f"the snapshot of {save.__name__} keeps the stamps",
                   versions(restored, "/t/a") == kept, versions(restored, "/t/a"))
        finally:
            restored.stop()


def test_users(cluster):
    root, ann = ("--user", "root:pw"), ("--user", "ann:pw")
    for command in ("user add root:pw", "role add root", "user grant-role root root",
                    "user add ann:pw", "role add ann", "user grant-role ann ann",
                    "role grant-permission ann readwrite /ann/ --prefix", "auth enable"):
        cluster.kvctl(*command.split())
    cluster.kvctl("put", "/ann/k", "1", *root)
    cluster.kvctl("put", "/ann/k", "2", *ann)
    good = str(versions(cluster, "/ann/k", *ann)[1]["mod_revision"])
    cluster.kvctl("revert", "/ann/", "--to", good, *ann)
    authors = [v["author"]["name"] for v in versions(cluster, "/ann/k", *ann)]
    expect("users are the authors", authors == ["ann", "ann", "root"], authors)
    fails(cluster, 1, "permission", "revert", "/t/", "--to", good, "--dry-run", *ann)


def test_upgrade(cluster):
    cluster.kvctl("put", "/u", "before")
    fails(cluster, 1, "needs a current kvd", "get", "/u", "--at", "now")
    cluster.server = os.path.join(cluster.bin, "kvd")
    for member in cluster.members:
        expect("no version has a time until the last member is upgraded", not any(
            "time" in v for m in cluster.members for v in versions(cluster, "/u", members=[m])))
        if member is cluster.members[1]:
            fails(cluster, 1, "every member", "revert", "/u", "--to", "1", members=cluster.members[:1])
        for other in cluster.members:
            cluster.kvctl("put", "/u", "during", members=[other])
        member.kill()
        member.start()
        cluster.wait_healthy()
    expect("the version rises", until_version(cluster.members, newest_version()))
    cluster.kvctl("put", "/u", "after")
    seen = [versions(cluster, "/u", members=[m]) for m in cluster.members]
    expect("all members agree, and only the last version has a time",
           seen[0] == seen[1] == seen[2] and ["time" in v for v in seen[0]] == [True] + [False] * 10,
           seen)


def test_all(cluster):
    expect("a new cluster decides on its version", until_version(cluster.members, newest_version()))
    test_revert(cluster, test_times(cluster))
    test_large_revert(cluster)
    test_backups(cluster)
    test_users(cluster)


def main():
    runs = [(None, test_all)] + [(os.path.join(old, "kvd"), test_upgrade) for old in sys.argv[2:]]
    for server, test in runs:
        cluster = deploy.Cluster(sys.argv[1], server, (25379, 25479, 25579, 25380, 25480, 25580))
        try:
            cluster.start()
            cluster.wait_healthy()
            test(cluster)
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
