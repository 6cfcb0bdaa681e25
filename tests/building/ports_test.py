"""The ports that `./dev cluster` and the process tests get for their servers."""

import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "deploy"))

from cluster import free_ports  # noqa: E402


class PortsTest(unittest.TestCase):
    def test_a_port_on_which_nobody_listens_yet_is_not_given_out_again(self):
        first = free_ports([29100, 29101])
        self.assertFalse(set(first) & set(free_ports(first)))

    def test_a_taken_port_is_not_raised_into_the_range_of_outgoing_connections(self):
        with socket.create_server(("127.0.0.1", 32767)), self.assertRaisesRegex(AssertionError, "32768"):
            free_ports([32767])


if __name__ == "__main__":
    unittest.main()
