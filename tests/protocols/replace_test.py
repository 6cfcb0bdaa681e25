"""`kvctl member replace`, `member add` and `doctor` in a cluster that serves all protocols."""

import os
import shlex
import shutil
import subprocess
import sys
import urllib.request

import servers
import wire

DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="


class ReplaceTest(servers.ClusterTest):
    def test_the_successor_gets_the_protocols_and_the_data_directory(self):
        self.cluster = cluster = servers.deploy.Cluster(sys.argv[1], None, servers.free_ports(6))
        self.addCleanup(cluster.stop)
        for member in cluster.members:  # The ports follow a pattern, and are free at this other address.
            member.flags = ["--enable-v2", f"--listen-zookeeper-urls=tcp://127.0.0.2:{member.peer_port}",
                            f"--zookeeper-super-digest={DIGEST}"]
        cluster.start()
        cluster.wait_healthy()
        lost = next(member for member in cluster.members if member is not cluster.leader())
        lost.kill()
        shutil.rmtree(lost.data_dir)
        done = self.kvctl("member", "replace", lost.name, "--no-wait")
        words = shlex.split(done.stdout)[1:]
        self.assertIn(lost.flags[1], words, done.stderr)
        self.assertIn("--zookeeper-super-digest", done.stderr)
        lost.process = subprocess.Popen([cluster.server, *words], cwd=cluster.directory, stderr=subprocess.DEVNULL)
        servers.until("it listens", lambda: wire.four_letters(lost.peer_port, "ruok", "127.0.0.2") == "imok")
        cluster.kvctl("member", "replace", lost.name, timeout=60)
        servers.until("it serves v2", lambda: servers.V2(lost).call("GET", "/")[0] == 200)
        self.assertTrue(os.path.isdir(lost.data_dir))

    def test_an_added_member_gets_the_protocols_beside_the_output_of_etcdctl(self):
        self.cluster = cluster = servers.deploy.Cluster(sys.argv[1], None, servers.free_ports(6))
        self.addCleanup(cluster.stop)
        first, added, _ = cluster.members
        del cluster.members[1:]
        first.flags = ["--enable-v2", f"--listen-zookeeper-urls=tcp://127.0.0.2:{first.peer_port}",
                       f"--zookeeper-super-digest={DIGEST}"]
        cluster.start()
        cluster.wait_healthy()
        done = self.kvctl("member", "add", added.name, f"--peer-urls=http://127.0.0.1:{added.peer_port}")
        variables = dict(word.split("=", 1) for word in shlex.split(done.stdout.split("\n\n")[1]))
        self.assertEqual(list(variables), ["ETCD_NAME", "ETCD_INITIAL_CLUSTER", "ETCD_INITIAL_ADVERTISE_PEER_URLS",
                                           "ETCD_INITIAL_CLUSTER_STATE"])
        self.assertIn("--zookeeper-super-digest\n", done.stderr)
        added.flags = [word for word in done.stderr.split() if "=" in word]
        cluster.members.append(added)
        added.start(variables)
        servers.until("it listens", lambda: wire.four_letters(added.peer_port, "ruok", "127.0.0.2") == "imok")
        servers.until("it serves v2", lambda: servers.V2(added).call("GET", "/")[0] == 200)

    def test_a_member_does_not_publish_the_digest_of_the_superuser(self):
        self.start(1, "--zookeeper-super-digest", DIGEST, f"--zookeeper-super-digest={DIGEST}")
        with urllib.request.urlopen(f"http://{self.members[0].endpoint}/debug/vars", timeout=30) as page:
            self.assertNotIn(DIGEST[-20:], page.read().decode())

    def test_doctor_names_a_member_that_lacks_the_protocols_of_the_others(self):
        self.start(3)
        self.assertNotIn("does not serve", self.kvctl("doctor").stdout)
        self.members[2].kill()
        self.members[2].flags = []
        self.members[2].start()
        self.cluster.wait_healthy()
        report = self.kvctl("doctor").stdout
        for flag in ("--listen-zookeeper-urls", "--enable-v2"):
            self.assertIn(flag, report)


if __name__ == "__main__":
    servers.main()
