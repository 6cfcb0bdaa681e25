"""`kvctl make-mirror` between two clusters."""

import os
import subprocess
import sys
import unittest

from follow_test import FollowCase
from sides import until


class Mirror(FollowCase):
    def setUp(self):
        self.first, self.second = self.side().up(), self.side().up()
        self.first.put("/a/x/kept")

    def mirror(self, source, destination, *flags):
        process = self.enterContext(subprocess.Popen(
            [os.path.join(source.bin, "kvctl"), "--endpoints", source.endpoints(), "make-mirror", destination.endpoints(), *flags],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def running_mirror(self):
        process = self.mirror(self.first, self.second, "--prefix=/a/", "--dest-prefix=/b/")
        until("the key is copied", self.second.pairs)
        return process

    def test_a_mirror_that_would_copy_the_copies_back_is_refused(self):
        self.running_mirror()
        back = self.mirror(self.second, self.first, "--prefix=/b/x/", "--dest-prefix=/a/x/")
        self.assertEqual(back.wait(30), 1)
        self.assertIn("without end", back.stderr.read())
        self.assertEqual(self.first.revision(), 2)

    def test_other_keys_may_be_mirrored_in_the_opposite_direction(self):
        self.running_mirror()
        self.second.put("/c/own")
        self.mirror(self.second, self.first, "--prefix=/c/")
        until("the key is copied", lambda: len(self.first.pairs()) == 2)

    def test_the_direction_can_be_reversed_after_a_kill(self):
        self.running_mirror().kill()
        self.second.put("/b/new")
        self.mirror(self.second, self.first, "--prefix=/b/", "--dest-prefix=/a/")
        until("the key is copied", lambda: len(self.first.pairs()) == 2)

    def test_a_mirror_waits_for_a_destination_that_is_down(self):
        process = self.running_mirror()
        self.second.kill()
        self.first.put("/a/later")
        self.assertIn("waits for the destination", process.stderr.readline())
        self.second.up()
        until("the key is copied", lambda: len(self.second.pairs()) == 2)

    def test_a_key_with_a_lease_is_reported(self):
        self.first.put("lock/1", lease=self.first.grant(600))
        self.assertIn('"lock/1" has a lease', self.mirror(self.first, self.second, "--once").communicate(timeout=30)[1])

    def test_a_restart_without_a_state_reports_the_keys_whose_deletion_it_has_missed(self):
        self.first.put("/a/deleted")
        self.assertEqual(self.mirror(self.first, self.second, "--once").communicate(timeout=30)[1], "")
        self.first.delete("/a/deleted")
        self.assertIn("has 1 keys with this prefix that the source lacks",
                      self.mirror(self.first, self.second, "--once").communicate(timeout=30)[1])


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
