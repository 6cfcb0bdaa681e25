"""etcd works on the files that kvd sends it: etcd_file_test.py BIN [--etcd PROGRAM].

Run from the repository's root. For each shape of data, `etcdctl snapshot save` fetches a file from
kvd. etcd restores it, changes, deletes and compacts everything, and starts again.
KEELSON_ETCD_SHAPES=N adds N random shapes. Exits with 77 if Debian's etcd is not installed.
"""

import argparse
import json
import os
import random
import shutil
import sys
import tempfile
from pathlib import Path

from etcd_backup_test import SKIPPED, Server, content, deploy, encode, run, same

# The sizes of the values. A branch page holds 123 children, and these shapes need just a few more
# than a whole number of such pages.
SHAPES = [[3950] * 123 + [100], [3950] * 246 + [100, 100]]


def random_shape(dice):
    size = dice.choice([0, 100, 1000, 2000, 3950, 4030, 9000])
    count = dice.choice([dice.randrange(1, 10), 123 * dice.randrange(1, 7) + dice.randrange(-3, 7)])
    spread = dice.choice([1, 1, 4000])
    return [size + dice.randrange(spread) for _ in range(count)]


def restore(program, backup, server):
    run(*program, "snapshot", "restore", backup, "--name=m1", f"--data-dir={server.directory}",
        f"--initial-cluster=m1={server.peer}", f"--initial-advertise-peer-urls={server.peer}")


def save(server, path):
    run("etcdctl", f"--endpoints={server.client}", "snapshot", "save", path)


def compact(server):
    server.call("kv/compaction", {"revision": str(server.revision()), "physical": True})


def change_everything(server, keys):
    """The last key goes first, which makes bbolt merge the last pages."""
    server.call("kv/deleterange", {"key": encode(keys[-1])})
    compact(server)
    for first in range(0, len(keys), 100):
        server.put([(key, "changed") for key in keys[first:first + 100]])
        compact(server)
    server.call("kv/deleterange", {"key": encode("k"), "rangeEnd": encode("l")})
    compact(server)
    server.call("maintenance/defragment", {})
    server.call("auth/user/add", {"name": "added by etcd", "password": "p"})


def check(shape, kvd, etcd, tool, here):
    ports = deploy.free_ports(range(31220, 31224))
    own, theirs = Server(kvd, here / "kvd", ports[0:2]), Server(etcd, here / "etcd", ports[2:4])
    keys = [f"k{number:05}" for number in range(len(shape))]
    with own.running():
        own.put([("\0", "the smallest key")])
        for first in range(0, len(shape), 100):
            own.put([(key, "v" * size) for key, size in list(zip(keys, shape))[first:first + 100]])
        if len(shape) % 3 == 1:
            compact(own)
        revision, expected = own.revision(), content(own, 0)
        save(own, here / "kvd.db")
    same(revision, json.loads(run(*tool, "snapshot", "status", here / "kvd.db", "-w", "json"))["revision"])
    restore(tool, here / "kvd.db", theirs)
    with theirs.running():
        assert content(theirs, 0) == expected
        change_everything(theirs, keys)
    with theirs.running():
        same(expected[:1], content(theirs, 0))
        save(theirs, here / "etcd.db")
    run(*tool, "snapshot", "status", here / "etcd.db")
    # The file still has Keelson's extras, which know nothing of the new user.
    back = Server(kvd, here / "back", ports[0:2])
    restore([kvd], here / "etcd.db", back)
    with back.running():
        same(expected[:1], content(back, 0))
        same(["added by etcd"], back.call("auth/user/list", {})["users"])


def check_archives(kvd, here):
    """kvctl always gets the archive, and the flag gives it to etcdctl, too."""
    ports = deploy.free_ports(range(31220, 31222))
    with Server(kvd, here / "kvd", ports).running() as server:
        run(Path(kvd).with_name("kvctl"), f"--endpoints={server.client}", "snapshot", "save", here / "a")
        save(server, here / "etcd.db")
    with Server(kvd, here / "kvd", ports, "--snapshot-format=archive").running() as server:
        save(server, here / "b")
    for name in ("a", "b"):
        same(b"KEELSNAP", (here / name).read_bytes()[:8])
    # Scripts that convert what etcdctl has saved keep working.
    run(kvd, "snapshot", "convert", here / "etcd.db", here / "converted.db")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=Path)
    parser.add_argument("--etcd", default=shutil.which("etcd"))
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    if options.etcd is None or shutil.which("etcdctl") is None:
        print("SKIPPED: etcd-server and etcd-client are not installed")
        return SKIPPED
    tool = ["etcdctl"] if options.etcd == shutil.which("etcd") else [options.etcd, "util"]
    with tempfile.TemporaryDirectory(prefix="etcd-file-") as scratch:
        check_archives(str(options.bin.resolve() / "kvd"), Path(scratch))
    dice = random.Random(options.seed)
    more = int(os.environ.get("KEELSON_ETCD_SHAPES", "0"))
    for shape in SHAPES + [random_shape(dice) for _ in range(more)]:
        print(f"--seed {options.seed}: {len(shape)} values, the first of {shape[0]} bytes", flush=True)
        with tempfile.TemporaryDirectory(prefix="etcd-file-") as scratch:
            check(shape, str(options.bin.resolve() / "kvd"), options.etcd, tool, Path(scratch))
    return 0


if __name__ == "__main__":
    sys.exit(main())
