"""Members and clients that speak TLS by files: tls_test.py BIN, from the repository's root."""

import json
import socket
import subprocess
import sys
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, "tests/process")
from tls_members import TlsMembers  # noqa: E402: the path comes first


class TlsTest(TlsMembers):
    peers: dict[str, int]

    def setUp(self) -> None:
        super().setUp()
        self.make("ca", "-keyout", "ca.key", "-out", "ca.crt", "-subj", "/CN=my cluster")

    def make(self, name: str, *arguments: str) -> None:
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-days", "30", *arguments],
            cwd=self.dir, check=True, capture_output=True)

    def issue(self, name: str, hosts: str = "DNS:localhost,IP:127.0.0.1") -> None:
        self.make(name, "-keyout", f"{name}.key", "-out", f"{name}.crt", "-subj", f"/CN={name}",
                  "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
                  "-addext", f"subjectAltName={hosts}")

    @staticmethod
    def shows(name: str) -> dict[str, str]:
        """Flags of a member that shows NAME's certificate, and wants one from everybody."""
        flags: dict[str, str] = {}
        for prefix in ("", "peer-"):
            flags |= {f"{prefix}cert-file": f"{name}.crt", f"{prefix}key-file": f"{name}.key",
                      f"{prefix}trusted-ca-file": "ca.crt"}
        return flags

    def kvctl(self, *arguments: str, names: list[str] | None = None, scheme: str = "https",
              who: str = "client", ok: bool = True) -> str:
        secure = ["--cacert=ca.crt"] if scheme == "https" else []
        if scheme == "https" and who:
            secure += [f"--cert={who}.crt", f"--key={who}.key"]
        run = self.run_kvctl(f"--endpoints={self.endpoints(scheme, names or ['m1'])}", *secure,
                             *arguments)
        self.assertEqual(run.returncode == 0, ok, run.stderr)
        return run.stdout if ok else run.stderr

    def healthy(self, names: list[str], scheme: str) -> bool:
        secure = ["--cacert=ca.crt", "--cert=client.crt", "--key=client.key"]
        return self.run_kvctl(f"--endpoints={self.endpoints(scheme, names)}",
                              *(secure if scheme == "https" else []),
                              "endpoint", "health").returncode == 0

    def test_three_members_serve_only_whom_their_authority_vouches_for(self) -> None:
        for name in [*self.names, "client"]:
            self.issue(name)
        for name in self.names:
            self.start(name, "https", "https", "https", self.shows(name))
        self.wait("all serve", lambda: self.healthy(self.names, "https"))
        self.kvctl("put", "a", "1")
        read = self.kvctl("get", "a", "--print-value-only", names=["m3"])
        self.assertEqual(read.strip(), "1")
        self.assertIn("certificate required", self.kvctl("get", "a", who="", ok=False))
        self.assertIn("speaks TLS", self.kvctl("get", "a", scheme="http", ok=False))

    def test_a_member_joins(self) -> None:
        for name in ("m1", "m2", "client"):
            self.issue(name)
        both = {name: self.peers[name] for name in ("m1", "m2")}
        self.peers = {"m1": both["m1"]}
        self.start("m1", "https", "https", "https", self.shows("m1"))
        self.wait("it serves", lambda: self.healthy(["m1"], "https"))
        self.kvctl("member", "add", "m2", f"--peer-urls=https://127.0.0.1:{both['m2']}")
        self.peers = both
        self.start("m2", "https", "https", "https",
                   self.shows("m2") | {"initial-cluster-state": "existing"})
        self.wait("both serve", lambda: self.healthy(["m1", "m2"], "https"))

    def test_a_new_certificate_needs_no_restart(self) -> None:
        for name in ("m1", "client"):
            self.issue(name)
        self.peers = {"m1": self.peers["m1"]}
        self.start("m1", "https", "https", "https", self.shows("m1"))
        self.wait("it serves", lambda: self.healthy(["m1"], "https"))
        self.kvctl("put", "a", "1")
        self.issue("m1", "DNS:elsewhere.example")
        self.assertIn("mismatch", self.kvctl("get", "a", ok=False))
        self.kvctl("get", "a", "--server-name=elsewhere.example")
        self.issue("m1")
        self.kvctl("get", "a")

    def test_an_unknown_ca_is_explained_even_if_the_first_endpoint_does_not_respond(self) -> None:
        for name in ("m1", "client"):
            self.issue(name)
        self.peers = {"m1": self.peers["m1"]}
        self.start("m1", "https", "https", "https", self.shows("m1"))
        self.wait("it serves", lambda: self.healthy(["m1"], "https"))
        with socket.create_server(("127.0.0.1", 0)) as silent:
            for first in (f"https://127.0.0.1:{silent.getsockname()[1]},", ""):
                run = self.run_kvctl(f"--endpoints={first}{self.endpoints('https', ['m1'])}",
                                     "--dial-timeout=4s", "--command-timeout=30s", "get", "a")
                self.assertRegex(run.stderr, "--cacert FILE.*kvctl login")

    def test_a_cluster_changes_over_to_tls_while_it_serves(self) -> None:
        for name in [*self.names, "client"]:
            self.issue(name)
        for name in self.names:
            self.start(name, "http", "http", "http", {})
        self.wait("all serve", lambda: self.healthy(self.names, "http"))
        self.assertIn("speaks no TLS: write http://", self.kvctl("get", "a", ok=False))
        written: list[tuple[int, float]] = []
        over = threading.Event()

        def write() -> None:
            number = 0
            while not over.is_set():
                number += 1
                run = self.run_kvctl(f"--endpoints={self.endpoints('http')}", "put",
                                     f"k{number:05}", "v")
                if run.returncode == 0:
                    written.append((number, time.monotonic()))

        writer = threading.Thread(target=write)
        writer.start()
        # First every member can speak both, then the cluster is told the new URLs.
        for name in self.names:
            self.end(name)
            self.start(name, "http,https", "http,https", "http", self.shows(name))
            self.wait(f"{name} is back", lambda: self.healthy(self.names, "http"))
        members = json.loads(self.kvctl("member", "list", "-o", "json"))["members"]
        for member in members:
            url = f"https://127.0.0.1:{self.peers[member['name']]}"
            self.kvctl("member", "update", member["name"], f"--peer-urls={url}", names=self.names)
        over.set()
        writer.join()
        for name in self.names:
            self.end(name)
            self.start(name, "https", "https", "https", self.shows(name))
            self.wait(f"{name} is back", lambda: self.healthy(self.names, "https"))
        keys = self.kvctl("get", "k", "--prefix", "--keys-only", "-o", "simple").split()
        self.assertGreater(len(written), 0)
        self.assertEqual({f"k{number:05}" for number, _ in written} - set(keys), set())
        gap = max(later - now for (_, now), (_, later) in zip(written, written[1:]))
        print(f"{len(written)} writes, none lost; longest time without one: {gap * 1000:.0f} ms",
              file=sys.stderr)


if __name__ == "__main__":
    TlsMembers.binaries = Path(sys.argv.pop(1)).resolve()
    unittest.main()
