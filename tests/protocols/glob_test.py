"""kvctl's --glob against a real member."""

import os
import subprocess

import servers

KEYS = ("/svc/a/leader", "/svc/a/x/leader", "/svc/b/leader", "/svc/b/other")


class GlobTest(servers.ClusterTest):
    def setUp(self):
        self.start()
        for key in KEYS:
            self.cluster.kvctl("put", key, "v")

    def keys(self, pattern, *flags):
        return self.cluster.kvctl("get", "--glob", pattern, "--keys-only", *flags).split()

    def test_only_two_stars_cross_a_slash(self):
        self.assertEqual(self.keys("/svc/*/leader"), [KEYS[0], KEYS[2]])
        self.assertEqual(self.keys("/svc/**/leader"), list(KEYS[:3]))

    def test_a_limit_counts_matching_keys(self):
        self.assertEqual(self.keys("/svc/?/leader", "--limit", "2"), [KEYS[0], KEYS[2]])

    def test_a_deletion_leaves_the_other_keys(self):
        self.cluster.kvctl("del", "--glob", "/svc/*/leader")
        self.assertEqual(self.keys("/**"), [KEYS[1], KEYS[3]])

    def test_a_watch_shows_only_matching_changes(self):
        with subprocess.Popen([os.path.join(self.cluster.bin, "kvctl"), "--endpoints", self.cluster.endpoints(), "watch",
                               "--glob", "/svc/*/leader", "--rev", "1"], stdout=subprocess.PIPE, text=True) as watch:
            lines = [watch.stdout.readline().strip() for _ in range(6)]
            watch.kill()
        self.assertEqual(lines[1::3], [KEYS[0], KEYS[2]])

    def test_rights_hold_for_each_key(self):
        for line in ("user add root:secret", "user add ann:secret", "role add a", "user grant-role ann a",
                     "role grant-permission a readwrite /svc/a/ --prefix", "auth enable"):
            self.cluster.etcdctl(*line.split())
        self.assertEqual(self.keys("/svc/*/leader", "--user", "ann:secret"), [KEYS[0]])
        self.cluster.kvctl("del", "--glob", "/svc/*/leader", "--user", "ann:secret")
        self.assertEqual(self.keys("/svc/**", "--user", "root:secret"), list(KEYS[1:]))


if __name__ == "__main__":
    servers.main()
