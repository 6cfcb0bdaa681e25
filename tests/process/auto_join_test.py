"""Members with --auto-join start, join and replace themselves: auto_join_test.py BIN, from the root."""

import json
import shutil
import signal
import subprocess
import sys
import unittest
from datetime import datetime
from pathlib import Path

from tls_members import DEADLINE, TlsMembers, deploy

FIRST = ["m1", "m2", "m3"]
OPTIONAL = ["m4", "m5"]
NO_QUORUM = "has not added this member yet"
NO_DATA = "may not start a new cluster"


class AutoJoinTest(TlsMembers):
    def setUp(self):
        super().setUp()
        ports = deploy.free_ports(range(31206, 31212))
        self.clients |= dict(zip([*OPTIONAL, "init"], ports[:3]))
        self.peers |= dict(zip([*OPTIONAL, "init"], ports[3:]))
        self.peer_scheme = "http"
        self.flags = {"auto-join": "true", "heartbeat-interval": "30", "election-timeout": "300",
                      "optional-member-timeout": "2s"}
        self.login = []

    def launch(self, *names, flags=None):
        def listed(members):
            return ",".join(f"{one}={self.peer_scheme}://127.0.0.1:{self.peers[one]}" for one in members)
        lists = {"initial-cluster": listed(FIRST), "optional-members": listed(OPTIONAL),
                 "initializer-url": listed(["init"]).removeprefix("init=")}
        for name in names:
            (self.dir / f"{name}.log").unlink(missing_ok=True)
            self.start(name, "http", self.peer_scheme, self.peer_scheme, lists | self.flags | (flags or {}))

    def kvctl(self, *arguments, at="m1"):
        return self.run_kvctl(f"--endpoints={self.endpoints('http', [at])}", *self.login, *arguments)

    def members(self):
        return json.loads(self.kvctl("member", "list", "-o", "json").stdout or "{}").get("members", [])

    def id_of(self, name):
        return next(one["ID"] for one in self.members() if one.get("name") == name)

    def expect_voters(self, names):
        for name in names:
            self.wait(f"{name} serves the key", lambda at=name: "kept" in self.kvctl("get", "k", at=at).stdout)
        self.wait(f"the members are {names}", lambda: names == sorted(
            "learner" if one.get("isLearner") else one.get("name", "") for one in self.members()))

    def write_key(self):
        self.wait("a write succeeds", lambda: self.kvctl("put", "k", "kept").returncode == 0)

    def await_initializer(self):
        self.assertEqual(self.processes["init"].wait(DEADLINE), 0)
        del self.processes["init"]

    def start_cluster(self, names=FIRST):
        self.launch("init", *names)
        self.await_initializer()
        self.write_key()
        self.expect_voters(names)

    def lose(self, *names):
        for name in names:
            self.end(name, signal.SIGKILL)
            shutil.rmtree(self.dir / name)

    def expect_waiting(self, name, *texts):
        self.wait(f"{name} logs {texts}", lambda: any(
            all(text in line for text in texts) for line in (self.dir / f"{name}.log").read_text().splitlines()))
        self.assertFalse((self.dir / name / "member/identity").exists())

    def seconds_between_removals(self):
        """Returns 0 if different leaders have removed the absent members."""
        logs = [(self.dir / f"{name}.log").read_text().splitlines() for name in FIRST]
        times = [[datetime.fromisoformat(json.loads(line)["ts"]).timestamp() for line in log
                  if "changed the membership" in line and "remove an absent member" in line] for log in logs]
        return max(one[-1] - one[0] for one in times if one)

    def test_a_first_start_waits_for_a_member_that_is_cut_off(self):
        self.launch("init", "m3")
        self.expect_waiting("m3", "start m1")
        self.processes["m3"].send_signal(signal.SIGSTOP)
        self.launch("m1", "m2")
        self.expect_waiting("m1", "start m3", "m2 is empty")
        self.processes["m3"].send_signal(signal.SIGCONT)
        self.await_initializer()
        self.write_key()
        self.expect_voters(FIRST)

    def test_a_lost_directory_is_replaced_with_authentication_and_peer_tls(self):
        (self.dir / "secret").write_text("a-secret-that-all-members-of-a-test-share\n")
        self.peer_scheme = "https"
        self.flags |= {"cluster-secret-file": "secret", "bcrypt-cost": "4"}
        self.start_cluster()
        for command in ("user add root:password", "user grant-role root root", "auth enable"):
            done = self.kvctl(*command.split())
            self.assertEqual(done.returncode, 0, done.stderr)
        self.login = ["--user=root:password"]
        former = self.id_of("m1")
        self.lose("m1")
        self.launch("m1")
        self.expect_voters(FIRST)
        self.assertNotEqual(self.id_of("m1"), former)

    def test_two_empty_members_wait_until_the_survivor_is_forced(self):
        self.start_cluster()
        self.lose("m1", "m2")
        self.end("m3", signal.SIGKILL)
        self.launch("m1", "m2")
        self.expect_waiting("m1", "start m3", "m2 is empty")
        self.launch("m3")
        self.expect_waiting("m1", NO_QUORUM, "m2 is empty", "m3 has data")
        self.end("m3")
        self.launch("m3", flags={"force-new-cluster": "true"})
        self.expect_voters(FIRST)

    def test_three_empty_members_without_an_initializer_wait_for_a_restore(self):
        self.flags["initializer-url"] = ""
        self.launch(*FIRST, flags={"auto-join": "false", "optional-members": "", "optional-member-timeout": "1m"})
        self.write_key()
        self.kvctl("snapshot", "save", "backup.db").check_returncode()
        self.lose(*FIRST)
        self.flags["initial-cluster-state"] = "existing"
        self.launch(*FIRST)
        self.expect_waiting("m1", NO_DATA, "m2 is empty", "m3 is empty")
        self.end("m1")
        url = f"http://127.0.0.1:{self.peers['m1']}"
        subprocess.run([self.binaries / "kvd", "snapshot", "restore", "backup.db", "--name=m1", "--data-dir=m1",
                        f"--initial-cluster=m1={url}", f"--initial-advertise-peer-urls={url}"],
                       cwd=self.dir, check=True, capture_output=True)
        self.launch("m1")
        self.expect_voters(FIRST)

    def test_empty_members_start_a_cluster_only_while_the_initializer_runs(self):
        self.start_cluster()
        self.lose(*FIRST)
        self.launch(*FIRST)
        self.expect_waiting("m1", NO_DATA, "m2 is empty", "m3 is empty")

    def test_a_first_member_keeps_its_data_of_every_removal(self):
        self.start_cluster()
        for copy in ("member.removed", "member.removed.2"):
            self.end("m3")
            self.write_key()
            self.kvctl("member", "remove", "m3").check_returncode()
            self.launch("m3")
            self.wait(f"{copy} exists", (self.dir / "m3" / copy / "identity").exists)
            self.expect_voters(FIRST)
        self.assertTrue((self.dir / "m3/member.removed/identity").exists())

    def test_an_absent_optional_voter_stays_while_a_first_member_is_absent_too(self):
        self.start_cluster(FIRST + OPTIONAL)
        former = self.id_of("m4")
        for name in ("m3", "m4"):
            self.end(name, signal.SIGKILL)
        self.write_key()
        lease = self.kvctl("lease", "grant", "4").stdout.split()[1]  # twice the absence timeout
        self.wait("the lease expires", lambda: lease not in self.kvctl("lease", "list").stdout)
        self.assertEqual(self.id_of("m4"), former)

    def test_an_optional_member_with_data_prevents_a_second_cluster(self):
        self.start_cluster([*FIRST, "m4"])
        self.lose(*FIRST)
        self.launch(*FIRST)
        self.expect_waiting("m1", NO_QUORUM, "m2 is empty", "m3 is empty", "m4 has data")

    def test_a_replacement_continues_after_a_crash_between_removal_and_addition(self):
        self.start_cluster()
        self.lose("m3")
        self.write_key()
        self.kvctl("member", "remove", "m3").check_returncode()
        self.kill_all()
        self.launch(*FIRST)
        self.expect_voters(FIRST)

    def test_absent_optional_members_are_removed_and_return_on_their_stale_directories(self):
        self.start_cluster(FIRST + OPTIONAL)
        for name in OPTIONAL:
            self.end(name)
        self.expect_voters(FIRST)
        for name in FIRST:  # The stale directories then know no current member.
            self.lose(name)
            self.launch(name)
            self.expect_voters(FIRST)
        self.launch(*OPTIONAL)
        self.expect_voters(FIRST + OPTIONAL)
        self.assertTrue((self.dir / "m4/member.removed/identity").exists())

    def test_a_member_that_stops_right_after_scaling_down_leaves_a_quorum(self):
        # An election restarts the 7 s. m3 waits 20 election timeouts longer, which is enough for two restarts.
        self.flags |= {"optional-member-timeout": "7s", "election-timeout": "1000"}
        self.start_cluster(FIRST + OPTIONAL)
        for name in ("m5", "m4", "m3"):
            self.end(name)
        self.write_key()
        self.assertEqual(sorted(one["name"] for one in self.members()), FIRST)
        self.assertLess(self.seconds_between_removals(), 7, "the first removal has restarted the other's timeout")

    def test_an_unlisted_member_waits_and_exits_with_0_on_sigterm(self):
        self.launch("m4", flags={"optional-members": ""})
        self.expect_waiting("m4", "is in neither")
        self.processes["m4"].terminate()
        self.assertEqual(self.processes["m4"].wait(DEADLINE), 0)

    def test_an_initializer_of_an_existing_cluster_is_refused(self):
        self.launch("init", flags={"initial-cluster-state": "existing"})
        self.assertEqual(self.processes["init"].wait(DEADLINE), 2)
        self.assertIn("leave out --initial-cluster-state", (self.dir / "init.log").read_text())

    def test_contradicting_flags_are_refused(self):
        for flag, value, error in (("auto-join", "false", "need --auto-join"),
                                   ("initializer-url", "", "must not start an empty cluster"),
                                   ("wal-dir", "log", "leave out --wal-dir"),
                                   ("optional-members", "m4", "--optional-members: "),
                                   ("initial-cluster", "", "at least three")):
            with self.subTest(flag):
                self.launch("m1", flags={flag: value})
                self.assertEqual(self.processes["m1"].wait(DEADLINE), 2)
                self.assertIn(error, (self.dir / "m1.log").read_text())


if __name__ == "__main__":
    TlsMembers.binaries = Path(sys.argv.pop(1)).resolve()
    unittest.main()
