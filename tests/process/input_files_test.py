"""Files that users give to the programs: input_files_test.py BIN, from the repository's root."""

import base64
import json
import os
import resource
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, "tests/protocols")
import servers  # noqa: E402: the path comes first

BIN = Path(sys.argv[1]).resolve()
TOO_LARGE = "larger than 64 MiB"


def set_limits():
    """A program that reads 2 GiB runs out of memory or CPU time. The timeout would end only its shell."""
    resource.setrlimit(resource.RLIMIT_DATA, (3 << 29, 3 << 29))
    resource.setrlimit(resource.RLIMIT_CPU, (60, 60))


class InputFilesTest(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.endpoint = f"127.0.0.1:{servers.free_ports(1)[0]}"

    def run_line(self, line):
        return subprocess.run(
            line, shell=True, cwd=self.dir, capture_output=True, text=True, timeout=100, preexec_fn=set_limits,
            env={"PATH": f"{BIN}:{os.environ['PATH']}", "HOME": str(self.dir), "KVCTL_ENDPOINTS": self.endpoint})

    def expect_refusal(self, line, text):
        with self.subTest(line):
            done = self.run_line(line)
            self.assertIn(done.returncode, (1, 2), done.stderr[:500])
            self.assertIn(text, done.stderr[:500])

    def agent(self, token):
        return (f"kvagent --join https://{self.endpoint} --address 127.0.0.1 --nameservers 127.0.0.1 --name h1 "
                f"--data-dir {self.dir}/agent --engine {self.dir}/none --token-file {token}")

    def test_a_wrong_large_file_is_refused_before_it_fills_the_memory(self):
        self.run_line("truncate -s 2G big")
        for line in ("kvctl put k < big", "kvctl txn < big", "kvctl txn -i < big", "kvctl watch -i < big",
                     "kvctl import big", "kvctl convert big", "kvctl template big", "kvctl cert add big",
                     "kvctl login --token-file big", "kvctl --cacert big get k", "kvctl user add ann --interactive=false < big",
                     "kvctl cluster recover big --dry-run", "kvd --config-file big", self.agent("big")):
            self.expect_refusal(line, TOO_LARGE)

    def test_an_endless_input_is_refused(self):
        for line in ("kvd --config-file /dev/zero", "kvctl --cacert /dev/zero get k",
                     """yes '{"level": "info"}' | kvctl import -"""):
            self.expect_refusal(line, TOO_LARGE)

    def test_a_large_snapshot_still_gets_its_advice(self):
        self.run_line("printf KEELSNAP > big; truncate -s 2G big")
        self.expect_refusal("kvctl import big", "kvd snapshot restore")

    def test_an_export_may_exceed_the_limit(self):
        self.endpoint = self.enterContext(servers.keelson(BIN, 1)).endpoints()
        with open(self.dir / "export", "w") as export:
            for number in range(70):
                print(json.dumps({"key": base64.b64encode(b"k%d" % number).decode(), "value": "A" * (1 << 20)}), file=export)
        done = self.run_line("kvctl import --dry-run - < export")
        self.assertEqual(done.stdout, "would import 70 keys\n", done.stderr)

    def test_a_value_may_be_as_large_as_the_cluster_allows(self):
        self.endpoint = self.enterContext(servers.keelson(BIN, 1, f"--max-request-bytes={80 << 20}")).endpoints()
        self.expect_refusal("kvctl put k < /dev/zero", "larger than 80 MiB")

    def test_the_agent_decodes_its_token_as_text(self):
        (self.dir / "token").write_text("token", encoding="utf-32")
        self.expect_refusal(self.agent("token"), "save it as UTF-8")
        for encoding in ("utf-8-sig", "utf-16"):
            (self.dir / "token").write_text("\r\n", encoding=encoding)
            self.expect_refusal(self.agent("token"), "this host has not joined yet")

    def test_an_empty_token_file_is_named(self):
        self.expect_refusal("touch token; kvctl login --token-file token", "token is empty")

    def test_a_byte_order_mark_does_not_become_part_of_a_password(self):
        self.endpoint = self.enterContext(servers.keelson(BIN, 1)).endpoints()
        for encoding in ("utf-8-sig", "utf-16"):
            (self.dir / "word").write_text("word\r\n", encoding=encoding)
            for command in ("add ann --interactive=false", "passwd ann"):
                self.expect_refusal(f"kvctl user {command} < word", "byte-order mark")

    def test_json_may_escape_an_emoji_as_two_surrogates(self):
        values = {"A": "\U0001f680 \ud55c", "B": "\\ud83d\\ude80"}
        (self.dir / "compose.json").write_text(json.dumps({"name": "a", "services": {"w": {"image": "x", "environment": values}}}))
        done = self.run_line("kvctl config -f compose.json -o json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(json.loads(done.stdout)["services"]["w"]["environment"], values)


if __name__ == "__main__":
    servers.main()
