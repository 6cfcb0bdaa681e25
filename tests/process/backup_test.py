"""`kvctl backup` and `kvctl snapshot save` check what they save and remove: backup_test.py BIN.

Run from the repository's root.
"""

import contextlib
import fcntl
import json
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

BIN = Path(sys.argv[1]).resolve()
OLD = "keelson-2001-01-01T00-00-00.000Z.db"
FUTURE = "keelson-2999-01-01T00-00-00.000Z.db"


def kvctl(endpoints, *words):
    return subprocess.run([BIN / "kvctl", "--endpoints", ",".join(endpoints), *words],
                          capture_output=True, text=True, timeout=60, check=False)


def wait_until(condition, what):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, what
        time.sleep(0.05)


class Members:
    """Three members on loopback."""

    def __init__(self, root, stack, first_port):
        self.root, self.stack, self.processes = root, stack, {}
        ports = deploy.free_ports(range(first_port, first_port + 6))
        self.clients = [f"http://127.0.0.1:{port}" for port in ports[:3]]
        self.peers = [f"http://127.0.0.1:{port}" for port in ports[3:]]

    def start(self, i, *flags):
        members = ",".join(f"m{n}={url}" for n, url in enumerate(self.peers))
        log = self.stack.enter_context(open(self.root / f"m{i}.log", "wb"))
        self.processes[i] = self.stack.enter_context(subprocess.Popen(
            [BIN / "kvd", f"--name=m{i}", f"--data-dir={self.root}/m{i}",
             f"--listen-client-urls={self.clients[i]}",
             f"--advertise-client-urls={self.clients[i]}", f"--listen-peer-urls={self.peers[i]}",
             f"--initial-advertise-peer-urls={self.peers[i]}", f"--initial-cluster={members}",
             *flags],
            stdout=log, stderr=log))
        self.stack.callback(self.processes[i].kill)

    def wait_until_ready(self, i):
        wait_until(lambda: "ready to serve" in (self.root / f"m{i}.log").read_text(), "it serves")

    def kill(self, i):
        self.processes[i].kill()
        self.processes[i].wait()


def back_up(endpoints, directory, *flags):
    ran = kvctl(endpoints, "backup", directory, *flags)
    assert ran.returncode == 0, ran.stderr
    return Path(ran.stdout.strip())


def names(directory):
    return {path.name for path in directory.iterdir()}


def keep_removes_only_older_backups_and_never_the_new_one(members, directory):
    others = {"keelson-before-upgrade.db", "keelson-1.db", "keelson-infinite-past.db",
              OLD + ".gz", "keelson-notes.db.part"}
    for name in (*others, OLD, FUTURE):
        (directory / name).touch()
    made = back_up(members.clients, directory, "--keep", "2")
    assert names(directory) == {*others, FUTURE, made.name}, names(directory)
    made = back_up(members.clients, directory, "--keep", "1")
    assert names(directory) == {*others, made.name}, names(directory)


def the_part_of_a_killed_run_is_removed_and_that_of_a_running_one_stays(members, directory):
    (directory / f"{OLD}.part").touch()
    with open(directory / f"{FUTURE}.part", "wb") as running:
        fcntl.flock(running, fcntl.LOCK_EX)
        made = back_up(members.clients, directory)
    assert names(directory) == {f"{FUTURE}.part", made.name}, names(directory)


def a_snapshot_is_not_saved_over_one_that_is_being_saved(members, directory):
    with open(directory / "a.db.part", "wb") as running:
        fcntl.flock(running, fcntl.LOCK_EX)
        ran = kvctl(members.clients[:1], "snapshot", "save", directory / "a.db")
    assert ran.returncode == 1 and "another process is writing" in ran.stderr, ran
    ran = kvctl(members.clients[:1], "snapshot", "save", directory / "a.db")
    assert (ran.returncode, ran.stderr, names(directory)) == (0, "", {"a.db"}), ran


def a_member_without_a_quorum_is_skipped_by_backup_and_named_by_snapshot_save(members, directory):
    members.kill(1)
    members.kill(2)
    alone = members.clients[:1]
    wait_until(lambda: "no leader" in kvctl(alone, "endpoint", "status", "-o", "json").stdout,
               "the member loses its leader")
    (directory / OLD).touch()
    ran = kvctl(alone, "backup", directory, "--keep", "1")
    assert (ran.returncode, names(directory)) == (4, {OLD}), ran
    ran = kvctl(alone, "snapshot", "save", directory / "alone.db")
    assert ran.returncode == 0 and "has no leader" in ran.stderr, ran

    # A cluster of one stands for the members that have kept their quorum.
    other = Members(directory, members.stack, 31630)
    other.peers = other.peers[:1]
    other.start(0)
    wait_until(lambda: kvctl(other.clients[:1], "put", "a", "1").returncode == 0, "it serves")
    status = subprocess.check_output([BIN / "kvd", "snapshot", "status", "-o", "json",
                                      back_up(alone + other.clients[:1], directory)], timeout=60)
    assert json.loads(status)["totalKey"] == 1, status


def keep_spares_the_last_backup_of_a_cluster_that_was_emptied(members, directory):
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31640)
    single.peers, url = single.peers[:1], single.clients[:1]
    single.start(0)
    wait_until(lambda: kvctl(url, "put", "precious", "1").returncode == 0, "it serves")
    precious = back_up(url, directory, "--keep=1")
    single.kill(0)
    shutil.rmtree(single.root / "m0")
    single.start(0)
    single.wait_until_ready(0)
    for _ in range(3):
        ran = kvctl(url, "backup", directory, "--keep=1")
    assert names(directory) == {precious.name, Path(ran.stdout.strip()).name}, names(directory)
    assert "restored or replaced" in ran.stderr, ran


def main():
    with tempfile.TemporaryDirectory() as root, contextlib.ExitStack() as stack:
        members = Members(Path(root), stack, 31610)
        for i in range(3):
            members.start(i)
        wait_until(lambda: kvctl(members.clients, "endpoint", "health").returncode == 0,
                   "the members serve")
        for scenario in (keep_removes_only_older_backups_and_never_the_new_one,
                         keep_spares_the_last_backup_of_a_cluster_that_was_emptied,
                         the_part_of_a_killed_run_is_removed_and_that_of_a_running_one_stays,
                         a_snapshot_is_not_saved_over_one_that_is_being_saved,
                         a_member_without_a_quorum_is_skipped_by_backup_and_named_by_snapshot_save):
            scenario(members, Path(tempfile.mkdtemp(dir=root)))
            print("ok:", scenario.__name__.replace("_", " "))


if __name__ == "__main__":
    main()
