"""Watches that last: over the expiry of a token, and with a program for each change."""

import os
import subprocess
import time

import servers
from raw_grpc import Channel, message

REFUSAL = b"invalid auth token"


class WatchTest(servers.ClusterTest):
    def open_stream(self, *flags):
        """Watches one key as root. Returns a function that adds a watch, and returns the response."""
        self.start(1, "--bcrypt-cost=4", *flags)
        for line in ("user add root:secret", "auth enable"):
            self.cluster.etcdctl(*line.split())
        channel = Channel(self.members[0].client_port, metadata=self.login())
        request = message({1: message({1: b"key"})})
        stream, responses = channel.start("Watch/Watch", request, last=False), channel.responses()
        self.assertNotIn(REFUSAL, next(responses))

        def add_watch():
            channel.send(stream, request)
            return next(response for response in responses if b"\x18\x01" in response[2 + response[1]:])  # `created`
        return add_watch

    def test_an_open_stream_adds_a_watch_after_its_token_has_expired_unused(self):
        add_watch = self.open_stream("--auth-token-ttl=3")
        time.sleep(4)
        self.assertNotIn(REFUSAL, add_watch())

    def test_an_open_stream_adds_no_watch_after_a_change_of_the_password(self):
        add_watch = self.open_stream()
        Channel(self.members[0].client_port, metadata=self.login()).call(
            "Auth/UserChangePassword", message({1: b"root", 2: b"new"}))
        self.assertIn(REFUSAL, add_watch())

    def login(self):
        response = Channel(self.members[0].client_port).call("Auth/Authenticate", message({1: b"root", 2: b"secret"}))
        return {"token": response[2 + response[1] + 2:].decode()}  # The field after the header.

    def test_a_value_that_is_too_large_for_the_program_is_named(self):
        self.start()
        Channel(self.members[0].client_port).call("KV/Put", message({1: b"large", 2: b"x" * 300_000}))
        done = subprocess.run([os.path.join(self.cluster.bin, "kvctl"), "--endpoints", self.cluster.endpoints(), "watch",
                               "large", "--rev", "1", "--", "true"], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn('The value of "large" at revision 2 does not fit', done.stderr)


if __name__ == "__main__":
    servers.main()
