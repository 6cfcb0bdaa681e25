"""Opens the stores of clusters that released versions ran: released_cluster_test.py BIN, from the repository's root.

Nothing here depends on today's date. The kept certificates have expired, so kvctl renews them with their keys.
The hosts' leases end 10 s after the member starts, so the test replaces them with leases of its own.
"""

import base64
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402

BIN = Path(sys.argv.pop(1)).resolve()
KEPT = Path("tests/released").resolve()
TIMEOUT = 30
NOT_FOUND = 3  # kvctl's exit code
PEER_URL = "https://10.99.0.11:2380"  # A single member never dials it.
AGE = re.compile(r"(, |since )\d[\d.]* \w+")


def comparable(value: Any, name: str = "") -> Any:
    """Drops what a restart or the passing of time changes, and the wording of explanations."""
    if isinstance(value, list):
        return [comparable(item, name) for item in value]
    if isinstance(value, dict):
        return {key: comparable(item, key) for key, item in value.items()}
    if name in ("revision", "raft_term", "why", "next"):
        return type(value).__name__
    return AGE.sub("", value) if name == "status" else value


def known_fields(value: Any, kept: Any) -> Any:
    """Returns `value` without the fields that later versions have added."""
    if isinstance(value, dict) and isinstance(kept, dict):
        return {key: known_fields(value[key], kept[key]) for key in kept if key in value}
    if isinstance(value, list) and isinstance(kept, list) and len(value) == len(kept):
        return [known_fields(item, kept_item) for item, kept_item in zip(value, kept)]
    return value


class ReleasedClusterTest(unittest.TestCase):
    folder: Path
    users: list[str]
    lasting_key: str
    maxDiff = None

    def setUp(self) -> None:
        scratch = tempfile.TemporaryDirectory(prefix="kvd-released-")
        self.addCleanup(scratch.cleanup)
        self.dir = Path(scratch.name)
        subprocess.run(["tar", "--zstd", "--no-same-owner", "-xf", self.folder / "member.tar.zst"],
                       cwd=self.dir, check=True)
        self.kept = json.loads((self.dir / "expect-now.json").read_text())
        self.client, self.peer = (f"https://127.0.0.1:{port}"
                                  for port in deploy.free_ports([31190, 31191]))

    def start(self, data_dir: str = "d") -> "subprocess.Popen[bytes]":
        log = self.dir / "log"
        with open(log, "ab") as out:
            member = subprocess.Popen(
                [BIN / "kvd", *self.member_flags(data_dir), "--cluster-secret-file=cluster.secret",
                 "--client-cert-auth", f"--listen-client-urls={self.client}",
                 f"--advertise-client-urls={self.client}", f"--listen-peer-urls={self.peer}"],
                stdout=out, stderr=out, cwd=self.dir)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        deadline = time.monotonic() + TIMEOUT
        while (probe := self.kvctl("get", "/app/colour")).returncode != 0:
            self.assertIsNone(member.poll(), log.read_text())
            self.assertLess(time.monotonic(), deadline, probe.stderr + log.read_text())
            time.sleep(0.02)
        return member

    def member_flags(self, data_dir: str) -> list[str]:
        return ["--name=h1", f"--data-dir={data_dir}", f"--initial-cluster=h1={PEER_URL}",
                f"--initial-advertise-peer-urls={PEER_URL}"]

    def kvctl(self, *words: str, identity: str = "admin", project: str = "",
              environment: dict[str, str] | None = None) -> "subprocess.CompletedProcess[str]":
        return subprocess.run(
            [BIN / "kvctl", f"--endpoints={self.client}", f"--identity={self.dir / identity}",
             f"--command-timeout={TIMEOUT}s", "-o", "json", *words],
            cwd=self.folder / "projects" / project, capture_output=True, text=True, check=False,
            env={**os.environ, "XDG_CONFIG_HOME": str(self.dir), **(environment or {})})

    def json(self, *words: str) -> Any:
        done = self.kvctl(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def expect_all_keys(self) -> None:
        revision = str(self.kept["header"]["revision"])
        found = self.json("get", "--from-key", "", "--rev", revision)["kvs"]
        self.assertEqual(known_fields(found, self.kept["kvs"]), self.kept["kvs"])

    def keep_hosts_live(self) -> None:
        """Moves the keys of the hosts' leases to one lease that outlasts the test."""
        pairs = [pair for pair in self.kept["kvs"] if "lease" in pair
                 and base64.b64decode(pair["key"]).startswith(b"/keelson/")]
        for lease in {pair["lease"] for pair in pairs}:
            self.assertIn(self.kvctl("lease", "revoke", f"{lease:x}").returncode, (0, NOT_FOUND))
        lasting = self.json("lease", "grant", "100000")["ID_hex"]
        for pair in pairs:
            key, value = (base64.b64decode(pair.get(part, "")).decode() for part in ("key", "value"))
            self.json("put", key, value, "--lease", lasting)

    def test_a_member_opens_its_directory_with_every_key(self) -> None:
        for _ in range(2):  # The second start opens what this version made of the directory.
            member = self.start()
            self.expect_all_keys()
            header = self.json("get", self.lasting_key)["header"]
            for name in ("cluster_id", "member_id"):
                self.assertEqual(header[name], self.kept["header"][name])
            member.terminate()
            self.assertEqual(member.wait(TIMEOUT), 0)

    def test_a_new_cluster_starts_from_its_snapshot_with_every_key_and_user(self) -> None:
        subprocess.run([BIN / "kvd", "snapshot", "restore", "snap.db", *self.member_flags("new")],
                       cwd=self.dir, stdout=subprocess.DEVNULL, check=True)
        self.start("new")
        self.expect_all_keys()
        self.assertEqual(self.json("user", "list").get("users", []), self.users)

    def test_kvctl_prints_the_json_that_it_printed_then(self) -> None:
        self.start()
        self.keep_hosts_live()
        for kept in json.loads((self.folder / "reads.json").read_text()):
            with self.subTest(command=" ".join(kept["command"]), project=kept.get("project")):
                done = self.kvctl(*kept["command"], project=kept.get("project", ""),
                                  environment=kept.get("environment"))
                self.assertEqual(done.returncode, kept["exit_code"], done.stderr)
                printed = [json.loads(line) for line in done.stdout.splitlines()]
                self.assertEqual(comparable(known_fields(printed, kept["output"])),
                                 comparable(kept["output"]))


class ApplicationsAndUsersTest(ReleasedClusterTest):
    folder = KEPT / "8a4b631"
    users = ["ann", "app", "root"]
    lasting_key = "/app/leased"

    def test_passwords_and_certificates_keep_their_permissions(self) -> None:
        self.start()
        for user, key, allowed in (("app:app-password", "/app/size", True),
                                   ("app:app-password", "/other", False),
                                   ("app:wrong", "/app/size", False)):
            done = self.kvctl("--user", user, "put", key, "4", identity="ann")
            self.assertEqual(done.returncode == 0, allowed, f"{user} {key}: {done.stderr}")
        for application, allowed in (("shop", True), ("subnet", False)):
            done = self.kvctl("get", f"/keelson/apps/{application}/wanted", identity="ann")
            self.assertEqual(done.returncode == 0, allowed, f"{application}: {done.stderr}")


class RoutesJobsAndRegistryTest(ReleasedClusterTest):
    folder = KEPT / "d3e5289"
    users = []
    lasting_key = "/app/colour"


if __name__ == "__main__":
    unittest.main(defaultTest=["ApplicationsAndUsersTest", "RoutesJobsAndRegistryTest"])
