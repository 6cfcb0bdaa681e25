"""Inspects the files of a release, without installing them: release_test.py BUILD."""

import filecmp
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, "deploy/package")
import symbols  # noqa: E402: the path comes first
from commands import run  # noqa: E402

BUILD = Path(sys.argv.pop(1)).resolve()
PACKAGES = BUILD / "packages"
NAMES = {"kvd": "keelson-server", "kvagent": "keelson-agent", "kvctl": "keelson-client"}


class ReleaseTest(unittest.TestCase):
    root: Path

    @classmethod
    def setUpClass(cls):
        cls.root = root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="keelson-release-")))
        for kind in ("deb", "rpm", "tarball", "image"):
            (root / kind / "usr").mkdir(parents=True)
        for name in NAMES.values():
            run("dpkg-deb", "--extract", *PACKAGES.glob(f"{name}_*.deb"), root / "deb")
            run("bsdtar", "-xf", *PACKAGES.glob(f"{name}-*.rpm"), "-C", root / "rpm")
        run("bsdtar", "-xf", *PACKAGES.glob("*.tar.gz"), "-C", root / "tarball/usr", "--strip-components=1")
        run("bsdtar", "-xf", *PACKAGES.glob("*-image.tar"), "-C", root)
        run("bsdtar", "-xf", *root.glob("*/layer.tar"), "-C", root / "image")

    def test_every_format_has_the_same_programs_and_notices(self):
        for program, name in NAMES.items():
            for file in (f"usr/bin/{program}", f"usr/share/doc/{name}/LIBRARIES", f"usr/share/doc/{name}/NOTICES"):
                for kind in ["rpm", "tarball"] + ([] if program == "kvagent" else ["image"]):
                    self.assertTrue(filecmp.cmp(self.root / "deb" / file, self.root / kind / file, shallow=False),
                                    f"{file} differs in the {kind}")

    def test_the_checksums_cover_every_file(self):
        self.assertCountEqual(run("sha256sum", "--check", "SHA256SUMS", cwd=PACKAGES).splitlines(),
                              [f"{path.name}: OK" for path in PACKAGES.iterdir() if path.name != "SHA256SUMS"])

    def test_each_library_has_its_version_and_its_notice(self):
        for name, library in {"server": "rocksdb", "agent": "curl", "client": "libmicrohttpd"}.items():
            documents = self.root / f"deb/usr/share/doc/keelson-{name}"
            versions = dict(line.split() for line in (documents / "LIBRARIES").read_text().splitlines())
            notices = (documents / "NOTICES").read_text()
            self.assertLessEqual({library, "abseil", "openssl"}, set(versions))
            for title in map(" ".join, versions.items()):
                self.assertIn(f"\n{title}\n===", notices)
            self.assertIn("TERMS AND CONDITIONS FOR USE", notices, "the Apache licence is there in full")

    def test_packaging_refuses_a_newer_symbol(self):
        self.assertIn("__libc_start_main@GLIBC_2.34", symbols.obstacles(BUILD / "bin/kvd", "2.33"))

    def test_packaging_refuses_a_shared_library(self):
        self.assertIn("libssl.so.3", symbols.obstacles(Path("/usr/bin/openssl"), "2.99"))

    def test_exceptions_and_random_numbers_work_with_our_glibc_functions(self):
        source, program = self.root / "throws.cc", self.root / "throws"
        source.write_text("#include <stdlib.h>\n"
                          "int main() { try { throw arc4random(); } catch (unsigned n) { return n == arc4random(); } }")
        run(sys.executable, "deploy/package/link.py", BUILD / "portable", "c++", source, "-o", program)
        self.assertNotRegex(run("nm", "--undefined-only", program), "arc4random|_dl_find_object")
        run(program)


if __name__ == "__main__":
    unittest.main()
