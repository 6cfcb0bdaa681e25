"""ZooKeeper's port of real members: what the comparison with a single ZooKeeper cannot show."""

import os
import shutil
import ssl
import sys
import tempfile

import servers
import wire
from wire import OPEN, Long, Session

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../bench/compare"))
from tls import Certificates  # noqa: E402: the path comes first

EPHEMERAL, SEQUENTIAL = 1, 2
CREATED, DELETED, CHANGED = 1, 2, 3


class ZooKeeperTest(servers.ClusterTest):
    def session(self, member=0, **options):
        return servers.until("a session", lambda: Session(self.members[member].zookeeper_port, **options))

    def test_a_session_outlives_the_leader_and_learns_what_it_has_missed(self):
        self.start(3)
        leader = self.members.index(self.cluster.leader())
        first = self.session(leader)
        first.must(wire.CREATE, "/lock", "one", OPEN, EPHEMERAL)
        self.members[leader].kill()
        self.session((leader + 1) % 3).must(wire.SET, "/lock", "two", 0)
        moved = self.session((leader + 2) % 3, resumes=first)
        moved.must(wire.SET_WATCHES, Long(first.zxid), ["/lock"], [], [])
        self.assertEqual(moved.next_event(), (CHANGED, "/lock"))
        self.assertEqual(moved.must(wire.EXISTS, "/lock", False)[0].owner, first.id)

    def test_a_silent_session_expires_with_its_nodes(self):
        self.start(1, "--zookeeper-min-session-timeout=500ms")
        silent, watcher = self.session(timeout=500), self.session()
        watcher.must(wire.ADD_WATCH, "/", 1)
        silent.must(wire.CREATE, "/lock", None, OPEN, EPHEMERAL)
        self.assertEqual([watcher.next_event(), watcher.next_event()], [(CREATED, "/lock"), (DELETED, "/lock")])
        self.assertEqual(watcher.must(wire.EXISTS, "/", False)[0].children, 1)
        self.assertEqual(self.session(resumes=silent).timeout, 0)

    def test_each_read_of_a_pipeline_sees_the_write_before_it(self):
        self.start(3)
        session = self.session()
        session.must(wire.CREATE, "/a", None, OPEN, 0)
        for number in range(400):
            session.send(wire.SET, "/a", str(number), number)
            session.send(wire.GET, "/a", False)
        seen = [(session.receive().error, session.receive().body[0]) for _ in range(400)]
        self.assertEqual(seen, [(0, b"%d" % number) for number in range(400)])

    def test_a_multi_of_a_thousand_sets_gets_all_its_results(self):
        self.start()
        session, paths = self.session(), [f"/n{number}" for number in range(1000)]
        session.must(wire.MULTI, *wire.multi(*((wire.CREATE, path, None, OPEN, 0) for path in paths)))
        results, = session.must(wire.MULTI, *wire.multi(*((wire.SET, path, "x", -1) for path in paths)))
        self.assertEqual([stat.version for _, _, stat in results], [1] * 1000)

    def test_a_lease_with_keys_that_look_like_a_session_ends_like_any_other(self):
        self.start(1, "--listen-zookeeper-urls=")
        lease = self.cluster.etcdctl("lease", "grant", "600").split()[1]
        for key in (f"/zookeeper/sessions/{lease}", "/zookeeper/status"):
            self.cluster.kvctl("put", key, "green", "--lease", lease)
        self.cluster.kvctl("lease", "revoke", lease)
        self.assertEqual(self.cluster.kvctl("get", "/zookeeper/", "--prefix"), "")

    def test_a_member_without_a_quorum_serves_only_read_only_sessions(self):
        self.start(3)
        session, port = self.session(), self.members[0].zookeeper_port
        session.must(wire.CREATE, "/a", "kept", OPEN, 0)
        for member in self.members[1:]:
            member.kill()
        servers.until("read-only mode", lambda: wire.four_letters(port, "isro") == "ro")
        self.assertRaises(ConnectionError, session.call, wire.PING)
        self.assertRaises(ConnectionError, Session, port)
        reader = self.session(read_only=True)
        self.assertEqual(reader.must(wire.GET, "/a", False)[0], b"kept")
        self.assertEqual(reader.call(wire.DELETE, "/a", -1).error, wire.READ_ONLY)

    def test_empty_containers_and_ttl_nodes_are_deleted(self):
        self.start(1, "--zookeeper-reap-interval=20ms")
        session = self.session()
        for path in ("/unused", "/used"):
            session.must(wire.CONTAINER, path, None, OPEN, 4)
        session.must(wire.MULTI, *wire.multi((wire.CREATE, "/used/a", None, OPEN, 0), (wire.DELETE, "/used/a", -1)))
        session.must(wire.CREATE_TTL, "/ttl", None, OPEN, 5, Long(50))
        servers.until("both are deleted", lambda: session.must(wire.CHILDREN, "/", False) == (["unused", "zookeeper"],))

    def test_other_protocols_read_the_tree_but_cannot_change_it(self):
        self.start()
        session = self.session()
        session.must(wire.CREATE, "/a", "one", OPEN, EPHEMERAL)
        self.assertEqual(self.cluster.kvctl("zk", "get", "/a").strip(), "one")
        self.assertEqual(self.cluster.kvctl("zk", "ls", "/").split(), ["a", "zookeeper"])
        self.assertEqual(self.cluster.kvctl("get", "/zookeeper/data/a", "--print-value-only").strip(), "one")
        for words in (("put", "/zookeeper/data/a", "x"), ("del", "/zookeeper/", "--prefix"), ("del", "--glob", "/zookeeper/**"),
                      ("lease", "revoke", f"{session.id:x}")):
            self.assertIn("ZooKeeper", self.refused(*words))
        self.assertEqual(servers.V2(self.members[0]).call("DELETE", "/zookeeper", recursive="true")[0], 401)
        session.must(wire.CLOSE)
        self.cluster.kvctl("del", "/zookeeper/", "--prefix")

    def test_an_acl_names_the_subject_of_a_certificate(self):
        files = Certificates(self.enterContext(tempfile.TemporaryDirectory()))
        port, = servers.free_ports(1)
        self.start(1, f"--listen-zookeeper-urls=tcp://127.0.0.1:{port},tls://127.0.0.1:{port}", *files.server_flags()[:6])
        context = ssl.create_default_context(cafile=files.path("ca.pem"))
        context.load_cert_chain(files.path("cert.pem"), files.path("key.pem"))
        owner = Session(port, tls=context)
        owner.must(wire.CREATE, "/a", "secret", [(31, "auth", "")], 0)
        self.assertEqual(owner.must(wire.GET_ACL, "/a")[0], [(31, "x509", "CN=member")])
        self.assertEqual(Session(port).call(wire.GET, "/a", False).error, wire.NO_AUTH)

    def test_a_request_above_the_limit_closes_the_connection_and_is_logged(self):
        self.start()
        session = self.session()
        session.must(wire.CREATE, "/a", bytes(1_000_000), OPEN, 0)
        self.assertRaises(ConnectionError, session.call, wire.SET, "/a", bytes(1 << 20), -1)
        servers.until("the log names the flag", lambda: "--zookeeper-max-request-bytes" in self.members[0].log_tail())

    def test_a_client_restores_more_watches_than_fit_into_another_request(self):
        self.start()
        session = self.session()
        paths = [f"/{number:0100}" for number in range(15_000)]
        session.must(wire.SET_WATCHES, Long(session.zxid), [], paths, [])
        self.assertIn("Total watches:15000", wire.four_letters(self.members[0].zookeeper_port, "wchs"))

    def test_monitoring_finds_the_leader(self):
        self.start(3)
        self.session()
        port = self.cluster.leader().zookeeper_port
        self.assertEqual(wire.four_letters(port, "ruok"), "imok")
        self.assertIn("Mode: leader\nNode count: 4\n", wire.four_letters(port, "srvr"))
        servers.until("both followers", lambda: "zk_synced_followers\t2\n" in wire.four_letters(port, "mntr"))

    def test_mntr_counts_ephemeral_nodes_and_file_descriptors(self):
        self.start()
        sessions = [self.session() for _ in range(3)]
        for session, count in zip(sessions, (5000, 2, 1), strict=True):
            session.must(wire.MULTI, *wire.multi(*[(wire.CREATE, "/n", None, OPEN, EPHEMERAL | SEQUENTIAL)] * count))
        sessions[2].must(wire.CLOSE)
        found = dict(line.split("\t") for line in wire.four_letters(self.members[0].zookeeper_port, "mntr\n").splitlines())
        self.assertEqual(found.get("zk_ephemerals_count"), "5002")
        self.assertIn(int(found["zk_open_file_descriptor_count"]), range(3, int(found["zk_max_file_descriptor_count"])))

    def test_stat_and_cons_list_the_connections(self):
        self.start()
        session, port = self.session(), self.members[0].zookeeper_port
        session.must(wire.GET, "/", False)
        line = f" /127.0.0.1:{session.link.getsockname()[1]}[1](queued=0,recved=2,sent=2"
        self.assertIn(f"{line})\n", wire.four_letters(port, "stat"))
        self.assertIn(f"{line},sid={session.id:#x},lop=GETD,est=", wire.four_letters(port, "cons"))

    def test_a_port_that_requires_sasl_lists_no_connections(self):
        with tempfile.NamedTemporaryFile("w") as jaas:
            print('Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="one"; };', file=jaas, flush=True)
            self.start(1, "--zookeeper-require-sasl", f"--zookeeper-jaas-file={jaas.name}")
        _open = self.session()
        for word in ("stat", "cons"):
            self.assertNotIn("127.0.0.1", wire.four_letters(self.members[0].zookeeper_port, word))

    def test_an_address_gets_no_more_connections_than_its_limit(self):
        self.start(1, "--zookeeper-max-client-connections=2")
        first, _second = self.session(), self.session()
        self.assertRaises(ConnectionError, Session, self.members[0].zookeeper_port)
        first.must(wire.CLOSE)
        self.session().must(wire.PING)

    def test_the_files_of_zookeeper_keep_their_nodes_and_zxids(self):
        self.start()
        servers.restore(self.cluster, os.path.join(HERE, "zookeeper-3.9.5"))
        session = self.session()
        self.assertEqual(session.must(wire.CHILDREN, "/app", False), ([f"n{number:010}" for number in range(1, 8)],))
        self.assertEqual(session.call(wire.GET, "/secret", False).error, wire.NO_AUTH)
        session.must(wire.AUTH, 0, "digest", "ann:one")
        data, stat = session.must(wire.GET, "/secret", False)
        self.assertEqual((data, stat.czxid, stat.mzxid, stat.version), (b"two", 3, 13, 1))
        path, stat = session.must(wire.CREATE2, "/app/n", None, OPEN, 2)
        self.assertEqual((path, stat.czxid > 14), ("/app/n0000000008", True))

    def test_a_restored_backup_ends_the_sessions_that_it_has(self):
        self.start(1, "--zookeeper-min-session-timeout=2s")
        session, backup = self.session(timeout=2000), os.path.join(self.cluster.directory, "backup.db")
        session.must(wire.CREATE, "/released", None, OPEN, EPHEMERAL)
        self.cluster.kvctl("snapshot", "save", backup)
        servers.restore(self.cluster, backup)
        self.assertEqual(self.session(resumes=session).timeout, 0)
        other = self.session()
        servers.until("its lock is free", lambda: other.call(wire.EXISTS, "/released", False).error == wire.NO_NODE)

    def test_other_protocols_cannot_take_the_place_of_the_tree_before_the_first_session(self):
        self.start()
        self.assertIn("reserved", self.refused("put", "/zookeeper/mine", "x"))
        self.assertEqual(servers.V2(self.members[0]).call("POST", "/zookeeper", value="x")[0], 401)
        self.cluster.kvctl("put", "/mine", "/zookeeper/mine")
        self.session().must(wire.PING)

    def test_older_keys_in_the_place_of_the_tree_show_in_monitoring(self):
        self.start(1, "--listen-zookeeper-urls=")
        self.cluster.kvctl("put", "/zookeeper/mine", "x")
        self.members[0].kill()
        servers.add_protocols(self.cluster)
        self.cluster.start()
        self.cluster.wait_healthy()
        self.assertRaises(ConnectionError, Session, self.members[0].zookeeper_port)
        self.assertIn("not currently serving", wire.four_letters(self.members[0].zookeeper_port, "srvr"))
        self.assertIn("/zookeeper/", self.kvctl("doctor").stdout)

    def test_logs_that_end_before_the_snapshot_are_refused(self):
        self.start()
        copy = shutil.copytree(os.path.join(HERE, "zookeeper-3.9.5"), os.path.join(self.cluster.directory, "copy"))
        os.remove(f"{copy}/version-2/log.c")
        os.truncate(f"{copy}/version-2/log.1", 300)
        with self.assertRaisesRegex(SystemExit, "the logs end at zxid 0x2, but the snapshots reach"):
            servers.restore(self.cluster, copy)

    def test_a_damaged_log_of_zookeeper_is_refused_by_name(self):
        self.start()
        copy = shutil.copytree(os.path.join(HERE, "zookeeper-3.9.5"), os.path.join(self.cluster.directory, "copy"))
        name = max((one for one in os.listdir(f"{copy}/version-2") if one.startswith("log.")), key=lambda one: int(one[4:], 16))
        with open(f"{copy}/version-2/{name}", "r+b") as file:
            file.seek(50)
            file.write(b"\x55")
        with self.assertRaisesRegex(SystemExit, name):
            servers.restore(self.cluster, copy)


if __name__ == "__main__":
    servers.main()
