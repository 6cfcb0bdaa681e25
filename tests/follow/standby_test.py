"""A Keelson cluster follows another one, with all three protocols."""

import json
import os
import socket
import sys
import unittest
import urllib.request

from balancer import Balancer, listen
from follow_test import FollowCase
from sides import Refused, encoded, until

import wire  # isort: skip
from servers import V2  # isort: skip

EPHEMERAL, SEQUENTIAL = 1, 2


def metric(side, name):
    with urllib.request.urlopen(f"http://{side.members[0].endpoint}/metrics", timeout=30) as page:
        return next(float(line.split()[1]) for line in page if line.startswith(name.encode() + b" "))


def session(side, **options):
    return until("a session", lambda: wire.Session(side.members[0].zookeeper_port, **options))


def age_ms(side):
    return json.loads(side.kvctl("-o", "json", "get", "first", "--stale-ok"))["freshness"].get("age_ms", 0)


def only_grpc(side):
    """Returns an endpoint of the side that closes connections of HTTP/1."""
    forwarder = Balancer([side.members[0].client_port])
    return f"127.0.0.1:{listen(lambda link: link.recv(3, socket.MSG_PEEK) == b'PRI' and forwarder.forward(link))}"


class Standby(FollowCase):
    def setUp(self):
        self.main, self.standby = self.side().up(), self.side().up()
        self.main.put("first")
        self.link = self.pair(self.main, self.standby)

    def test_a_planned_switch_keeps_sessions_counters_and_v2_and_the_former_primary_follows_without_a_copy(self):
        owner = session(self.main)
        owner.must(wire.CREATE, "/queue", "", wire.OPEN, 0)
        owner.must(wire.CREATE, "/queue/item", "", wire.OPEN, SEQUENTIAL)
        self.link.follow().await_equal()
        owner.must(wire.MULTI, *wire.multi((wire.CREATE, "/lock", "one", wire.OPEN, EPHEMERAL), (wire.SET, "/lock", "two", 0)))
        V2(self.main.members[0]).call("PUT", "/dir/key", value="v2", ttl=600)
        self.link.await_equal()
        self.assertEqual(V2(self.standby.members[0]).call("GET", "/dir/key")[2]["node"]["value"], "v2")
        self.assertRaises(OSError, wire.Session, self.standby.members[0].zookeeper_port)

        self.link.succeed("switch")
        self.assertRaises(OSError, owner.must, wire.EXISTS, "/lock", False)
        moved = session(self.standby, resumes=owner)
        self.assertEqual(moved.must(wire.EXISTS, "/lock", False)[0].owner, owner.id)
        self.assertEqual(moved.must(wire.CREATE, "/queue/item", "", wire.OPEN, SEQUENTIAL)[0], "/queue/item0000000001")
        self.assertGreater(V2(self.standby.members[0]).call("GET", "/dir/key", quorum="true")[2]["node"]["ttl"], 500)
        self.assertRaisesRegex(Refused, "not the primary", self.main.pairs)

        back = self.pair(self.standby, self.main).follow()
        back.await_equal()
        self.assertNotIn("snapshot", back.log())
        back.succeed("switch")
        self.assertEqual(session(self.main, resumes=moved).must(wire.EXISTS, "/lock", False)[0].owner, owner.id)

    def test_the_age_the_metric_and_doctor_show_a_growing_lag_and_no_lease_ends(self):
        self.link.follow().await_equal()
        until("the age is small", lambda: age_ms(self.standby) < 2000)
        self.assertIn("follows another one", self.standby.kvctl("doctor"))
        self.main.put("leased", lease=self.main.grant(5))
        self.link.await_equal()
        self.link.kill()

        until("the lag is 10 s", lambda: metric(self.standby, "keelson_follow_lag_seconds") > 10)
        self.assertGreater(age_ms(self.standby), 9000)
        self.assertRaisesRegex(SystemExit, "ended with 1", self.standby.kvctl, "doctor")
        self.assertEqual((len(self.main.pairs()), len(self.standby.pairs())), (1, 2))

    def test_a_forced_switch_states_the_loss_ends_leases_and_watches_and_later_fences_the_former_primary(self):
        lease = self.main.grant(600)
        last = self.main.put("lock", lease=lease)
        self.link.follow().await_equal()
        self.assert_refused(self.link.run("switch", "--force"), "it responds")
        mistyped = self.pair(self.side(), self.standby)
        self.assert_refused(mistyped.run("switch", "--force", "--command-timeout=1s"), "it responds")
        self.link.kill()
        self.main.put("lost")
        self.main.kill()

        forced = self.link.succeed("switch", "--force", "--command-timeout=1s")
        self.assertEqual((forced["lost_after_revision"], forced["is_source_fenced"]), (last, False))
        self.assertEqual(([pair["key"] for pair in self.standby.pairs()], self.standby.leases()), ([encoded("first")], set()))
        self.assertRaisesRegex(SystemExit, "compacted", self.standby.kvctl, "watch", "lock", "--rev", str(last + 2))
        self.standby.put("next")

        self.main.up()
        self.assertTrue(self.link.succeed("switch", "--force")["is_source_fenced"])
        self.assert_takes_no_writes(self.main)
        self.assert_refused(self.pair(self.standby, self.main).run(), "may have writes that the source lacks")

    def test_a_second_standby_cannot_be_promoted_after_the_first(self):
        other = self.pair(self.main, self.side().up()).follow()
        other.await_equal()
        self.link.follow().await_equal()
        self.link.succeed("switch")
        self.assert_refused(other.run("switch"), "not the primary")
        self.assert_takes_no_writes(other.target)

    def test_a_switch_from_a_cluster_with_hosts_is_refused(self):
        self.main.put("/keelson/hosts/a/info", "{}")
        self.link.follow().await_equal()
        self.assert_refused(self.link.run("switch"), "it has hosts for containers")
        self.main.put("after")

    def test_a_switch_is_refused_if_the_standby_lacks_a_protocol_of_the_primary(self):
        plain = self.side()
        plain.members[0].flags = ["--enable-v2"]
        link = self.pair(self.main, plain.up()).follow()
        link.await_equal()
        self.assert_refused(link.run("switch"), "Restart the target with --listen-zookeeper-urls")
        link.succeed("switch", "--v3-only")

    def test_a_switch_is_refused_if_the_protocols_of_a_side_cannot_be_read(self):
        self.link.follow().await_equal()
        for name, side in (("source_endpoints", self.main), ("target_endpoints", self.standby)):
            hidden = self.pair(self.main, self.standby)
            setattr(hidden, name, only_grpc(side))
            self.assert_refused(hidden.run("switch"), "/metrics cannot be read")
        hidden.succeed("switch", "--v3-only")

    def test_a_new_password_of_its_own_login_reaches_the_standby_with_both_passwords(self):
        self.main.enable_users()
        self.standby.login = self.main.login
        self.link.flags = ["--user", "root:secret"]
        self.link.follow().await_equal()
        self.main.call("auth/user/changepw", name="root", password="new")
        self.assertEqual(self.link.process.wait(30), 1)
        self.assertIn("pass the old one with --user", self.link.log())

        self.main.login = self.standby.login = ("root", "new")
        self.link.flags += ["--from-user", "root:new"]
        self.link.follow().await_equal()
        self.link.succeed("switch")

    def test_a_standby_refuses_another_source(self):
        self.link.follow().await_equal()
        self.link.kill()
        self.assert_refused(self.pair(self.side().up(), self.standby).run(), "it belongs to the cluster")


class Full(FollowCase):
    def test_a_standby_at_its_quota_gets_room_from_the_compaction_of_its_source(self):
        main, standby = self.side().up(), self.side(f"--quota-backend-bytes={8 << 20}").up()
        link = self.pair(main, standby).follow()
        link.await_equal()
        while "database space exceeded" not in link.log():
            main.put("key", os.urandom(250_000).hex())
            link.until("the standby has the value, or is full", lambda: standby.revision() == main.revision() or "exceeded" in link.log())
        until("the status names the cause", lambda: "NOSPACE" in link.succeed("status").get("advice", ""))
        main.call("kv/compaction", revision=main.put("key"))

        link.until("the standby has caught up", lambda: standby.revision() == main.revision(), 120)
        self.assertEqual(standby.pairs(), main.pairs())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
