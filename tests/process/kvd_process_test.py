"""kvd as a process among others: kvd_process_test.py BIN, from the repository's root.

What a service manager, a log reader and an operator meet: versions, sockets, signals, files.
"""

import http.client
import json
import os
import resource
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

BIN = Path(sys.argv.pop(1))
DEADLINE = 20


class UnixConnection(http.client.HTTPConnection):
    def __init__(self, path):
        super().__init__("localhost", timeout=DEADLINE)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


def answer_of(connection, path):
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


class KvdTest(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="kvd-process-")
        self.addCleanup(self.dir.cleanup)
        self.client, self.peer = deploy.free_ports([2379, 2380])
        self.log = self.path("log")

    def path(self, name):
        return os.path.join(self.dir.name, name)

    def flags(self, **changed):
        client, peer = f"http://127.0.0.1:{self.client}", f"http://127.0.0.1:{self.peer}"
        flags = {
            "name": "m1",
            "data-dir": self.path("data"),
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "initial-cluster": f"m1={peer}",
        }
        flags.update({name.replace("_", "-"): value for name, value in changed.items()})
        return flags

    def start(self, flags, environment=None, stderr=None, open_files=None):
        def limit():
            resource.setrlimit(resource.RLIMIT_NOFILE, open_files)

        out = stderr if stderr is not None else open(self.log, "wb")
        process = subprocess.Popen(
            [BIN / "kvd", *(f"--{name}={value}" for name, value in flags.items())],
            stdout=subprocess.DEVNULL,
            stderr=out,
            env=dict(os.environ, **(environment or {})),
            preexec_fn=limit if open_files else None,
        )
        if stderr is None:
            out.close()
        self.addCleanup(self.end, process)
        return process

    @staticmethod
    def end(process):
        if process.poll() is None:
            process.kill()
        process.wait()

    def wait(self, what, condition):
        deadline = time.monotonic() + DEADLINE
        while not condition():
            self.assertLess(time.monotonic(), deadline, what)
            time.sleep(0.02)

    def logged(self, text, name=None):
        path = name or self.log
        return os.path.exists(path) and text in Path(path).read_text()

    def wait_ready(self, name=None):
        self.wait("ready", lambda: self.logged("ready to serve client requests", name))

    def health(self):
        try:
            return answer_of(
                http.client.HTTPConnection("127.0.0.1", self.client, timeout=DEADLINE), "/health"
            )
        except OSError:
            return 0, ""

    def test_version_begins_as_tools_expect_it(self):
        out = subprocess.run([BIN / "kvd", "--version"], capture_output=True, text=True, check=True)
        lines = out.stdout.splitlines()
        self.assertRegex(lines[0], r"^etcd Version: \d+\.\d+\.\d+$")
        self.assertRegex(lines[1], r"^Git SHA: ([0-9a-f]{12}|unknown)$")
        self.assertRegex(lines[3], r"^Go OS/Arch: linux/\w+$")

    def test_exit_codes_tell_a_wrong_flag_from_a_wrong_start(self):
        def code(*arguments):
            run = subprocess.run([BIN / "kvd", *arguments], capture_output=True, text=True)
            return run.returncode, run.stderr

        self.assertEqual(code("--nmae=x")[0], 2)
        self.assertIn("did you mean --name?", code("--nmae=x")[1])
        self.assertEqual(code("serve")[0], 1)
        self.assertEqual(code("--listen-client-urls=http://127.0.0.1:1")[0], 1)
        refused = code("--discovery=https://discovery.example.com/1")
        self.assertEqual(refused[0], 1)
        self.assertIn("--discovery can't be honoured", refused[1])

    def test_all_that_is_wrong_with_the_flags_is_told_in_one_start(self):
        flags = ["--discovery=a", "--discovery-srv=b", "--max-txn-ops=many", "--advertise-client-urls=x"]
        run = subprocess.run([BIN / "kvd", *flags], capture_output=True, text=True)
        self.assertEqual(run.returncode, 2)
        told = [line for line in run.stderr.splitlines() if line.startswith("kvd: ")]
        self.assertEqual(len(told), 3, run.stderr)

    def test_the_first_line_says_what_starts_on_which_data(self):
        for found in ("none yet", r"[1-9]"):
            process = self.start(self.flags(snapshot_catchup_entries=1000))
            self.wait_ready()
            text = Path(self.log).read_text()
            first = json.loads(text.splitlines()[0])
            self.assertEqual(first["msg"], "starting kvd")
            self.assertRegex(first["version"], r"^\d+\.\d+\.\d+$")
            self.assertRegex(first["commit"], r"^([0-9a-f]{12}|unknown)$")
            self.assertEqual(first["data-dir"], self.path("data"))
            self.assertRegex(first["data-format"], found)
            self.assertIn('"snapshot-catchup-entries":1000', text)
            self.end(process)

    def test_a_member_without_a_quorum_says_why(self):
        # Nobody listens on the port of m2.
        nobody = deploy.free_ports([22380])[0]
        flags = self.flags()
        flags["initial-cluster"] += f",m2=http://127.0.0.1:{nobody}"
        self.start(flags)
        said = f"no quorum: m2 http://127.0.0.1:{nobody}: Connection refused"
        self.wait(said, lambda: self.logged(said))

    def test_a_service_manager_hears_when_it_serves_and_when_it_leaves(self):
        notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(notify.close)
        notify.bind(self.path("notify"))
        notify.settimeout(DEADLINE)
        process = self.start(self.flags(), {"NOTIFY_SOCKET": self.path("notify")})
        self.assertIn(b"waiting for a quorum", notify.recv(4096))
        self.assertIn(b"READY=1", notify.recv(4096))
        self.assertNotEqual(self.health()[0], 0)
        process.send_signal(signal.SIGTERM)
        self.assertIn(b"STOPPING=1", notify.recv(4096))
        self.assertEqual(process.wait(DEADLINE), 0)

    def test_clients_reach_it_by_several_urls_and_a_unix_socket(self):
        further = deploy.free_ports([32379, 25379])
        sock = self.path("kvd.sock")
        flags = self.flags(listen_client_http_urls=f"http://127.0.0.1:{further[1]}")
        flags["listen-client-urls"] += f",http://127.0.0.1:{further[0]},unix://{sock}"
        process = self.start(flags)
        self.wait_ready()
        for port in (self.client, *further):
            status, _ = answer_of(
                http.client.HTTPConnection("127.0.0.1", port, timeout=DEADLINE), "/version"
            )
            self.assertEqual(status, 200)
        self.assertEqual(answer_of(UnixConnection(sock), "/version")[0], 200)
        out = subprocess.run(
            [BIN / "kvctl", "--endpoints", f"unix:{sock}", "put", "a", "b"],
            capture_output=True,
            text=True,
        )
        self.assertEqual(out.stdout, "OK\n", out.stderr)
        process.terminate()
        process.wait(DEADLINE)
        self.assertFalse(os.path.exists(sock))

    def test_a_keepalive_timeout_of_zero_lets_a_quiet_client_stay(self):
        self.start(self.flags(grpc_keepalive_interval="20ms", grpc_keepalive_timeout="0s"))
        self.wait_ready()
        quiet = socket.create_connection(("127.0.0.1", self.client), timeout=0.5)
        self.addCleanup(quiet.close)
        settings = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
        quiet.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings)
        with self.assertRaises(TimeoutError, msg="an end of the connection would be read"):
            while quiet.recv(4096):
                pass

    def test_a_reader_of_the_log_that_is_stuck_stops_nothing(self):
        read_end, write_end = os.pipe()
        self.addCleanup(os.close, read_end)
        os.set_blocking(write_end, False)
        try:
            while True:
                os.write(write_end, b"x" * 4096)
        except BlockingIOError:
            os.set_blocking(write_end, True)
        process = self.start(self.flags(log_level="debug"), stderr=write_end)
        os.close(write_end)
        self.wait("healthy", lambda: self.health()[0] == 200)
        began = time.monotonic()
        process.terminate()
        self.assertEqual(process.wait(DEADLINE), 0)
        self.assertLess(time.monotonic() - began, 5)

    def test_logs_go_to_files_as_objects_or_as_columns(self):
        path = self.path("kvd.log")
        process = self.start(self.flags(log_outputs=f"stderr,{path}"))
        self.wait_ready(path)
        process.terminate()
        process.wait(DEADLINE)
        for line in Path(path).read_text().splitlines():
            self.assertLessEqual({"level", "ts", "caller", "msg"}, json.loads(line).keys())
        self.assertEqual(Path(path).read_text(), Path(self.log).read_text())

        self.log = self.path("console")
        self.start(self.flags(log_format="console"))
        self.wait_ready()
        self.assertRegex(Path(self.log).read_text(), r"\d{6}Z\tinfo\tserver/kvd\tready to serve")

    def test_lines_that_tools_wait_for_come_at_every_start(self):
        for start in ("first", "second"):
            process = self.start(self.flags())
            for line in (
                "enabled capabilities for version",
                "ready to serve client requests",
                "published local member to cluster through raft",
            ):
                self.wait(f"{start}: {line}", lambda: self.logged(line))
            process.terminate()
            self.assertEqual(process.wait(DEADLINE), 0)

    def test_a_stopped_members_directory_tells_what_it_holds_and_stays_as_it_is(self):
        def inspect(code):
            done = subprocess.run([BIN / "kvd", "inspect", self.path("data"), "-o", "json"],
                                  capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            return json.loads(done.stdout) if code == 0 else done.stderr

        process = self.start(self.flags())
        self.wait_ready()
        subprocess.run([BIN / "kvctl", f"--endpoints=127.0.0.1:{self.client}", "put", "k", "v"],
                       stdout=subprocess.DEVNULL, check=True)
        self.assertIn("is in use", inspect(1))
        self.end(process)
        files = {file: file.read_bytes() for file in Path(self.path("data")).rglob("*")
                 if file.is_file() and file.name != "reserve"}
        found = inspect(0)
        self.assertEqual([(member["name"], member["peerURLs"]) for member in found["members"]],
                         [("m1", [f"http://127.0.0.1:{self.peer}"])])
        self.assertGreater(found["log"]["commitIndex"], found["store"]["appliedIndex"])
        self.assertEqual({file: file.read_bytes() for file in files}, files)
        log = min(file for file in files if file.suffix == ".wal")
        with open(log, "r+b") as damaged:
            damaged.seek(4096)
            damaged.write(b"x" * 512)
        self.assertIn(str(log), inspect(1))

    def test_flags_come_from_a_file_or_from_variables(self):
        file = self.path("kvd.yml")
        Path(file).write_text("".join(f"{k}: {v}\n" for k, v in self.flags().items()))
        process = self.start({"config-file": file})
        self.wait_ready()
        process.terminate()
        self.assertEqual(process.wait(DEADLINE), 0)

        self.log = self.path("second")
        variables = {
            "ETCD_" + name.replace("-", "_").upper(): value for name, value in self.flags().items()
        }
        self.start({}, variables)
        self.wait("healthy", lambda: self.health()[0] == 200)

    def test_the_log_of_writes_may_have_a_directory_of_its_own(self):
        flags = self.flags(wal_dir=self.path("wal"))
        for value in ("first", "second"):
            self.log = self.path(value)
            process = self.start(flags)
            self.wait_ready()
            kvctl = [BIN / "kvctl", "--endpoints", f"127.0.0.1:{self.client}"]
            subprocess.run([*kvctl, "put", value, value], check=True, stdout=subprocess.DEVNULL)
            process.kill()
            process.wait()
        self.assertTrue(os.listdir(self.path("wal")))
        self.assertFalse(os.path.exists(self.path("data/member/wal")))
        self.log = self.path("third")
        self.start(flags)
        self.wait_ready()
        out = subprocess.run(
            [*kvctl, "get", "--prefix", "", "--print-value-only"], capture_output=True, text=True
        )
        self.assertEqual(out.stdout, "first\nsecond\n", out.stderr)

    def test_clients_can_not_take_the_files_that_the_log_and_the_store_need(self):
        soft, hard = 64, 256
        self.start(self.flags(), open_files=(soft, hard))
        self.wait_ready()
        kept = http.client.HTTPConnection("127.0.0.1", self.client, timeout=DEADLINE)
        self.addCleanup(kept.close)

        def ask(path, body=None):
            kept.request("POST" if body else "GET", path, body)
            answer = kept.getresponse()
            return answer.status, answer.read().decode()

        self.assertTrue(f"process_max_fds {hard}\n" in ask("/metrics")[1], "the limit is raised")
        crowd = [socket.create_connection(("127.0.0.1", self.client)) for _ in range(2 * hard)]
        for one in crowd:
            self.addCleanup(one.close)
        self.wait("refused", lambda: "refused_total 0\n" not in ask("/metrics")[1])
        # More than a segment of the log holds: it needs new files.
        value = "AAAA" * (1 << 18)
        for number in range(24):
            put = json.dumps({"key": f"k{number:03}", "value": value})
            self.assertEqual(ask("/v3/kv/put", put)[0], 200)
        self.assertTrue(self.logged("too many files are open; raise the limit"))
        self.assertFalse(self.logged("Too many open files"), "no call may fail for want of a file")
        for one in crowd:
            one.close()
        self.wait("served again", lambda: self.health()[0] == 200)


class LeavingTest(unittest.TestCase):
    def test_a_leader_hands_over_and_leaves_within_five_seconds(self):
        cluster = deploy.Cluster(BIN)
        self.addCleanup(cluster.stop)
        cluster.start()
        cluster.wait_healthy()
        leader = cluster.leader()
        rest = [member for member in cluster.members if member is not leader]
        began = time.monotonic()
        leader.kill(signal.SIGTERM)
        self.assertLess(time.monotonic() - began, 5)
        self.assertEqual(leader.process.returncode, 0)
        # It waited until another one led.
        self.assertIn("no longer leads", leader.log_tail())
        cluster.kvctl("put", "a", "b", members=rest)


if __name__ == "__main__":
    unittest.main()
