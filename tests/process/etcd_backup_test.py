"""Backups of etcd are Keelson's, and the other way round: etcd_backup_test.py BIN [--keys N] [--etcd PROGRAM].

Run from the repository's root. Both programs hold the same data in turns, and every key, with its
history, is compared at several revisions. Exits with 77 if Debian's etcd is not installed. Another etcd is
that of bench/peers/etcd, which `go build` makes.
"""

import argparse
import base64
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

SKIPPED = 77
PASSWORD = "correct horse"
Answer = dict[str, Any]


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Server:
    """One member of etcd or Keelson, by its JSON gateway."""

    def __init__(self, program: str, directory: Path, ports: list[int], *flags: str) -> None:
        self.flags = flags
        self.program, self.directory = program, directory
        self.client, self.peer = (f"http://127.0.0.1:{port}" for port in ports)

    @contextlib.contextmanager
    def running(self) -> Iterator["Server"]:
        with open(f"{self.directory}.log", "ab") as log, subprocess.Popen(
                [self.program, "--name=m1", f"--data-dir={self.directory}",
                 f"--listen-client-urls={self.client}", f"--advertise-client-urls={self.client}",
                 f"--listen-peer-urls={self.peer}", f"--initial-advertise-peer-urls={self.peer}",
                 f"--initial-cluster=m1={self.peer}", *self.flags], stdout=log, stderr=log) as process:
            try:
                self.wait(process)
                yield self
            finally:
                process.kill()

    def wait(self, process: "subprocess.Popen[bytes]") -> None:
        deadline = time.monotonic() + 30
        while True:
            try:
                self.call("kv/range", {"key": encode("x")})
                return
            except OSError:
                log = Path(f"{self.directory}.log").read_text(errors="replace")
                assert process.poll() is None, log[-2000:]
                assert time.monotonic() < deadline, log[-2000:]
                time.sleep(0.02)

    def call(self, method: str, request: Answer, token: str = "") -> Answer:
        headers = {"Authorization": token} if token else {}
        call = urllib.request.Request(f"{self.client}/v3/{method}", json.dumps(request).encode(),
                                      headers)
        with urllib.request.urlopen(call, timeout=60) as page:
            answer: Answer = json.load(page)
            return answer

    def revision(self) -> int:
        return int(self.call("kv/range", {"key": encode("x")})["header"]["revision"])

    def put(self, pairs: list[tuple[str, str]], lease: str = "0") -> None:
        changes = [{"requestPut": {"key": encode(key), "value": encode(value), "lease": lease}}
                   for key, value in pairs]
        self.call("kv/txn", {"success": changes})


def content(server: Server, revision: int) -> list[Answer]:
    """All pairs with their revisions, versions and leases, as they were then."""
    pairs: list[Answer] = []
    key = "\0"
    while True:
        page = server.call("kv/range", {"key": encode(key), "rangeEnd": encode("\0"),
                                        "revision": str(revision), "limit": "5000"})
        pairs += page.get("kvs", [])
        if not page.get("more"):
            return pairs
        key = base64.b64decode(pairs[-1]["key"]).decode() + "\0"


def people(server: Server) -> list[Answer]:
    answers = [server.call("auth/user/get", {"name": name}) for name in ("root", "app")]
    answers.append(server.call("auth/role/get", {"role": "reader"}))
    return [{name: value for name, value in one.items() if name != "header"} for one in answers]


def compare(old: Server, new: Server, revisions: list[int]) -> None:
    assert new.revision() == old.revision(), (new.revision(), old.revision())
    for revision in revisions:
        expected, found = content(old, revision), content(new, revision)
        assert found == expected, f"revision {revision}: {first_difference(expected, found)}"
    same(people(old), people(new))


def same(expected: object, found: object) -> None:
    assert found == expected, f"{found} in place of {expected}"


def first_difference(expected: list[Answer], found: list[Answer]) -> str:
    for one, other in zip(expected, found):
        if one != other:
            return f"{other} in place of {one}"
    return f"{len(found)} pairs in place of {len(expected)}"


def leases(server: Server) -> list[Answer]:
    names = [one["ID"] for one in server.call("lease/leases", {}).get("leases", [])]
    answers = [server.call("lease/timetolive", {"ID": name, "keys": True}) for name in names]
    # etcd gives the keys in any order.
    return [{"ID": one["ID"], "ttl": one["grantedTTL"], "keys": sorted(one["keys"])} for one in answers]


def fill(server: Server, keys: int) -> list[int]:
    """A few revisions at which the two are compared; the first is that of the compaction."""
    dice = random.Random(4)
    server.put([("several", "a"), ("keys", "b"), ("at once", "c")])
    lease = server.call("lease/grant", {"TTL": "500"})["ID"]
    server.put([("with a lease", "d"), ("with the same", "e")], lease)
    for first in range(0, keys, 100):
        server.put([(f"k{number}", "v" * dice.randrange(200)) for number in range(first, first + 100)])
    compacted = server.revision()
    for turn in range(40):
        server.put([(f"k{dice.randrange(keys)}", f"turn {turn}")])
        server.call("kv/deleterange", {"key": encode(f"k{dice.randrange(keys)}")})
        if turn == 10:
            compacted = server.revision()
    server.put([("large", "x" * 100_000)])
    server.call("auth/user/add", {"name": "root", "password": PASSWORD})
    server.call("auth/user/add", {"name": "app", "password": "other"})
    server.call("auth/role/add", {"name": "root"})
    server.call("auth/role/add", {"name": "reader"})
    server.call("auth/role/grant", {"name": "reader", "perm": {
        "permType": "READ", "key": encode("k"), "range_end": encode("l")}})
    server.call("auth/user/grant", {"user": "root", "role": "root"})
    server.call("auth/user/grant", {"user": "app", "role": "reader"})
    server.call("kv/compaction", {"revision": str(compacted), "physical": True})
    newest = server.revision()
    return [compacted, (compacted + newest) // 2, newest]


def run(*command: object, expect: int = 0) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          env={**os.environ, "ETCDCTL_API": "3"}, check=False)
    assert done.returncode == expect, (command, done.returncode, done.stdout, done.stderr)
    return done.stdout + done.stderr


def check_damage(kvd: Path, backup: Path, directory: Path) -> None:
    """A file that was cut off or has another byte is refused, with its name."""
    whole = backup.read_bytes()
    middle = len(whole) // 2
    for name, data in {"cut.db": whole[:middle], "short.db": whole[:-20],
                       "byte.db": whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:]
                       }.items():
        path = directory / name
        path.write_bytes(data)
        for command in (["status", path], ["restore", path, f"--data-dir={directory / 'damaged'}"]):
            said = run(kvd, "snapshot", *command, expect=1)
            assert name in said, said


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=Path)
    parser.add_argument("--keys", type=int, default=3000)
    parser.add_argument("--etcd", default=shutil.which("etcd"))
    options = parser.parse_args()
    etcd, etcdctl = options.etcd, shutil.which("etcdctl")
    if etcd is None or etcdctl is None:
        print("SKIPPED: etcd-server and etcd-client are not installed")
        return SKIPPED
    tool = [etcdctl] if etcd == shutil.which("etcd") else [etcd, "util"]  # for its files
    kvd, kvctl = options.bin.resolve() / "kvd", options.bin.resolve() / "kvctl"
    with tempfile.TemporaryDirectory(prefix="etcd-backup-") as scratch:
        here = Path(scratch)
        ports = deploy.free_ports(range(31210, 31216))
        old = Server(etcd, here / "etcd", ports[0:2])
        own = Server(str(kvd), here / "kvd", ports[2:4])
        back = Server(etcd, here / "back", ports[4:6])

        def restore(program: list[str], backup: Path, server: Server) -> None:
            run(*program, "snapshot", "restore", backup, "--name=m1", f"--data-dir={server.directory}",
                f"--initial-cluster=m1={server.peer}",
                f"--initial-advertise-peer-urls={server.peer}")

        with old.running():
            revisions = fill(old, options.keys)
            backup = here / "etcd.db"
            run(etcdctl, f"--endpoints={old.client}", "snapshot", "save", backup)
            theirs = json.loads(run(*tool, "snapshot", "status", backup, "-w", "json"))
            ours = json.loads(run(kvd, "snapshot", "status", backup, "-o", "json"))
            # etcd 3.4 counts all records as keys.
            equal = ["hash", "revision", "totalSize", *(["totalKey"] if "version" in theirs else [])]
            assert all(ours[name] == theirs[name] for name in equal), (ours, theirs)
            check_damage(kvd, backup, here)
            restore([str(kvd)], backup, own)
            with own.running():
                compare(old, own, revisions)
                same(leases(old), leases(own))
        with own.running():
            own.put([("k1", "written by Keelson")])
            snapshot, converted = here / "kvd.db", here / "converted.db"
            run(kvctl, f"--endpoints={own.client}", "snapshot", "save", snapshot)
            run(kvd, "snapshot", "convert", snapshot, converted)
            restore(tool, converted, back)
            with back.running():
                compare(own, back, [*revisions, own.revision()])
                same(leases(own), leases(back))
                back.call("auth/enable", {})
                token = back.call("auth/authenticate", {"name": "root", "password": PASSWORD})
                assert token["token"], "the password is the same"
    print(f"{options.keys} keys went from etcd to Keelson and back, compared at {revisions}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
