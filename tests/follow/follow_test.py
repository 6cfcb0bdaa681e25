"""Keelson follows a real etcd, takes its place, and hands back to a new one."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import unittest
import unittest.mock

from faults import ask
from sides import ETCD, Pair, Refused, Side, encoded, until

from raw_grpc import Channel, message  # isort: skip
from servers import V2, free_ports  # isort: skip


def events_from(side, revision, count):
    """The first events of a watch of all keys, as kvctl prints them."""
    watcher = subprocess.Popen([os.path.join(side.bin, "kvctl"), "--endpoints", side.endpoints(), "-o", "json", "watch", "",
                                "--prefix", "--rev", str(revision)], stdout=subprocess.PIPE, text=True)
    events = []
    with watcher:
        while len(events) < count and (line := watcher.stdout.readline()):
            events += json.loads(line).get("Events", [])
        watcher.kill()
    assert len(events) >= count, events
    return events[:count]


class FollowCase(unittest.TestCase):
    def side(self, *flags, is_etcd=False, size=1):
        return self.enterContext(Side(sys.argv[1], size, *flags, is_etcd=is_etcd))

    def pair(self, source, target, *flags):
        return self.enterContext(Pair(source, target, *flags))

    def assert_refused(self, done, text, code=1):
        self.assertEqual((done.returncode, text in done.stderr), (code, True), done.stderr)

    def assert_takes_no_writes(self, side):
        with self.assertRaisesRegex(Refused, "not the primary|corrupt cluster"):
            side.put("refused")


class FromEtcd(FollowCase):
    def setUp(self):
        self.etcd, self.keelson = self.side(is_etcd=True).up(), self.side().up()
        self.move = self.pair(self.etcd, self.keelson)

    def test_the_target_gets_the_history_from_the_compaction_on_and_all_later_changes(self):
        for key in ("a", "b", "a", "gone/1", "gone/2"):
            self.etcd.put(key)
        compacted = self.etcd.put("a", "third")
        self.etcd.delete("gone/")
        self.etcd.call("kv/compaction", revision=compacted, physical=True)
        self.move.follow().await_equal()
        last = self.etcd.put("leased", lease=self.etcd.grant(600))
        self.move.await_equal()

        for revision in range(compacted, last + 1):
            self.assertEqual(self.keelson.pairs(revision), self.etcd.pairs(revision))
        self.assertEqual(events_from(self.keelson, compacted, 4), events_from(self.etcd, compacted, 4))
        self.assertEqual(self.move.succeed("verify"), {"keys": 3, "revision": last, "last_revision": last})
        self.assert_takes_no_writes(self.keelson)

    def test_compactions_and_leases_without_keys_are_repeated(self):
        self.move.follow().await_equal()
        kept, revoked = self.etcd.grant(600), self.etcd.grant(600)
        first, second = self.etcd.put("a"), self.etcd.put("a")
        self.move.until("both leases exist", lambda: self.keelson.leases() == {kept, revoked})
        self.etcd.call("lease/revoke", ID=revoked)
        self.etcd.call("kv/compaction", revision=second)

        def is_compacted():
            try:
                return not self.keelson.pairs(first)
            except Refused as refusal:
                return "compacted" in str(refusal)
        self.move.until("one lease is left", lambda: self.keelson.leases() == {kept})
        self.move.until("the target has compacted", is_compacted)

    def test_a_revision_that_is_larger_than_a_request_is_repeated_whole(self):
        self.move.follow().await_equal()
        for batch in range(30):
            self.etcd.call("kv/txn", success=[{"request_put": {"key": encoded(f"k/{batch}/{i}/" + "x" * 900)}} for i in range(100)])
        self.etcd.put("large", "x" * 1_400_000)
        self.etcd.delete("k/")
        self.move.await_equal()
        self.assertEqual(self.move.succeed("verify")["keys"], 1)

    def test_a_target_that_has_missed_a_compaction_is_copied_again_and_loses_the_deleted_keys(self):
        for key in ("stays", "deleted", "changed"):
            self.etcd.put(key)
        self.move.follow().await_equal()
        self.move.kill()
        self.etcd.delete("deleted")
        self.etcd.put("changed", "new")
        self.etcd.call("kv/compaction", revision=self.etcd.put("new"), physical=True)

        self.move.follow().await_equal()
        self.assertIn("copied again", self.move.log())
        self.assertEqual(self.keelson.pairs(), self.etcd.pairs())

    def test_a_copy_from_an_etcd_that_has_lost_its_last_writes_ends_with_an_error_and_is_not_served(self):
        self.etcd.put("key", "in the backup")
        member, backup = self.etcd.members[0], os.path.join(self.etcd.directory, "backup")
        member.kill()
        shutil.copytree(member.data_dir, backup)
        self.etcd.up().put("key", "lost")
        self.move.follow().await_equal()
        self.move.kill()
        member.kill()
        member.data_dir = backup
        self.etcd.up()
        self.etcd.call("kv/compaction", revision=[self.etcd.put("other") for _ in range(3)][-1], physical=True)

        self.assertEqual(self.move.follow().process.wait(30), 1)
        self.assertIn('the key "key" has another value', self.move.log())
        self.assertRaisesRegex(Refused, "not the primary", self.keelson.pairs)
        # The mode is COPYING, and has changed three times. So no kill could have left the mixture in the mode FOLLOWING.
        status = Channel(self.keelson.members[0].client_port).call("/keelson.v1.Follow/Status", b"")
        self.assertIn(message({1: 1, 2: 3}), status)

    def test_a_cluster_that_is_not_empty_is_refused(self):
        self.keelson.put("own")
        self.assert_refused(self.move.run(), "it is not empty")
        self.keelson.put("own")

    def test_a_switch_keeps_leases_and_the_way_back_leads_to_a_new_etcd(self):
        lease = self.etcd.grant(600)
        self.etcd.put("lock", lease=lease)
        self.move.follow().await_equal()
        last = self.etcd.put("last")
        switched = self.move.succeed("switch", "--move-clients", self.move.stop_source_command())
        self.assertEqual((switched["revision"], self.move.process.wait(30)), (last, 0))
        self.assertEqual(self.keelson.put("next"), last + 1)
        self.assertEqual(self.keelson.call("lease/timetolive", ID=lease)["grantedTTL"], "600")

        new = self.side(is_etcd=True)
        back = self.pair(self.keelson, new).follow_into_etcd()
        for i in range(200):
            self.keelson.put(f"k/{i}", lease=self.keelson.grant(600) if i % 50 == 0 else 0)
            if i % 7 == 0:
                self.keelson.delete(f"k/{i}")
        last, pairs, leases = self.keelson.delete("k/1"), self.keelson.pairs(), self.keelson.leases()
        self.assertEqual((back.succeed("switch")["revision"], back.process.wait(30)), (last, 0))
        self.assertEqual((new.pairs(), new.leases(), new.put("next")), (pairs, leases, last + 1))
        self.assert_takes_no_writes(self.keelson)

    def test_a_switch_is_undone_while_clients_can_reach_etcd(self):
        self.move.follow().await_equal()
        self.assert_refused(self.move.run("switch"), "needs --move-clients", code=2)
        self.assert_refused(self.move.run("switch", "--move-clients", "false"), "The source accepts writes again")
        self.assert_refused(self.move.run("switch", "--move-clients", "true", "--max-pause", "3s"), "the source still responds")
        self.etcd.put("after")
        self.move.await_equal()
        self.assert_takes_no_writes(self.keelson)

    def test_a_switch_is_undone_while_a_balancer_that_drains_still_serves_its_streams(self):
        endpoint, config = f"127.0.0.1:{free_ports(1)[0]}", os.path.join(self.etcd.directory, "haproxy.cfg")
        with open(config, "w") as file:
            file.write(f"listen store\n mode http\n bind {endpoint} proto h2\n server etcd {self.etcd.endpoints()} proto h2\n"
                       " timeout connect 5s\n timeout client 1h\n timeout server 1h\n")
        balancer = self.enterContext(subprocess.Popen([shutil.which("haproxy") or "/usr/sbin/haproxy", "-q", "-db", "-f", config]))
        self.addCleanup(balancer.kill)
        until("HAProxy listens", lambda: socket.create_connection(endpoint.split(":")).close() is None)
        self.move.follow().await_equal()
        # After the signal, a call makes HAProxy send GOAWAY, and the next call is refused.
        done = self.move.run("switch", "--move-clients", f"kill -USR1 {balancer.pid}", "--client-endpoints", endpoint, "--max-pause", "3s")
        self.assert_refused(done, "still serves open connections")
        self.assert_takes_no_writes(self.keelson)

    def test_the_command_of_a_switch_may_leave_a_daemon_behind(self):
        self.move.follow().await_equal()
        daemon = f"tail -f /dev/null --pid={self.keelson.members[0].process.pid} 2>/dev/null &"
        with open(os.path.join(self.keelson.directory, "output"), "w") as output:
            done = subprocess.run(self.move.command("switch", "--max-pause=5s", "--move-clients", daemon + self.move.stop_source_command()),
                                  stdout=output, stderr=output, check=False)
        self.assertEqual(done.returncode, 0)

    def endless_command(self):
        """It keeps the standard error of kvctl open, so a run of kvctl ends only if this command is killed."""
        return f"tail -f /dev/null --pid={self.keelson.members[0].process.pid} >/dev/null"

    def test_the_children_of_a_command_that_takes_too_long_do_not_outlive_the_switch(self):
        self.move.follow().await_equal()
        done = self.move.run("switch", "--max-pause=2s", "--move-clients", f"({self.endless_command()}); true")
        self.assert_refused(done, "has exceeded --max-pause")

    def test_the_command_does_not_outlive_a_switch_that_is_killed(self):
        self.move.follow().await_equal()
        done = self.move.run("switch", "--move-clients", f"kill -KILL $PPID; {self.endless_command()}")
        self.assertEqual(done.returncode, -signal.SIGKILL)

    def test_after_the_switch_following_ends_at_once_and_does_not_start_at_the_fenced_etcd(self):
        self.move.follow().await_equal()
        self.move.succeed("switch", "--move-clients", self.move.stop_source_command())
        self.assertEqual(self.move.succeed(), {"promoted": True})
        self.etcd.kill()
        self.etcd.start()
        until("etcd responds", lambda: ask(self.etcd.members[0], "kv/range", key="AA=="))
        self.assert_refused(self.pair(self.keelson, self.etcd).run(), "the fenced etcd of an earlier switch")

    def test_one_login_serves_both_sides_in_each_of_its_forms(self):
        self.etcd.enable_users()
        self.keelson.login = self.etcd.login
        self.move.flags = ["--user", "root:secret"]
        self.move.follow().await_equal()
        for flag in ("--user", "--from-user"):
            self.move.flags = [flag, "root"]
            with unittest.mock.patch.dict(os.environ, KVCTL_PASSWORD="secret"):
                self.move.succeed("verify")

    def interrupt_a_switch(self):
        self.move.follow().await_equal()
        self.assertEqual(self.move.run("switch", "--move-clients", "kill -KILL $PPID").returncode, -signal.SIGKILL)
        self.assertEqual(self.move.succeed("status")["mode"], "switching")
        self.assert_takes_no_writes(self.etcd)
        self.assert_takes_no_writes(self.keelson)

    def test_an_interrupted_switch_can_be_aborted(self):
        self.interrupt_a_switch()
        self.move.succeed("switch", "--abort")
        self.etcd.put("after")
        self.move.await_equal()

    def test_an_interrupted_switch_can_be_completed_without_etcd(self):
        self.interrupt_a_switch()
        self.etcd.kill()
        self.move.succeed("switch", "--move-clients", "true")
        self.keelson.put("after")
        self.assert_refused(self.move.run("switch", "--abort"), "cannot be aborted")

    def test_an_interrupted_switch_takes_a_user_that_the_fenced_etcd_has_got(self):
        self.interrupt_a_switch()
        self.etcd.kvctl("user", "add", "late:secret")
        self.move.succeed("switch", "--move-clients", self.move.stop_source_command())
        self.assertEqual(self.keelson.call("auth/user/list").get("users"), ["late"])

    def test_a_switch_notices_that_its_fence_was_removed(self):
        self.interrupt_a_switch()
        self.etcd.kvctl("alarm", "disarm")
        self.etcd.put("unseen")
        done = self.move.run("switch", "--move-clients", self.move.stop_source_command())
        self.assert_refused(done, "its fence has been removed")
        self.move.await_equal()

    def test_users_and_their_later_changes_reach_the_target(self):
        self.etcd.enable_users()
        self.keelson.login = self.etcd.login
        self.assert_refused(self.move.run(), "pass it with --user or --from-user")
        self.move.flags = ["--from-user", "root:secret"]
        self.move.follow().await_equal()
        for words in (("user", "add", "ann:first"), ("role", "add", "apps"), ("user", "grant-role", "ann", "apps"),
                      ("role", "grant-permission", "apps", "readwrite", "app/", "--prefix")):
            self.etcd.kvctl("--user", "root:secret", *words)
        self.move.until("the role has its permission", lambda: self.keelson.call("auth/role/get", role="apps").get("perm"))
        self.etcd.call("auth/user/changepw", name="ann", password="second")
        self.move.succeed("switch", "--move-clients", self.move.stop_source_command())

        self.keelson.login = ("ann", "second")
        self.keelson.put("app/key")
        self.assertRaisesRegex(Refused, "permission denied", self.keelson.put, "other")


class WithV2(FollowCase):
    def test_a_switch_does_not_leave_the_keys_of_etcds_v2_api_behind_unless_it_is_told_to(self):
        if "--enable-v2" not in subprocess.run([ETCD, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout:
            self.skipTest("this etcd has no v2 API")
        etcd = self.side("--enable-v2", is_etcd=True).up()
        V2(etcd.members[0]).call("PUT", "/service/leader", value="p1")
        move = self.pair(etcd, self.side().up()).follow()
        move.await_equal()
        self.assert_refused(move.run("switch", "--move-clients", move.stop_source_command()), "has keys of the v2 API")
        move.succeed("switch", "--move-clients", move.stop_source_command(), "--v3-only")


class ToEtcd(FollowCase):
    def setUp(self):
        self.keelson, self.etcd = self.side().up(), self.side(is_etcd=True)
        self.keelson.put("first")
        self.back = self.pair(self.keelson, self.etcd)

    def test_the_snapshot_of_a_source_without_keys_can_be_followed(self):
        new = self.side().up()
        back = self.pair(new, self.etcd).follow("--save-snapshot", os.path.join(self.etcd.directory, "back.db"))
        back.await_log("The snapshot is in")
        new.put("first")
        self.etcd.restore_etcd(os.path.join(self.etcd.directory, "back.db"))
        back.await_equal()

    def test_an_empty_etcd_is_refused_with_the_way_to_restore_it(self):
        self.keelson.call("kv/compaction", revision=self.keelson.put("second"))
        self.etcd.up()
        self.assert_refused(self.back.run(), "--save-snapshot")

    def test_a_write_to_the_following_etcd_ends_following_and_bars_the_switch(self):
        self.back.follow_into_etcd().await_equal()
        self.etcd.put("stray")
        self.assertEqual(self.back.process.wait(30), 1)
        self.keelson.put("second")
        self.assert_refused(self.back.run("switch"), "differs from the source")
        self.assert_refused(self.back.run("verify"), 'the key "second" is missing')
        self.keelson.put("third")

    def test_following_resumes_after_a_kill(self):
        self.back.follow_into_etcd().await_equal()
        self.back.kill()
        self.keelson.put("second")
        self.back.follow().await_equal()
        self.assertEqual(self.back.succeed("status")["mode"], "following")
        self.assertEqual(self.etcd.pairs(), self.keelson.pairs())

    def test_later_roles_reach_etcd(self):
        self.keelson.kvctl("user", "add", "ann:secret")
        self.back.follow_into_etcd().await_equal()
        self.keelson.kvctl("role", "add", "apps")
        self.keelson.kvctl("role", "grant-permission", "apps", "read", "app/", "--prefix")
        self.keelson.kvctl("user", "grant-role", "ann", "apps")
        self.back.succeed("switch")
        self.assertEqual(self.etcd.call("auth/user/get", name="ann")["roles"], ["apps"])
        self.assertEqual(len(self.etcd.call("auth/role/get", role="apps")["perm"]), 1)

    def test_a_lease_that_is_renewed_at_the_source_outlives_its_ttl_at_etcd(self):
        self.back.follow_into_etcd().await_equal()
        lease = self.keelson.grant(3)
        self.keelson.put("held", lease=lease)
        self.keelson.put("clock", lease=self.keelson.grant(5))

        def has_clock_run_out():
            self.keelson.call("lease/keepalive", ID=lease)
            return len(self.keelson.pairs()) == 2
        until("the longer lease has expired", has_clock_run_out)
        self.back.await_equal()
        self.assertEqual(self.etcd.pairs(), self.keelson.pairs())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
