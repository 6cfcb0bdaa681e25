"""`kvd snapshot convert --to zookeeper`, read back by the importer. tests/clients/way-back starts ZooKeeper."""

import os
import pathlib
import resource
import subprocess

import conversion
import servers
import wire
from conversion import EPHEMERAL, IMPORTED_SESSION, SEQUENTIAL, former, stored_node
from wire import OPEN


class ConversionTest(servers.ClusterTest):
    def setUp(self):
        self.start(1, *conversion.MEMBER_FLAGS)
        self.out = pathlib.Path(self.cluster.directory, "zookeeper")

    def session(self, **options):
        return conversion.connect(self.members[0].zookeeper_port, **options)

    def restart(self, *flags):
        self.members[0].kill()
        self.members[0].flags += flags
        self.cluster.start()
        self.cluster.wait_healthy()

    def convert(self, *flags, backup=None, **options):
        return conversion.convert(self.cluster, backup or conversion.save(self.cluster), str(self.out), *flags, **options)

    def round_trip(self, *flags):
        """Replaces the member's data by the converted directory, and returns the command's report."""
        done = self.convert(*flags)
        self.assertEqual(done.returncode, 0, done.stderr)
        (self.out / "version-2/log.1").touch()  # The importer refuses a directory without a log.
        servers.restore(self.cluster, str(self.out))
        return done.stdout

    def assert_refused(self, done, text, status=1):
        self.assertEqual((done.returncode, done.stdout), (status, ""), done.stderr)
        self.assertIn(text, done.stderr)

    def owner(self, path):
        return self.session().must(wire.EXISTS, path, False)[0].owner

    def test_every_kind_of_node_keeps_its_data_stat_acl_and_counter(self):
        conversion.import_tree(self.cluster)
        session = self.session()
        conversion.fill(session)
        conversion.fill_with_many_acls(session)
        before = conversion.read_tree(session)
        self.assertIn("extendedTypesEnabled=true", self.round_trip())
        session = self.session()
        self.assertEqual(conversion.changed_paths(before, conversion.read_tree(session)), [])
        self.assertEqual(session.must(wire.CREATE, "/queue/n", "", OPEN, SEQUENTIAL), ("/queue/n0000000003",))

    def test_containers_and_ttl_nodes_are_still_deleted_when_they_are_due(self):
        conversion.import_tree(self.cluster)
        conversion.fill(self.session())
        self.members[0].flags.append("--zookeeper-reap-interval=100ms")
        self.round_trip()
        session = self.session()
        for parent in ("/container", "/brief"):
            session.must(wire.DELETE, f"{parent}/child", -1)
        servers.until("both are gone", lambda: not {"container", "brief"} & set(session.must(wire.CHILDREN, "/", False)[0]))
        session.must(wire.EXISTS, "/lasting", False)

    def test_a_backup_in_the_format_of_etcd_gives_the_same_tree(self):
        conversion.import_tree(self.cluster)
        self.restart("--snapshot-format=etcd")
        self.session().must(wire.CREATE, "/a", "one", [(31, "auth", "")], 0)
        before = conversion.read_tree(self.session())
        self.round_trip("--at", "latest")
        self.assertEqual(conversion.read_tree(self.session()), before)

    def test_an_imported_tree_is_restored_from_a_backup_in_the_format_of_etcd(self):
        conversion.import_tree(self.cluster)
        self.restart("--snapshot-format=etcd")
        for value in ("one", "two"):  # The first backup has no change after the import.
            servers.restore(self.cluster, conversion.save(self.cluster))
            self.session().must(wire.SET, "/limited", value, -1)
        data, stat = self.session().must(wire.GET, "/limited", False)
        self.assertEqual((data, stat.version, stat.czxid, stat.pzxid), (b"two", 2, 1, conversion.IMPORTED_ZXID))

    def test_the_zxid_is_a_whole_epoch_ahead_of_the_backup(self):
        conversion.import_tree(self.cluster)
        self.assertIn("zxid 0x700000000", self.convert().stdout)
        self.assertEqual(sorted(str(path.relative_to(self.out)) for path in self.out.rglob("*")),
                         ["version-2", "version-2/acceptedEpoch", "version-2/currentEpoch", "version-2/snapshot.700000000"])
        self.assertEqual({path.read_text() for path in self.out.glob("*/*Epoch")}, {"7"})

    def test_no_session_is_resumed_but_its_lock_stays(self):
        conversion.import_tree(self.cluster)
        holder = self.session()
        holder.must(wire.CREATE, "/new-lock", "", OPEN, EPHEMERAL)
        report = self.round_trip()
        self.assertIn("sessions: 0 can be resumed, and 2 will expire; ephemeral nodes: 2", report)
        self.assertIn("1 of the expiring sessions got a new id", report)
        self.assertEqual([self.session(resumes=one).timeout for one in (holder, former(IMPORTED_SESSION))], [0, 0])
        self.assertEqual(self.owner("/new-lock"), holder.id)
        self.assertNotIn(self.owner("/old-lock"), (0, IMPORTED_SESSION))

    def test_keep_sessions_lets_a_session_of_zookeeper_go_on(self):
        conversion.import_tree(self.cluster)
        self.assertIn("sessions: 1 can be resumed, and 0 will expire", self.round_trip("--keep-sessions"))
        self.assertEqual(self.session(resumes=former(IMPORTED_SESSION)).timeout, conversion.TIMEOUT_MS)
        self.assertEqual(self.owner("/old-lock"), IMPORTED_SESSION)

    def test_keep_sessions_does_not_revive_a_session_that_a_restore_has_ended(self):
        conversion.import_tree(self.cluster)
        servers.restore(self.cluster, conversion.save(self.cluster))
        self.assertIn("at most 17 s", self.round_trip("--keep-sessions"))
        self.assertEqual(self.session(resumes=former(IMPORTED_SESSION)).timeout, 0)

    def test_a_counter_that_overflows_is_reported(self):
        conversion.import_tree(self.cluster, [stored_node("/busy", counter=-5)])
        self.assertIn("such as that of /busy", self.convert().stdout)

    def test_a_lock_below_a_counter_that_overflows_is_refused(self):
        conversion.import_tree(self.cluster, [stored_node("/busy", counter=2**31 - 1)])
        self.session().must(wire.CREATE, "/busy/n", "", OPEN, EPHEMERAL | SEQUENTIAL)
        self.assert_refused(self.convert(), "the sequence counter of /busy is 2147483648")

    def test_a_node_above_the_limit_of_zookeeper_is_reported(self):
        self.restart("--zookeeper-max-request-bytes=1300000")
        self.session().must(wire.CREATE, "/large", bytes(1_200_000), OPEN, 0)
        self.assertIn("-Djute.maxbuffer=1201024", self.convert().stdout)

    def test_other_keys_are_left_out_only_on_request(self):
        self.session()
        for key in ("/a", "z"):
            self.cluster.etcdctl("put", key, "x")
        self.assert_refused(self.convert(), 'has 2, such as "/a"; add --drop-other-keys')
        self.assertFalse(self.out.exists())
        self.assertIn("2 keys outside /zookeeper/", self.convert("--drop-other-keys").stdout)

    def test_a_backup_without_a_tree_is_refused(self):
        self.assert_refused(self.convert(), "keelson.db: the backup has no znodes")

    def test_a_directory_that_is_not_empty_is_refused_and_unchanged(self):
        self.session()
        self.out.mkdir()
        (self.out / "myid").touch()
        self.assert_refused(self.convert(), f"{self.out} is not empty: it has myid")
        self.assertEqual(os.listdir(self.out), ["myid"])

    def test_a_write_that_fails_leaves_the_directory_empty(self):
        session = self.session()
        for number in range(3):
            session.must(wire.CREATE, f"/{number}", bytes(900_000), OPEN, 0)
            conversion.save(self.cluster)  # The store begins a new file, so only ZooKeeper's snapshot exceeds the limit.
        self.out.mkdir()
        # The command inherits from Python that SIGXFSZ is ignored.
        done = self.convert(restore_signals=False,
                            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (2_000_000, 2_000_000)))
        self.assert_refused(done, "version-2.tmp/snapshot.")
        self.assertEqual(os.listdir(self.out), [])

    def test_flags_and_changes_that_would_have_no_effect_are_refused(self):
        backup = conversion.save(self.cluster)
        for flags, text in ((["--to=consul"], "--to is etcd or zookeeper"), (["--name=a"], "convert knows no --name"),
                            (["--to=etcd", "--keep-sessions"], "--keep-sessions needs --to zookeeper"),
                            (["--keep-sessions=no"], "true or false"), (["--keep-sessions", "--at=5"], "the last state")):
            self.assert_refused(self.convert(*flags, backup=backup), text, 2)
        pathlib.Path(backup + ".changes").touch()
        self.assert_refused(self.convert(backup=backup), "add --at", 2)

    def test_without_a_target_the_command_writes_a_backup_for_etcd(self):
        self.cluster.etcdctl("put", "a", "x")
        report = subprocess.check_output([self.cluster.server, "snapshot", "convert", conversion.save(self.cluster), self.out], text=True)
        self.assertEqual(report, f"wrote 1 versions of keys into {self.out}: `etcdutl snapshot restore {self.out}` restores them\n")


if __name__ == "__main__":
    servers.main()
