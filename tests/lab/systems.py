"""The operating systems that a rented machine can boot."""

import dataclasses
import hashlib
from pathlib import Path

from lab.cache import cached
from lab.commands import run
from lab.debian import SOURCE

INSTALLED = ("systemd-sysv", "dbus", "apt", "mount", "iproute2", "procps", "openssh-server", "sudo")
# The machines have no route out, so apt finds these packages and their dependencies on a disk.
AVAILABLE = ("docker.io", "nftables", "iptables", "apparmor", "ca-certificates", "drbd-utils", "e2fsprogs", "kmod",
             "rsync", "restic", "tzdata", "haproxy", "wireguard-tools", "wireguard-go", "ufw", "adduser")
AVAILABLE_IN = {
    # The packages of the releases up to d3e5289 need these libraries.
    "bookworm": ("libgrpc++1.51", "librocksdb7.8", "libcurl4", "libarchive13", "libyaml-0-2", "libmicrohttpd12",
                 "libtsm4", "libjemalloc2", "liburing2",
                 "skopeo", "gpg", "netavark"),  # The old engine needs these three.
    "trixie": ("docker-cli", "firewalld", "sudo-rs", "dnf", "rpm")}
SETUP = """
rm -f /var/lib/dbus/machine-id
echo 'deb [trusted=yes] file:/srv/archive ./' >/etc/apt/sources.list
rm -rf /var/lib/apt/lists/* /etc/apt/sources.list.d/*
# The last four would change the kernel, which belongs to the real machine.
systemctl mask getty.target timers.target systemd-sysctl systemd-binfmt systemd-modules-load apparmor
"""
INSTALL = "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends"


@dataclasses.dataclass(frozen=True)
class System:
    suite: str
    first_boot: str = ""  # A script that runs before the user gets the machine.

    def image(self) -> Path:
        content = (INSTALLED, AVAILABLE, AVAILABLE_IN[self.suite], SETUP)
        version = hashlib.sha256(repr(content).encode()).hexdigest()[:12]
        return cached(f"rented-{self.suite}-{version}", "making a system for rented machines", self._make).resolve()

    def _make(self, _: Path, target: Path) -> None:
        root, archive = target / "root", target / "archive"
        run("mmdebstrap", "--variant=essential", f"--include={','.join(INSTALLED)}", "--dpkgopt=force-unsafe-io",
            "--customize-hook=APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get install --yes --download-only "
            + " ".join(AVAILABLE + AVAILABLE_IN[self.suite]), "--skip=cleanup/apt/cache", self.suite, root,
            SOURCE.format(suite=self.suite), timeout=1800)
        (root / "var/cache/apt/archives").rename(archive)
        (archive / "Packages").write_text(
            run("env", f"--chdir={archive}", "dpkg-scanpackages", ".", timeout=300).stdout)
        run("chroot", root, "sh", "-ec", SETUP)


BOOKWORM = System("bookworm")
TRIXIE = System("trixie")
# It has Docker and the required tools, and lacks a package manager, Perl and the optional tools.
WITHOUT_APT = System("trixie", f"""
{INSTALL} docker.io docker-cli nftables iptables wireguard-tools wireguard-go
rm -r /usr/bin/apt* /usr/bin/dpkg* /usr/bin/perl* /var/lib/dpkg /etc/apt /etc/debian_version /etc/init.d
echo ID=other >/usr/lib/os-release
""")
# Debian's dnf, without a repository. An empty package lists the installed requirements in rpm's database.
WITH_DNF = System("trixie", f"""
{INSTALL} docker.io docker-cli nftables iptables wireguard-tools wireguard-go dnf rpm
cat >/root/base.spec <<END
Name: base
Version: 1
Release: 1
Summary: The installed system
License: none
BuildArch: noarch
Provides: /bin/sh /usr/sbin/useradd glibc = 2.41 iproute iptables nftables
%description
%files
END
rpmbuild -bb --define '_rpmdir /root' /root/base.spec
rpm --install /root/noarch/base-1-1.noarch.rpm
rm /usr/bin/apt*
""")
