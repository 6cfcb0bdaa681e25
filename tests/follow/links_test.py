"""Following over TLS, and over a slow link."""

import base64
import os
import sys
import tempfile
import unittest

from follow_test import FollowCase
from sides import encoded
from slow_link import SlowLink
from standby_test import metric

from servers import free_ports  # isort: skip

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../bench/compare"))
from tls import Certificates  # noqa: E402: the path comes first


class Tls(FollowCase):
    """Each side has an authority of its own, and requires a certificate of kvctl. The test itself uses a plain port."""

    def secured(self, is_etcd=False):
        side = self.side(is_etcd=is_etcd)
        side.files = Certificates(self.enterContext(tempfile.TemporaryDirectory()))
        side.url = f"https://127.0.0.1:{free_ports(1)[0]}"
        side.members[0].flags += [f"--listen-client-urls=http://{side.endpoints()},{side.url}", f"--advertise-client-urls={side.url}",
                                  f"--cert-file={side.files.path('cert.pem')}", f"--key-file={side.files.path('key.pem')}",
                                  f"--trusted-ca-file={side.files.path('ca.pem')}", "--client-cert-auth"]
        return side

    def secured_pair(self, source, target):
        flags = [f"--{prefix}{name}={path}" for prefix, side in (("from-", source), ("", target))
                 for name, path in side.files.client_flags("root-").items()]
        pair = self.pair(source, target, *flags)
        pair.source_endpoints, pair.target_endpoints = source.url, target.url
        return pair

    def test_the_certificates_of_root_move_a_cluster_with_users_from_etcd_and_back(self):
        etcd, keelson = self.secured(is_etcd=True).up(), self.secured().up()
        etcd.put("first")
        etcd.enable_users()
        keelson.login = etcd.login
        move = self.secured_pair(etcd, keelson).follow()
        move.await_equal()
        move.succeed("switch", "--move-clients", move.stop_source_command())
        last = keelson.put("second")

        new = self.secured(is_etcd=True)
        new.login = etcd.login
        self.assertEqual(self.secured_pair(keelson, new).follow_into_etcd().succeed("switch")["revision"], last)
        self.assertEqual([pair["key"] for pair in new.pairs()], [encoded("first"), encoded("second")])

    def test_a_source_with_another_authority_is_refused_with_the_name_of_its_flag(self):
        move = self.secured_pair(self.secured(is_etcd=True).up(), self.secured().up())
        move.flags = [flag for flag in move.flags if not flag.startswith("--from-cacert")]
        self.assert_refused(move.run("--command-timeout=1s"), "--from-cacert", code=4)

    def test_a_primary_that_refuses_the_certificate_of_kvctl_is_not_taken_for_lost(self):
        link = self.secured_pair(self.secured().up(), self.secured().up()).follow()
        link.await_equal()
        for missing in (("--from-cacert",), ("--from-cert", "--from-key")):
            careless = self.secured_pair(link.source, link.target)
            careless.flags = [flag for flag in link.flags if not flag.startswith(missing)]
            self.assert_refused(careless.run("switch", "--force", "--command-timeout=1s"), "may still serve its clients", code=4)
        link.source.kill()
        careless.succeed("switch", "--force", "--command-timeout=1s")

    def test_an_interrupted_switch_does_not_take_a_tls_error_for_a_stopped_etcd(self):
        move = self.secured_pair(self.secured(is_etcd=True).up(), self.secured().up()).follow()
        move.await_equal()
        move.run("switch", "--move-clients", "kill -KILL $PPID")
        move.flags = [flag for flag in move.flags if not flag.startswith("--from-cacert")]
        self.assert_refused(move.run("switch", "--move-clients", "true", "--command-timeout=1s"), "may still serve its clients", code=5)


class Slow(FollowCase):
    """The link has a round trip of 200 ms, and carries 2 Mbit/s."""

    def setUp(self):
        self.main, self.standby = self.side().up(), self.side().up()
        self.line = SlowLink(self.main.members[0].client_port, delay=0.1, rate=250_000)
        self.link = self.pair(self.main, self.standby)
        self.link.source_endpoints = self.line.endpoint

    def test_a_standby_takes_a_copy_and_a_large_value_and_a_planned_switch_loses_nothing(self):
        for i in range(300):
            self.main.put(f"k/{i}", "x" * 1000, lease=self.main.grant(600))
        self.link.follow().await_equal()
        self.main.put("large", base64.b64encode(os.urandom(1_000_000)).decode())
        last, pairs, leases = self.main.put("last"), self.main.pairs(), self.main.leases()
        self.link.await_equal()

        self.assertEqual(self.link.succeed("switch")["revision"], last)
        self.assertEqual((self.standby.pairs(), self.standby.leases()), (pairs, leases))

    def test_a_standby_can_be_promoted_if_the_primary_is_lost_during_the_download_of_a_new_copy(self):
        kept = self.main.put("kept")
        self.link.follow().await_equal()
        self.link.kill()
        self.main.put("large", os.urandom(700_000).hex())
        self.main.call("kv/compaction", revision=self.main.put("last"))
        self.link.follow().await_log("Downloading")
        self.line.is_up.clear()

        self.assertEqual(self.link.succeed("switch", "--force", "--command-timeout=1s")["lost_after_revision"], kept)

    def test_the_lag_grows_while_the_link_is_silent_and_following_resumes_by_itself(self):
        self.link.follow().await_equal()
        self.line.is_up.clear()
        self.main.put("meanwhile")
        self.link.await_log("Following is paused")
        self.assertGreater(metric(self.standby, "keelson_follow_lag_seconds"), 4)

        self.line.is_up.set()
        self.link.until("the lag is small again", lambda: metric(self.standby, "keelson_follow_lag_seconds") < 3)
        self.assertEqual(self.standby.pairs(), self.main.pairs())


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
