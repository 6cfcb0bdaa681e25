"""`kvctl backup --follow`, `kvd snapshot restore --at` and `kvctl backup verify`.

Run from the repository's root: continuous_backup_test.py BIN. KEELSON_RESTORE_MOMENTS=100 restores
more moments, and KEELSON_SEED repeats a run.
"""

import contextlib
import http.client
import json
import os
import resource
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

from backup_model import SEED, Model, call, encode, read_keys, read_state
from backup_test import BIN, Members, kvctl, wait_until

MOMENTS = int(os.environ.get("KEELSON_RESTORE_MOMENTS", "8"))
FULL_BACKUP = "\n/"  # a line of the follower's output that is a path


class Follower:
    def __init__(self, stack, endpoints, directory, *flags):
        self.directory = directory
        self.log = Path(tempfile.mkdtemp(dir=directory.parent)) / "log"
        output = stack.enter_context(open(self.log, "wb"))
        self.process = stack.enter_context(subprocess.Popen(
            [BIN / "kvctl", "--endpoints", ",".join(endpoints), "backup", directory, "--follow",
             *flags], stdout=output, stderr=output, restore_signals=False))  # ignores SIGXFSZ
        stack.callback(self.process.kill)

    def wait_for(self, text):
        wait_until(lambda: text in "\n" + self.log.read_text(), text)

    def wait_until_stored(self, value):
        """A full backup may have begun a newer file since the value was stored."""
        wait_until(lambda: any(value.encode() in changes.read_bytes()
                               for changes in self.directory.glob("*.changes")), value)

    def stop(self):
        self.process.terminate()
        assert self.process.wait(60) == 0, self.log.read_text()


def newest_changes(directory):
    return max(directory.glob("*.changes"))


def restore(source, at, root):
    """Returns the state of a member that was restored, or the message of the refusal."""
    with tempfile.TemporaryDirectory(dir=root) as scratch, contextlib.ExitStack() as stack:
        member = Members(Path(scratch), stack, 31670)
        member.peers = member.peers[:1]
        ran = subprocess.run(
            [BIN / "kvd", "snapshot", "restore", source, "--at", at, "--name=m0",
             f"--data-dir={scratch}/m0", f"--initial-cluster=m0={member.peers[0]}",
             f"--initial-advertise-peer-urls={member.peers[0]}"],
            capture_output=True, text=True, timeout=60, check=False)
        if ran.returncode != 0:
            return ran.stderr
        member.start(0)
        member.wait_until_ready(0)
        return read_state(member.clients[0])


def verify(members, source):
    ran = kvctl(members.clients, "backup", "verify", source, "-o", "json")
    reports = json.loads(ran.stdout)
    assert (ran.returncode == 0) == all(report["ok"] for report in reports), ran
    return reports


def random_moments_equal_the_model_across_a_killed_follower_and_member(members, model, directory):
    def record_now():
        now = datetime.now(UTC)
        at = now.isoformat(timespec="milliseconds")
        model.record(at)
        wait_until(lambda: datetime.now(UTC) > now + timedelta(milliseconds=1), "a new millisecond")
        return at

    def change(follower, rounds):
        for _ in range(rounds):
            for _ in range(4):
                model.random.choice([model.change_keys, model.change_keys, model.change_users])()
            value = model.put("marker")
            record_now()
            follower.wait_until_stored(value)

    follower = Follower(members.stack, members.clients, directory)
    follower.wait_for(FULL_BACKUP)
    change(follower, MOMENTS // 4 + 2)
    follower.process.kill()
    follower.process.wait()
    with open(newest_changes(directory), "ab") as changes:
        changes.write(b"torn")
    model.put("while no follower runs")
    unfollowed = record_now()
    model.put("while no follower runs")
    follower = Follower(members.stack, members.clients, directory, "--every=1s")
    follower.wait_for(FULL_BACKUP)
    members.kill(0)
    wait_until(lambda: kvctl(members.clients[2:], "endpoint", "health").returncode == 0, "a leader")
    follower.wait_until_stored(model.put("after the fail-over"))
    follower.stop()
    follower = Follower(members.stack, members.clients, directory)
    expiries = model.let_leases_expire()
    change(follower, MOMENTS // 4 + 2)
    follower.stop()
    model.record("latest")
    times = [at for at in model.moments if ":" in at]
    revisions = [at for at in model.moments if at.isdigit()]
    for at in [*model.random.sample(times, MOMENTS // 2), *expiries[:2], unfollowed, "latest",
               *model.random.sample(revisions, MOMENTS // 2)]:
        found = restore(directory, at, members.root)
        assert found == model.moments[at], (at, found, model.moments[at])
    # A stop just after a download leaves a full backup without changes. The next scenarios count files.
    for full in directory.glob("*.db"):
        if not full.with_suffix(".db.changes").exists():
            full.unlink()


def a_moment_outside_of_the_backups_is_refused_with_their_range(members, model, directory):
    last = model.state["revision"]
    for at in (str(last + 1), "2001-01-01T00:00:00Z", "2999-01-01T00:00:00Z"):
        refusal = restore(directory, at, members.root)
        assert "is not covered" in refusal and f" to {last}, from " in refusal, refusal


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def replace_in_records(changes, old, new):
    """Changes the content and keeps the checksums valid."""
    data, offset = bytearray(changes.read_bytes().replace(old, new)), 0
    while offset < len(data):
        (size,) = struct.unpack_from("<I", data, offset)
        head = struct.pack("<II", size, crc32c(data[offset + 12:offset + 12 + size]))
        data[offset:offset + 12] = head + struct.pack("<I", crc32c(head + struct.pack("<Q", offset)))
        offset += 12 + size
    changes.write_bytes(data)


def verify_finds_keys_and_users_that_differ_from_the_recorded_hash(members, model, directory):
    call(model.url, "auth/user/add", name="verified", options={"no_password": True})
    model.state["users"]["verified"] = set()
    value = model.put("hashed")
    follower = Follower(members.stack, members.clients, directory)
    follower.wait_until_stored(value)
    newest = newest_changes(directory).with_suffix("")
    wait_until(lambda: verify(members, newest)[0].get("compared_revision") ==
               model.state["revision"], "the hashes match")
    follower.stop()
    assert {path.stat().st_mode & 0o777 for path in directory.iterdir()} == {0o600}
    for old, differs in ((value, "keys"), ("verified", "users and roles")):
        copied = Path(shutil.copytree(directory, directory.with_name(differs)))
        replace_in_records(newest_changes(copied), old.encode(), old.upper().encode())
        assert f"restored {differs} differ" in verify(members, copied / newest.name)[0]["error"]


def a_follower_loses_nothing_while_it_cannot_write(members, model, directory):
    follower = Follower(members.stack, members.clients, directory)
    follower.wait_until_stored(model.put("before"))
    limits = resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE)
    room = newest_changes(directory).stat().st_size + 5
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, (room, limits[1]))
    value = model.put("without room")
    follower.wait_for("falling behind: can't write")
    resource.prlimit(follower.process.pid, resource.RLIMIT_FSIZE, limits)
    follower.wait_until_stored(value)
    follower.stop()
    assert restore(directory, "latest", members.root) == model.state


def a_follower_leaves_a_member_that_hangs(members, model, directory):
    members.start(0)
    members.wait_until_ready(0)
    follower = Follower(members.stack, members.clients, directory)
    follower.wait_until_stored(model.put("before"))
    members.processes[0].send_signal(signal.SIGSTOP)
    wait_until(lambda: kvctl(members.clients[2:], "endpoint", "health").returncode == 0, "a leader")
    follower.wait_until_stored(model.put("while a member hangs"))
    follower.stop()
    members.kill(0)


def fill_a_segment_and_flush(single):
    for _ in range(22):
        call(single.clients[0], "kv/put", key=encode("large"), value=encode("x" * 1000000))
    assert kvctl(single.clients[:1], "snapshot", "save", single.root / "flushed.db").returncode == 0


def a_member_keeps_its_log_for_a_follower_and_a_gap_begins_a_new_backup(members, _, directory):
    directory = directory.with_name("gap")
    directory.mkdir()
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31710)
    single.peers, url = single.peers[:1], single.clients[0]

    def follow(expected):
        follower = Follower(members.stack, [url], directory)
        follower.wait_for(expected)
        if "gap" in expected:
            follower.wait_for(FULL_BACKUP)
        call(url, "kv/put", key=encode("marker"), value=encode(f"after {expected}"))
        follower.wait_until_stored(f"after {expected}")
        follower.stop()
        return len(list(directory.glob("*.db")))

    single.start(0, "--snapshot-catchup-entries=1")
    single.wait_until_ready(0)
    assert follow(FULL_BACKUP) == 1
    fill_a_segment_and_flush(single)
    assert follow("continuing") == 1
    single.kill(0)
    single.start(0, "--snapshot-catchup-entries=1")
    single.wait_until_ready(0)
    fill_a_segment_and_flush(single)
    assert follow("the backup has a gap") == 2
    assert [report["ok"] for report in verify(single, directory)] == [True, True]


def a_backup_between_the_start_and_a_gap_does_not_displace_the_followed_one(members, _, directory):
    directory = directory.with_name("between")
    directory.mkdir()
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31720)
    single.peers = single.peers[:1]
    single.start(0)
    single.wait_until_ready(0)
    follower = Follower(members.stack, single.clients[:1], directory, "--keep=1")
    follower.wait_for(FULL_BACKUP)
    changes = newest_changes(directory)
    assert kvctl(single.clients[:1], "backup", directory).returncode == 0

    follower.process.send_signal(signal.SIGSTOP)
    single.kill(0)  # The member forgets for whom it keeps its log.
    single.start(0, "--snapshot-catchup-entries=1")
    single.wait_until_ready(0)
    fill_a_segment_and_flush(single)
    follower.process.send_signal(signal.SIGCONT)
    follower.wait_for("the backup has a gap")
    wait_until(lambda: FULL_BACKUP in follower.log.read_text().split("has a gap")[-1], "a new backup")
    follower.stop()
    single.kill(0)
    assert changes.exists() and changes.with_suffix("").exists(), list(directory.iterdir())


def damage_fails_verify_and_leaves_earlier_moments(members, model, directory):
    copied = Path(shutil.copytree(directory, directory.with_name("damaged")))
    changes = newest_changes(copied)
    value, _, revision = model.state["keys"]["marker"]
    changes.write_bytes(changes.read_bytes().replace(value.encode(), value.upper().encode()))
    assert "is damaged" in verify(members, changes.with_suffix(""))[0]["error"]
    for at in ("latest", str(revision)):
        assert "is damaged" in restore(copied, at, members.root)
    earlier = str(model.state["keys"]["after the fail-over"][2])
    assert restore(copied, earlier, members.root) == model.moments[earlier]
    follower = Follower(members.stack, members.clients, copied, "--keep=1")
    follower.wait_for("is damaged; taking a new full backup")
    follower.wait_for(FULL_BACKUP)
    follower.stop()
    assert len(list(copied.iterdir())) == 4 and changes.exists(), list(copied.iterdir())


def a_newer_backup_without_changes_does_not_displace_the_damaged_one(members, model, directory):
    copied = Path(shutil.copytree(directory, directory.with_name("interrupted")))
    changes = newest_changes(copied)
    value = model.state["keys"]["marker"][0].encode()
    changes.write_bytes(changes.read_bytes().replace(value, value.upper()))
    assert kvctl(members.clients[1:], "backup", copied).returncode == 0
    follower = Follower(members.stack, members.clients, copied, "--keep=1")
    follower.wait_for("is damaged; taking a new full backup")
    follower.wait_for(FULL_BACKUP)
    follower.stop()
    assert changes.exists(), list(copied.iterdir())


def a_full_backup_that_is_cut_short_or_missing_is_named(members, _, directory):
    copied = Path(shutil.copytree(directory, directory.with_name("incomplete")))
    full = newest_changes(copied).with_suffix("")
    os.truncate(full, full.stat().st_size - 32)
    assert f"{full} is cut short" in verify(members, copied)[-1]["error"]
    full.unlink()
    assert str(full) in verify(members, copied)[-1]["error"]
    assert "the latest backup is damaged" in restore(copied, "latest", members.root)


def a_backup_in_the_format_of_etcd_is_verified_and_is_a_latest_moment(members, model, directory):
    directory = directory.with_name("etcd")
    directory.mkdir()
    path = directory / "keelson-2001-01-01T00-00-00.000Z.db"
    subprocess.run(["etcdctl", "--endpoints", model.url, "snapshot", "save", path], check=True,
                   capture_output=True, env={**os.environ, "ETCDCTL_API": "3"})
    assert verify(members, directory)[0]["compared_revision"] == model.state["revision"]
    assert restore(directory, "latest", members.root) == model.state
    assert "restore it without --at" in restore(directory, "2", members.root)


def a_second_follower_is_refused_and_keep_spares_the_followed_backup(members, model, directory):
    follower = Follower(members.stack, members.clients, directory)
    follower.wait_until_stored(model.put("followed"))
    ran = kvctl(members.clients, "backup", directory, "--follow")
    assert ran.returncode == 1 and "another `kvctl backup --follow`" in ran.stderr, ran
    ran = kvctl(members.clients[1:], "backup", directory, "--keep=1")
    assert ran.returncode == 0 and len(list(directory.iterdir())) == 3, ran
    assert verify(members, ran.stdout.strip())[0]["compared_revision"] == model.state["revision"]
    follower.wait_until_stored(model.put("followed"))
    follower.stop()


def a_wiped_cluster_with_the_same_id_begins_a_new_backup_and_removes_none(members, _, directory):
    directory = directory.with_name("wiped")
    directory.mkdir()
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31690)
    single.peers = single.peers[:1]
    for key in ("old", "new"):
        single.start(0)
        single.wait_until_ready(0)
        Model(single.clients[0]).put(key)
        follower = Follower(members.stack, single.clients[:1], directory, "--keep=1")
        follower.wait_for(FULL_BACKUP)
        follower.stop()
        single.kill(0)
        shutil.rmtree(single.root / "m0")
    follower.wait_for("the cluster was restored or replaced")
    assert "name one instead of the directory" in restore(directory, "2", members.root)
    assert list(restore(min(directory.glob("*.db")), "2", members.root)["keys"]) == ["old"]
    assert list(restore(directory, "latest", members.root)["keys"]) == ["new"]


def put_in_one_turn(members, count):
    """The member is stopped while the requests arrive."""
    connections = [http.client.HTTPConnection(members.clients[0].removeprefix("http://"), timeout=60)
                   for _ in range(count)]
    for connection in connections:
        connection.request("GET", "/version")
        connection.getresponse().read()
    members.processes[0].send_signal(signal.SIGSTOP)
    for number, connection in enumerate(connections):
        connection.request("POST", "/v3/kv/put", json.dumps({"key": encode(f"k{number}"), "value": encode("v")}))
    members.processes[0].send_signal(signal.SIGCONT)
    for connection in connections:
        assert connection.getresponse().status == 200
        connection.close()


def create_znodes_at_once(port, count):
    def framed(data):
        return struct.pack(">i", len(data)) + data

    with socket.create_connection(("127.0.0.1", port), 60) as session, session.makefile("rb") as responses:
        def receive():
            return responses.read(struct.unpack(">i", responses.read(4))[0])

        session.sendall(framed(struct.pack(">iqiq", 0, 0, 40_000, 0) + framed(bytes(16))))
        receive()
        for_anyone = struct.pack(">ii", 1, 31) + framed(b"world") + framed(b"anyone")
        session.sendall(b"".join(framed(struct.pack(">ii", xid, 1) + framed(b"/z%d" % xid) + framed(b"v")
                                        + for_anyone + bytes(4)) for xid in range(1, count + 1)))
        for _ in range(count):
            assert struct.unpack_from(">iqi", receive())[2] == 0


def a_revision_inside_an_entry_with_several_writes_is_restored(members, _model, directory):
    directory = directory.with_name("shared-entries")
    directory.mkdir()
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31690)
    single.peers = single.peers[:1]
    port = int(single.clients[1].rpartition(":")[2])
    single.start(0, f"--listen-zookeeper-urls=tcp://127.0.0.1:{port}")
    single.wait_until_ready(0)
    follower = Follower(members.stack, single.clients[:1], directory)
    follower.wait_for(FULL_BACKUP)
    model = Model(single.clients[0])
    for write in (lambda: put_in_one_turn(single, 40), lambda: create_znodes_at_once(port, 40)):
        write()
        last = read_keys(model.url)[0]
        model.state["revision"] = last
        follower.wait_until_stored(model.put("marker"))
        for at in (last - 2, last - 1):
            found = restore(directory, str(at), members.root)
            assert not isinstance(found, str), found
            differing = dict(found["keys"].items() ^ read_keys(model.url, at)[1].items())
            # A restore locks out the sessions.
            assert all(key.startswith("/zookeeper/sessions/") for key in differing), (at, differing)
    follower.stop()
    single.kill(0)


def follow_a_single_member(members, directory):
    directory.mkdir()
    single = Members(Path(tempfile.mkdtemp(dir=members.root)), members.stack, 31690)
    single.peers, url = single.peers[:1], single.clients[0]
    single.start(0)
    single.wait_until_ready(0)
    follower = Follower(members.stack, [url], directory)
    follower.wait_for(FULL_BACKUP)
    return single, url, follower


def a_restore_frees_the_history_that_the_cluster_has_compacted(members, _model, directory):
    directory = directory.with_name("compacted")
    single, url, follower = follow_a_single_member(members, directory)
    for _ in range(40):
        written = call(url, "kv/put", key=encode("large"), value=encode("x" * 1000000))
    call(url, "kv/compaction", revision=written["header"]["revision"])
    call(url, "kv/put", key=encode("marker"), value=encode("after the compaction"))
    follower.wait_until_stored("after the compaction")
    follower.stop()
    single.kill(0)
    restored = single.root / "restored"
    subprocess.run([BIN / "kvd", "snapshot", "restore", directory, "--at", "latest", f"--data-dir={restored}"],
                   capture_output=True, timeout=60, check=True)
    assert 0 < sum(table.stat().st_size for table in restored.rglob("*.sst")) < 10_000_000


def peak_kib(*command):
    """A child inherits the peak of its parent's memory, so a new interpreter starts the command."""
    script = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], stdout=sys.stderr, check=True);"
              "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")
    return int(subprocess.check_output([sys.executable, "-c", script, *command], timeout=120))


def a_restore_does_not_hold_the_values_of_a_large_delete_in_memory(members, _model, directory):
    directory = directory.with_name("deleted")
    single, url, follower = follow_a_single_member(members, directory)
    for number in range(200):
        written = call(url, "kv/put", key=encode(f"large/{number}"), value=encode("x" * 1000000))
    call(url, "kv/deleterange", key=encode("large/"), range_end=encode("large0"))
    call(url, "kv/put", key=encode("marker"), value=encode("after the delete"))
    follower.wait_until_stored("after the delete")
    follower.stop()
    single.kill(0)
    for at in (written["header"]["revision"], "latest"):
        peak = peak_kib(BIN / "kvd", "snapshot", "restore", directory, "--at", at, f"--data-dir={single.root}/at-{at}")
        assert peak < 150_000, (at, peak)


def a_restore_replays_a_delete_that_spills_many_small_values(members, _model, directory):
    directory = directory.with_name("spilled")
    single, url, follower = follow_a_single_member(members, directory)
    for group in range(120):
        call(url, "kv/txn", success=[{"request_put": {"key": encode(f"small/{group}/{number}"), "value": encode("x" * 1500)}}
                                     for number in range(100)])
    deleted = call(url, "kv/deleterange", key=encode("small/1"), range_end=encode("small0"))["header"]["revision"]
    call(url, "kv/put", key=encode("small/5/5"), value=encode("after the delete"))
    follower.wait_until_stored("after the delete")
    follower.stop()
    for at, revision in ((deleted, int(deleted)), ("latest", int(deleted) + 1)):
        found = restore(directory, at, members.root)
        assert not isinstance(found, str), found
        assert found["keys"] == read_keys(url, revision)[1], at
    single.kill(0)


def main():
    print(f"KEELSON_SEED={SEED}", flush=True)
    with tempfile.TemporaryDirectory() as root, contextlib.ExitStack() as stack:
        members = Members(Path(root), stack, 31650)
        for i in range(3):
            members.start(i)
        # Users can be added once the cluster's version is known.
        wait_until(lambda: kvctl(members.clients, "role", "add", "first").returncode == 0, "roles")
        model = Model(members.clients[2])
        model.state["roles"]["first"] = set()
        directory = Path(root) / "backups"
        directory.mkdir()
        for scenario in (random_moments_equal_the_model_across_a_killed_follower_and_member,
                         a_moment_outside_of_the_backups_is_refused_with_their_range,
                         damage_fails_verify_and_leaves_earlier_moments,
                         a_newer_backup_without_changes_does_not_displace_the_damaged_one,
                         verify_finds_keys_and_users_that_differ_from_the_recorded_hash,
                         a_follower_loses_nothing_while_it_cannot_write,
                         a_full_backup_that_is_cut_short_or_missing_is_named,
                         a_backup_in_the_format_of_etcd_is_verified_and_is_a_latest_moment,
                         a_follower_leaves_a_member_that_hangs,
                         a_member_keeps_its_log_for_a_follower_and_a_gap_begins_a_new_backup,
                         a_backup_between_the_start_and_a_gap_does_not_displace_the_followed_one,
                         a_second_follower_is_refused_and_keep_spares_the_followed_backup,
                         a_revision_inside_an_entry_with_several_writes_is_restored,
                         a_restore_frees_the_history_that_the_cluster_has_compacted,
                         a_restore_does_not_hold_the_values_of_a_large_delete_in_memory,
                         a_restore_replays_a_delete_that_spills_many_small_values,
                         a_wiped_cluster_with_the_same_id_begins_a_new_backup_and_removes_none):
            scenario(members, model, directory)
            print("ok:", scenario.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    main()
