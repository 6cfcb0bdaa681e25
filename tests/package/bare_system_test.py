"""Runs the tarball in a root that has only glibc 2.34. As root: bare_system_test.py BUILD.

The glibc is that of Enterprise Linux 9, as conda-forge packs it for compilers.
"""

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

sys.path.insert(0, "tests")
from lab.cache import cached  # noqa: E402: the path comes first
from machine import run, wait_until  # noqa: E402

BUILD = Path(sys.argv[1])
GLIBC_URL = "https://conda.anaconda.org/conda-forge/noarch/sysroot_linux-64-2.34-h087de78_3.conda"
GLIBC_SHA256 = "08c50c314b331730eeb8f87c39a45e5426a5463e078392ab283e2552d753443e"
URL = "https://store:2379"


def fetch_glibc(scratch, result):
    package, _ = urllib.request.urlretrieve(GLIBC_URL, scratch / "glibc.zip")
    assert hashlib.sha256(Path(package).read_bytes()).hexdigest() == GLIBC_SHA256, f"{GLIBC_URL} has changed"
    shutil.unpack_archive(package, scratch)
    run("tar", "-xf", *scratch.glob("pkg-*.tar.zst"), "-C", scratch)
    for name in ("ld-linux-x86-64.so.2", "libc.so.6", "libm.so.6", "libresolv.so.2"):
        shutil.copy(scratch / "x86_64-conda-linux-gnu/sysroot/lib64" / name, result)


def glibc():
    return cached("glibc-2.34", "fetching glibc 2.34", fetch_glibc)


class BareSystemTest(unittest.TestCase):
    root: Path

    @classmethod
    def setUpClass(cls):
        cls.root = root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="keelson-bare-")))
        shutil.copytree(glibc(), root / "lib64")
        run("tar", "-xf", *BUILD.glob("packages/*.tar.gz"), "-C", root, "--strip-components=1")
        run("mount", "--mkdir", "-t", "proc", "proc", root / "proc")
        cls.addClassCleanup(run, "umount", root / "proc")
        (root / "etc").mkdir()
        (root / "etc/hosts").write_text("127.0.0.1 localhost store\n")
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
            "/CN=store", "-addext", "subjectAltName=DNS:store", "-keyout", root / "key", "-out", root / "cert")
        run("ip", "link", "set", "lo", "up")
        server = cls.enterClassContext(subprocess.Popen(cls.inside(
            "/bin/kvd", "--log-level=error", "--cert-file=cert", "--key-file=key",
            "--listen-client-urls=https://127.0.0.1:2379", f"--advertise-client-urls={URL}")))
        cls.addClassCleanup(server.terminate)
        wait_until(lambda: cls.kvctl("--cacert=cert", "put", "greeting", "hello").returncode == 0, "kvd serves", 60)

    @classmethod
    def inside(cls, *command):
        return ["env", "-i", shutil.which("chroot"), cls.root, *command]

    @classmethod
    def kvctl(cls, *words):
        return subprocess.run(cls.inside("/bin/kvctl", f"--endpoints={URL}", *words), capture_output=True, text=True)

    def test_the_system_has_glibc_2_34(self):
        self.assertIn("version 2.34", run(*self.inside("/lib64/ld-linux-x86-64.so.2", "--version")))

    def test_the_agent_starts(self):
        self.assertIn("kvagent", run(*self.inside("/bin/kvagent", "--version")))

    def test_kvctl_finds_the_cas_of_each_family_of_linux(self):
        for path in ("ssl/certs/ca-certificates.crt", "pki/tls/certs/ca-bundle.crt", "ssl/ca-bundle.pem",
                     "pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "ssl/cert.pem"):
            with self.subTest(path):
                bundle = self.root / "etc" / path
                run("install", "-D", self.root / "cert", bundle)
                done = self.kvctl("get", "greeting")
                bundle.unlink()
                self.assertIn("hello", done.stdout, done.stderr)

    def test_a_system_without_cas_trusts_no_server(self):
        # The client's own certificate is the server's here, and must not count as a CA.
        for identity in ([], ["--cert=cert", "--key=key"]):
            done = self.kvctl(*identity, "get", "greeting")
            self.assertNotEqual(done.returncode, 0)
            self.assertIn("certificate", done.stderr)

    def test_a_call_without_verification_needs_no_cas(self):
        for identity in ([], ["--cert=cert", "--key=key"]):
            done = self.kvctl(*identity, "--insecure-skip-tls-verify", "get", "greeting")
            self.assertIn("hello", done.stdout, done.stderr)


if __name__ == "__main__":
    if os.getpid() != 1:
        glibc()  # The new network namespace cannot download it.
        os.execvp("unshare", ["unshare", "--net", "--pid", "--kill-child", "--mount-proc",
                              sys.executable, "-B", *sys.argv])
    unittest.main(argv=sys.argv[:1])
