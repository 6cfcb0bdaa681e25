"""Members start, restart, leave and are replaced: member_life_test.py BIN, from the root."""

import json
import shutil
import signal
import socket
import subprocess
import sys
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from tls_members import DEADLINE, TlsMembers, deploy


class MemberLifeTest(TlsMembers):
    scheme = "http"

    def start_all(self, flags=None):
        for name in self.names:
            self.start(name, self.scheme, self.scheme, self.scheme, flags or {})
        for name in self.names:
            self.wait_for_port(name)

    def wait_for_port(self, name):
        def is_open():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.clients[name])) == 0
        self.wait(f"{name} opens its client port", is_open)

    def status_of(self, name, path):
        try:
            return urllib.request.urlopen(self.endpoints("http", [name]) + path, timeout=DEADLINE).status
        except urllib.error.HTTPError as error:
            return error.code

    def kvctl(self, *arguments, at="m1", ok=True):
        run = self.run_kvctl(f"--endpoints={self.endpoints(self.scheme, [at])}", *arguments)
        self.assertEqual(run.returncode == 0, ok, run.stderr)
        return run.stdout if ok else run.stderr

    def lose(self, name):
        self.end(name, signal.SIGKILL)
        shutil.rmtree(self.dir / name)
        self.wait("the others have a leader", lambda: self.run_kvctl(
            f"--endpoints={self.endpoints(self.scheme, ['m1'])}", "put", "k", "kept").returncode == 0)

    def run_line(self, name, line, variables=None):
        with open(self.dir / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                ["sh", "-c", f"exec {line}"], cwd=self.dir, stdout=log, stderr=log,
                env={"PATH": f"{self.binaries}:/usr/bin:/bin", **(variables or {})})
        self.wait_for_port(name)

    def expect_three_voters(self):
        members = json.loads(self.kvctl("member", "list", "-o", "json"))["members"]
        self.assertEqual(sorted(one["name"] for one in members if not one.get("isLearner")), self.names)
        self.wait("the new member serves the data", lambda: "kept" in self.run_kvctl(
            f"--endpoints={self.endpoints(self.scheme, ['m3'])}", "get", "k").stdout)

    def test_a_restarted_member_knows_its_leader_when_its_port_opens(self):
        self.start_all()
        self.end("m3")
        self.kvctl("put", "k", "v")
        self.start("m3", "http", "http", "http", {"election-timeout": "10000"})
        self.wait_for_port("m3")
        log = (self.dir / "m3.log").read_text
        self.wait("it logs that it is ready", lambda: log().count("ready to serve") == 2)
        self.assertIn("found a leader", log().rpartition("starting kvd")[2].partition("ready to serve")[0])

    def test_a_member_without_a_quorum_serves_serializable_reads_and_is_not_ready(self):
        self.start_all()
        self.kvctl("put", "k", "kept")
        self.kill_all()
        self.start("m1", "http", "http", "http", {})
        self.wait_for_port("m1")
        self.assertIn("kept", self.kvctl("get", "k", "--serializable"))
        self.assertEqual([self.status_of("m1", path) for path in ("/livez", "/health", "/readyz")],
                         [200, 503, 503])

    def test_starts_that_find_the_client_port_taken_do_not_grow_the_log(self):
        self.peers = {"m1": self.peers["m1"]}
        sizes = []
        with socket.create_server(("127.0.0.1", self.clients["m1"])):
            for _ in range(4):
                self.start("m1", "http", "http", "http", {})
                self.assertEqual(self.processes.pop("m1").wait(DEADLINE), 1)
                # Larger files are the spares, whose number is bounded.
                files = [file.stat().st_size for file in (self.dir / "m1/member/wal").glob("*.wal")]
                sizes.append([size for size in files if size <= 4 << 20])
        self.assertEqual(sizes[-1], sizes[0])

    def test_a_running_member_is_replaced_only_by_force_and_exits_with_3(self):
        self.start_all()
        self.assertIn("is running", self.kvctl("member", "replace", "m3", ok=False))
        self.assertIn("no member has", self.kvctl("member", "replace", "m4", ok=False))
        self.kvctl("member", "replace", "m3", "--force", "--no-wait")
        self.assertEqual(self.processes.pop("m3").wait(DEADLINE), 3)

    def test_a_replacement_that_would_cost_the_quorum_is_refused(self):
        self.start_all()
        self.lose("m3")
        self.assertIn("no quorum", self.kvctl("member", "replace", "m2", "--force", ok=False))

    def test_a_lost_member_is_replaced_at_a_new_address_over_several_runs(self):
        self.start_all()
        self.lose("m3")
        self.clients["m3"], peer = deploy.free_ports([31206, 31207])
        command = ["member", "replace", "m3", "--peer-urls", f"http://127.0.0.1:{peer}",
                   "--client-urls", self.endpoints("http", ["m3"])]
        self.kvctl("member", "remove", "m3")  # as a run that was interrupted after its first step
        first = json.loads(self.kvctl(*command, "--no-wait", "-o", "json"))
        self.assertEqual(self.kvctl(*command, "--no-wait"), first["command"] + "\n")
        self.run_line("m3", first["command"])
        self.kvctl(*command)
        self.expect_three_voters()

    def test_one_run_replaces_a_member_of_a_cluster_with_its_own_ca(self):
        self.scheme = "https"
        (self.dir / "secret").write_text("a-secret-that-all-members-of-a-test-share\n")
        self.start_all({"cluster-secret-file": "secret", "client-cert-auth": "true"})
        self.wait("an admin can log in", lambda: self.run_kvctl(
            f"--endpoints={self.endpoints('https', ['m1'])}", "login", "--name", "anna",
            "--token-file", "m1/admin.token").returncode == 0)
        self.lose("m3")
        with subprocess.Popen([self.binaries / "kvctl", "member", "replace", "m3"], text=True,
                              env={"HOME": str(self.dir)}, stdout=subprocess.PIPE) as replace:
            try:
                self.run_line("m3", replace.stdout.readline(),
                              {"TLS_FLAGS": "--cluster-secret-file secret --client-cert-auth"})
                self.assertEqual(replace.wait(DEADLINE), 0)
            finally:
                replace.kill()
        self.expect_three_voters()


if __name__ == "__main__":
    TlsMembers.binaries = Path(sys.argv.pop(1)).resolve()
    unittest.main()
