"""Opens the znodes, v2 directories and change files of d3e5289: released_protocols_test.py BIN, from the repository's root."""

import json
import os
import subprocess
import sys
import types
from pathlib import Path

sys.path.insert(0, "tests/protocols")
import servers  # noqa: E402: the path comes first
import wire  # noqa: E402


class ReleasedProtocolsTest(servers.ClusterTest):
    maxDiff = None

    def setUp(self):
        self.cluster = servers.deploy.Cluster(sys.argv[1], None, servers.free_ports(6))
        self.addCleanup(self.cluster.stop)
        del self.cluster.members[1:]
        servers.add_protocols(self.cluster, "--auto-compaction-mode=revision", "--auto-compaction-retention=100000")
        self.member, self.dir = self.cluster.members[0], Path(self.cluster.directory)
        subprocess.run(["tar", "--zstd", "--no-same-owner", "-C", self.dir, "-xf", "tests/released/d3e5289/protocols.tar.zst"], check=True)
        self.kept = json.loads((self.dir / "expect.json").read_text())

    def serve(self):
        self.cluster.start()
        self.cluster.wait_healthy()

    def restore(self, source, *flags):
        self.cluster.run([self.cluster.server, "snapshot", "restore", str(self.dir / source), *flags, "--name", self.member.name,
                          "--data-dir", self.member.data_dir, "--initial-cluster", self.cluster.initial_cluster(),
                          "--initial-advertise-peer-urls", f"http://127.0.0.1:{self.member.peer_port}"], None, 60)
        self.serve()

    def resume_session(self):
        kept = self.kept["session"]
        session = wire.Session(self.member.zookeeper_port, 40_000,
                               types.SimpleNamespace(**kept | {"password": bytes.fromhex(kept["password"])}))
        self.assertEqual(session.id, kept["id"])
        return session

    def expect_everything(self):
        keys = self.cluster.kvctl("get", "--from-key", "", "-o", "json", "--rev", str(self.kept["keys"]["header"]["revision"]))
        self.assertEqual(json.loads(keys)["kvs"], self.kept["keys"]["kvs"])
        session = wire.Session(self.member.zookeeper_port)
        self.assertEqual(session.call(wire.GET, "/app/secret", False).error, wire.NO_AUTH)
        session.must(wire.AUTH, 0, "digest", b"ann:word")
        for path, kept in self.kept["znodes"].items():
            data, stat = session.must(wire.GET, path, False)
            found = [data.decode(), stat, session.must(wire.GET_ACL, path)[0], session.must(wire.CHILDREN, path, False)[0]]
            self.assertEqual(json.loads(json.dumps(found)), kept, path)
        v2 = servers.V2(self.member)
        for key, kept in self.kept["v2"].items():
            self.assertEqual(v2.call("GET", key, recursive="true", sorted="true")[2]["node"], kept)
        self.assertIn("ttl", v2.call("GET", "/timed")[2]["node"])

    def expect_held_version(self):
        servers.until("doctor reminds of the finalize", lambda: "is not finalized" in subprocess.run(
            [os.path.join(self.cluster.bin, "kvctl"), "--endpoints", self.member.endpoint, "doctor"], capture_output=True, text=True).stdout)

    def test_a_member_opens_its_directory_before_and_after_the_finalize(self):
        self.member.data_dir = str(self.dir / "d")
        self.serve()
        self.expect_everything()
        self.assertIn("yes", self.cluster.kvctl("get", "/only-in-the-log"))
        self.expect_held_version()
        self.cluster.kvctl("upgrade", "--finalize")
        self.member.kill()
        self.serve()
        self.expect_everything()

    def test_what_the_release_would_get_wrong_waits_for_the_finalize(self):
        self.member.data_dir = str(self.dir / "d")
        self.serve()
        lines = ["dns add example.com --command true", "entry add 192.0.2.7 --arp", "cert bind id",
                 "ingress set --trusted-proxies 192.0.2.1 --proxy-protocol"]
        for name, keys, flags in (("swarm", "", " --swarm"),
                                  ("wildcard", 'x-ports: ["*.example.com:80"]', ""),
                                  ("redirect", "x-ports: [{host: a.example.com, redirect: example.com}]", ""),
                                  ("mount", "volumes: [{type: image, source: other, target: /other}]", "")):
            (self.dir / f"{name}.yaml").write_text(f"name: {name}\nservices: {{web: {{image: web, {keys}}}}}\n")
            lines.append(f"up --detach --file {self.dir / name}.yaml{flags}")
        for line in lines:
            with self.subTest(line):
                done = subprocess.run([os.path.join(self.cluster.bin, "kvctl"), "--endpoints", self.member.endpoint, *line.split()],
                                      input="a2V5", capture_output=True, text=True, timeout=60)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn("`kvctl upgrade --finalize` first", done.stderr)

    def test_sequence_numbers_continue_and_a_session_still_owns_its_znodes(self):
        self.member.data_dir = str(self.dir / "d")
        self.serve()
        self.resume_session().must(wire.CLOSE)
        other = wire.Session(self.member.zookeeper_port)
        self.assertEqual(other.call(wire.EXISTS, "/locks/holder", False).error, wire.NO_NODE)
        self.assertEqual(other.must(wire.CREATE, "/queue/item-", b"", wire.OPEN, 2)[0], "/queue/item-0000000003")

    def test_a_cluster_from_its_snapshot_keeps_the_way_back(self):
        self.restore("snap.db")
        self.expect_everything()
        self.expect_held_version()

    def test_its_change_file_is_replayed(self):
        self.restore("backups", "--at", "latest")
        self.expect_everything()
        self.cluster.kvctl("backup", "verify", str(self.dir / "backups"), "--scratch-dir", str(self.dir), timeout=60)


if __name__ == "__main__":
    servers.main()
