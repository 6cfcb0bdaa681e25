"""--via, upgrades and rollbacks with stand-ins for ssh and apt: ssh_commands_test.py BIN, from the root.

Nothing is installed. The scenarios init-* of tests/lab use real machines.
"""

import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from tls_members import TlsMembers

# A gateway logs in and forwards nothing. A step runs here, after MACHINE has replaced its surroundings.
SSH = """#!/bin/sh
case $1 in
  -N*) for word; do case $word in -oControlPath=*) : >"${word#*=}" ;; esac; done; exec sleep 60 ;;
  -T) sed '$i . ~/machine.sh' | bash -s ;;
esac
"""
TOOLS = "awk bash cat date grep head rm sed sleep sort tail tr"
MACHINE = r"""
PATH=~/bin log=~/setup.log
survey() { printf '%s\n' 'address 127.0.0.1' 'architecture amd64' 'package keelson-'{server,agent}' 0.2.2'; }
list_saved() { printf '%s\n' x86_64.deb keelson-{server,agent}_0.2.1_999_x86_64.deb; }
package_manager() { echo apt; }
engine_version() { echo 20.10.24; }
has() { grep -qsw "$1" ~/installed; }
dpkg-deb() { echo libformer1; }
apt-get() { [ "$1" != install ] || echo "$*" >>~/installed; }
for name in lock missing run_installed has_run_for release_lease offered dpkg; do eval "$name() { :; }"; done
"""


class SshCommandsTest(TlsMembers):
    names = ["m1"]

    def setUp(self):
        super().setUp()
        (self.dir / "bin").mkdir()
        for name in TOOLS.split():
            (self.dir / "bin" / name).symlink_to(shutil.which(name))
        (self.dir / "bin/ssh").write_text(SSH)
        (self.dir / "bin/ssh").chmod(0o755)
        (self.dir / "installed").touch()
        for part in ("server", "agent", "client"):
            (self.dir / f"keelson-{part}_0.2.2_amd64.deb").touch()

    def kvctl(self, *arguments, code=0):
        done = subprocess.run([self.binaries / "kvctl", *arguments], cwd=self.dir, capture_output=True, text=True,
                              env={"HOME": str(self.dir), "PATH": f"{self.dir}/bin"})
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def upgrade(self, *flags, machine="", code=0):
        """`machine` replaces functions of MACHINE. Returns the messages."""
        (self.dir / "machine.sh").write_text(MACHINE + machine)
        self.start("m1", "http", "http", "http", {})
        endpoints = f"--endpoints={self.endpoints('http')}"
        self.wait("the member serves", lambda: self.run_kvctl(endpoints, "put", "a", "b").returncode == 0)
        return self.kvctl(endpoints, "upgrade", "root@a", *flags, code=code)

    def installed(self):
        return (self.dir / "installed").read_text()

    def test_endpoints_that_the_gateway_cannot_reach_are_explained(self):
        printed = self.kvctl("login", "--via=root@a", f"--endpoints={self.endpoints('https')}", "--token=keelson1.a",
                             "--name=ann", "--command-timeout=100ms", code=4)
        self.assertIn(f"root@a reaches no member at 127.0.0.1:{self.clients['m1']}", printed)
        self.assertIn("private addresses as --endpoints", printed)

    def test_an_upgrade_installs_skopeo_beside_an_old_engine(self):
        self.assertNotIn("skopeo", self.upgrade())
        self.assertIn("skopeo", self.installed())

    def test_a_new_engine_needs_no_skopeo(self):
        self.assertNotIn("skopeo", self.upgrade(machine="engine_version() { echo 26.1.5; }"))
        self.assertEqual(self.installed(), "")

    def test_a_dry_run_installs_no_tool(self):
        self.upgrade("--dry-run")
        self.assertEqual(self.installed(), "")

    def test_an_upgrade_warns_of_the_tools_that_it_cannot_get(self):
        printed = self.upgrade(machine="apt-get() { return 100; }")
        self.assertIn("images in zstd do not work on root@a until you install skopeo", printed)
        self.assertIn("backups do not work on root@a until you install restic", printed)

    def test_a_rollback_to_a_machines_own_packages_is_refused_with_the_reason_of_apt(self):
        apt = 'apt-get() { echo " satisfy : Depends: ${*: -1} but it is not installable"; return 100; }'
        printed = self.upgrade("--rollback", "--dry-run", machine=apt, code=1)
        self.assertRegex(printed, "root@a cannot install .* 0.2.1: .*libformer1 but it is not installable")

    def test_an_interrupted_installation_does_not_prevent_a_rollback(self):
        apt = "apt-get() { echo 'E: The package keelson-agent needs to be reinstalled'; return 100; }"
        self.assertIn("Nothing was changed", self.upgrade("--rollback", "--dry-run", machine=apt))


if __name__ == "__main__":
    TlsMembers.binaries = Path(sys.argv.pop(1)).resolve()
    unittest.main()
