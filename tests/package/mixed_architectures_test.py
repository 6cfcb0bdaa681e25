"""Members of two architectures send each other snapshots: mixed_architectures_test.py BIN COMMAND...

BIN holds the native programs. COMMAND starts the other kvd, with its emulator.
"""

import json
import shlex
import sys
import unittest
from pathlib import Path

sys.path.insert(0, "deploy")
from cluster import Cluster  # noqa: E402: the path comes first

PATIENCE_SECONDS = 120


class MixedArchitecturesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(sys.argv[1], preferred=range(28410, 28416))
        self.addCleanup(self.cluster.stop)
        self.native = self.cluster.server
        self.foreign = Path(self.cluster.directory) / "foreign-kvd"
        self.foreign.write_text(f'#!/bin/sh\nexec {shlex.join(sys.argv[2:])} "$@"\n')
        self.foreign.chmod(0o755)

    def start(self, member, program):
        self.cluster.server = program
        member.flags = ["--snapshot-catchup-entries=1", "--election-timeout=3000"]
        member.start()

    def kvctl(self, members, *words, stdin=None):
        return self.cluster.kvctl(f"--command-timeout={PATIENCE_SECONDS}s", *words, members=members, stdin=stdin,
                                  timeout=2 * PATIENCE_SECONDS)

    def drop_the_start_of_the_log(self, members):
        """Fills more than two segments. Saving a snapshot flushes the store, which releases them."""
        for number in range(40):
            self.kvctl(members, "put", f"größe/{number}", stdin="é" * 500_000)
        for member in members:
            self.kvctl([member], "snapshot", "save", f"{member.data_dir}.db")

    def catch_up(self, sending_program, receiving_program):
        *senders, receiver = members = self.cluster.members
        for member in members:
            self.start(member, receiving_program if member is receiver else sending_program)
        self.cluster.wait_healthy(seconds=PATIENCE_SECONDS)
        receiver.kill()
        self.cluster.wait_healthy(senders, PATIENCE_SECONDS)
        self.drop_the_start_of_the_log(senders)

        self.start(receiver, receiving_program)
        self.cluster.wait_healthy(seconds=PATIENCE_SECONDS)
        self.kvctl([receiver], "put", "after", "the snapshot")

        self.assertIn("receiving database snapshot", Path(receiver.log_path).read_text())
        for member in members:
            self.assertIn("the snapshot", self.kvctl([member], "get", "after"))
        hashes = [one["HashKV"]["hash"] for one in json.loads(self.kvctl(members, "-o", "json", "endpoint", "hashkv"))]
        self.assertEqual(hashes, hashes[:1] * 3)

    def test_a_foreign_member_installs_a_native_snapshot(self):
        self.catch_up(self.native, self.foreign)

    def test_a_native_member_installs_a_foreign_snapshot(self):
        self.catch_up(self.foreign, self.native)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
