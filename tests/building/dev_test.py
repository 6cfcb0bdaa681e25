"""Runs ./dev in a small repository, with stand-ins for sudo, apt and CMake. Nothing is installed."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

REAL = "awk bash cat dirname flock git grep ln mkdir mktemp nproc readlink rm sort tail touch wc"


class DevTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(Path(__file__).resolve().parents[2] / "dev", self.root)
        (self.root / "bin").mkdir()
        for name in REAL.split():
            (self.root / "bin" / name).symlink_to(shutil.which(name))
        self.stand_in("id", "echo 1000")
        self.stand_in("cmake", "touch build/release/build.ninja")
        self.stand_in("python3")

    def stand_in(self, name, script=""):
        program = self.root / "bin" / name
        program.write_text(f'#!/bin/sh\necho {name} "$*" >>calls\n{script}\n')
        program.chmod(0o755)

    def add_apt(self, sudo):
        self.stand_in("apt-get")
        self.stand_in("dpkg-query", "[ -e installed ] && echo install ok installed")
        self.stand_in("sudo", sudo)

    def shell(self, line, code=0):
        """Returns the messages, and the calls of the stand-ins."""
        (self.root / "calls").write_text("")
        done = subprocess.run(["bash", "-ec", line], cwd=self.root, env={"PATH": f"{self.root}/bin", "TMPDIR": self.root},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr + (self.root / "calls").read_text()

    def test_sudo_may_ask_and_is_called_once(self):
        self.add_apt(sudo='[ "$1" != -n ] && touch installed')
        self.assertEqual(self.shell("./dev cluster").count("\nsudo "), 1)

    def test_a_refused_sudo_leaves_one_line_with_all_packages(self):
        self.add_apt(sudo="exit 1")
        self.assertRegex(self.shell("./dev cluster", code=1), "As root, run: apt-get install .*librocksdb-dev.*etcd-client")

    def test_without_apt_the_libraries_are_named_once_and_the_build_goes_on(self):
        output = self.shell("./dev cluster")
        self.assertEqual(output.count("librocksdb-dev"), 1)
        self.assertIn("--target kvd kvctl\n", output)

    def test_the_first_store_starts_before_kvctl_is_built(self):
        self.stand_in("etcdctl")
        self.assertRegex(self.shell("./dev cluster"), "--target kvd\npython3 .* --build-kvctl")

    def test_warnings_are_errors_for_developers(self):
        self.assertIn("WERROR=ON", self.shell("./dev build"))

    def test_a_users_build_accepts_warnings_until_the_variable_changes_that(self):
        self.assertIn("WERROR=OFF", self.shell("./dev cluster"))
        self.assertNotIn("WERROR", self.shell("./dev build"))
        self.assertIn("WERROR=ON", self.shell("KEELSON_WERROR=ON ./dev build"))

    def test_a_source_is_compiled_alone_until_it_is_committed(self):
        commit = "git add *.cc; git -c user.name=a -c user.email=a@example.com commit -m a"
        edited = self.root / "build/release/edited_sources.txt"
        self.shell(f"git init; touch a.cc b.cc; {commit}; echo >a.cc; ./dev build")
        self.assertEqual(edited.read_text().split(), ["a.cc"])
        self.shell(f"{commit}; ./dev build")
        self.assertEqual(edited.read_text().split(), [])


if __name__ == "__main__":
    unittest.main()
