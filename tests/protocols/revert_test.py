"""`kvctl revert` on the trees of the v2 API and of ZooKeeper."""

import json

import servers
import wire


def shape(node):
    """Leaves out the indexes and the seconds that remain."""
    return node.get("key"), node.get("value"), node.get("expiration"), [shape(one) for one in node.get("nodes", [])]


class RevertTest(servers.ClusterTest):
    def setUp(self):
        self.start()
        self.client = servers.V2(self.members[0])

    def put(self, key, **parameters):
        return str(self.client.call("PUT", key, **parameters)[1])

    def tree(self):
        return shape(self.client.call("GET", "/", recursive="true")[2]["node"])[3]

    def deleted_lock(self):
        """The delete ends the lease of the directory. Returns the revision before it."""
        self.put("/app/lock", dir="true", ttl=500)
        revision = self.put("/app/lock/owner", value="a")
        self.client.call("DELETE", "/app/lock", recursive="true")
        return revision

    def test_directories_and_ttls_come_back(self):
        self.put("/top/app/empty", dir="true")
        self.put("/top/app/lock", dir="true", ttl=500)
        revision = self.put("/top/app/lock/owner", value="a", ttl=600)
        before = self.tree()
        self.client.call("DELETE", "/top", recursive="true")
        planned = self.cluster.kvctl("revert", "/top/app/", "--to", revision, "--dry-run")
        self.assertEqual(self.cluster.kvctl("revert", "/top/app/", "--to", revision), planned)
        self.assertEqual(self.tree(), before)

    def test_newer_directories_go_and_a_replaced_file_returns(self):
        revision = self.put("/app/a", value="file")
        before = self.tree()
        self.client.call("DELETE", "/app/a")
        for key in ("/app/a/b", "/app/c/d"):
            self.put(key, value="new")
        self.cluster.kvctl("revert", "/app/", "--to", revision)
        self.assertEqual(self.tree(), before)

    def test_the_files_of_a_directory_whose_ttl_has_ended_return_only_on_request(self):
        revert = ("revert", "/app/", "--to", self.deleted_lock())
        self.assertIn("--ended-leases", self.refused(*revert))
        self.cluster.kvctl(*revert, "--ended-leases", "skip")
        self.assertEqual(self.tree(), [("/app", None, None, [])])
        self.cluster.kvctl(*revert, "--ended-leases", "detach")
        self.assertEqual(self.tree()[0][3], [("/app/lock", None, None, [("/app/lock/owner", "a", None, [])])])

    def test_a_file_does_not_return_without_the_ttl_of_its_directory(self):
        self.assertIn("had a TTL", self.refused("revert", "/app/lock/owner", "--to", self.deleted_lock()))

    def test_the_records_of_v2_are_not_reverted_without_their_files(self):
        self.assertIn("keelson-v2/", self.refused("revert", "keelson", "--to", self.deleted_lock()))

    def test_no_part_of_the_zookeeper_tree_is_reverted_even_after_its_deletion(self):
        session = servers.until("a session", lambda: wire.Session(self.members[0].zookeeper_port))
        revert = ("revert", "/zookeeper/data/", "--to", str(session.call(wire.CREATE, "/a", "one", wire.OPEN, 0).zxid))
        session.must(wire.CLOSE)
        for _ in range(2):
            self.assertIn("ZooKeeper", self.refused(*revert, "--dry-run"))
            self.assertIn("ZooKeeper", self.refused(*revert))
            self.cluster.kvctl("del", "/zookeeper/", "--prefix")

    def test_a_dry_run_needs_the_permissions_of_the_revert(self):
        lease = self.cluster.etcdctl("lease", "grant", "600").split()[1]
        for line in (f"put /other x --lease {lease}", f"put /app/a x --lease {lease}", "del /app/a", "user add root:secret",
                     "user add ann:secret", "role add app", "user grant-role ann app",
                     "role grant-permission app readwrite /app/ --prefix", "auth enable"):
            self.cluster.etcdctl(*line.split())
        flags = ("--to", "3", "--dry-run", "--user", "ann:secret")
        self.cluster.kvctl("revert", "/app/b", *flags)
        for prefix in ("/other", "/app/a"):
            self.assertIn("permission denied", self.refused("revert", prefix, *flags))

    def test_a_refused_compaction_names_the_role_that_it_needs(self):
        for line in ("put a x", "user add root:secret", "user add ann:secret", "auth enable"):
            self.cluster.etcdctl(*line.split())
        self.assertIn("need the role root", self.refused("compact", "2", "--user", "ann:secret"))

    def test_a_dry_run_takes_no_place_in_the_log(self):
        def log_index():
            return json.loads(self.cluster.kvctl("endpoint", "status", "-o", "json"))[0]["Status"]["raftIndex"]
        for number in range(200):
            self.put(f"/app/{number}", value="x")
        before = log_index()
        self.assertEqual(self.cluster.kvctl("revert", "/app/1", "--to", "1", "--dry-run").count("- /app/1"), 111)
        self.assertEqual(log_index(), before)


if __name__ == "__main__":
    servers.main()
