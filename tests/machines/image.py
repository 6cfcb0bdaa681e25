"""The kernel and the system disk of the guests, made once from Debian's packages in build/lab."""

import functools
import hashlib
import shutil
from pathlib import Path

from lab.cache import cached
from lab.commands import run
from lab.debian import SOURCE, Archive

SUITE = "bookworm"
KERNEL = "linux-image-cloud-amd64"
PACKAGES = (
    "systemd-sysv", "udev", "dbus", "kmod", "mount", "procps", "python3", "busybox-static", "curl",
    "firewalld", "ufw",
    # Keelson's packages depend on the rest, or recommend it.
    "adduser", "docker.io", "nftables", "iptables", "iproute2", "drbd-utils", "e2fsprogs", "rsync",
    "restic", "wireguard-tools", "libgrpc++1.51", "librocksdb7.8", "libcurl4", "libarchive13", "libyaml-0-2",
    "libmicrohttpd12", "libtsm4",
    "libjemalloc2", "liburing2")
BOOT_MODULES = ("virtio_pci", "virtio_blk", "virtio_net", "virtio_console", "virtio_rng", "ext4")
SETUP = """
systemctl disable firewalld ufw
systemctl mask getty.target serial-getty@ttyS0.service timers.target e2scrub_reap.service
rm -f /etc/hostname /etc/resolv.conf /var/lib/dbus/machine-id
"""


def system_image(kernel_suite: str = SUITE) -> Path:
    """Returns a directory with `vmlinuz`, `disk.raw` and `boot`, the base of an initramfs."""
    recipe = repr((SUITE, KERNEL, PACKAGES, BOOT_MODULES, SETUP))
    version = hashlib.sha256(recipe.encode()).hexdigest()[:12]
    return cached(f"guest-{kernel_suite}-{version}", "making the system disk of the guests",
                  functools.partial(_make, kernel_suite))


def _make(kernel_suite: str, scratch: Path, target: Path) -> None:
    root = scratch / "root"
    run("mmdebstrap", "--variant=essential", f"--include={','.join(PACKAGES)}",
        "--dpkgopt=force-unsafe-io", "--dpkgopt=path-exclude=/usr/share/locale/*",
        "--dpkgopt=path-exclude=/usr/share/doc/*", SUITE, root, SOURCE.format(suite=SUITE),
        timeout=1800)
    run("chroot", root, "sh", "-ec", SETUP)
    release = _add_kernel(kernel_suite, scratch, root, target)
    _collect_boot_files(root, release, target / "boot")
    run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", root, target / "disk.raw", "16G",
        timeout=600)


def _add_kernel(suite: str, scratch: Path, root: Path, target: Path) -> str:
    """Returns the kernel's release."""
    archive = Archive(suite, scratch)
    archive.unpack(archive.dependencies([KERNEL]), scratch / "kernel")
    (modules,) = (scratch / "kernel").glob("**/lib/modules/*")
    (root / "usr/lib/modules").mkdir(exist_ok=True)
    modules.rename(root / "usr/lib/modules" / modules.name)
    shutil.copy(scratch / f"kernel/boot/vmlinuz-{modules.name}", target / "vmlinuz")
    run("chroot", root, "depmod", modules.name)
    return modules.name


def _collect_boot_files(root: Path, release: str, boot: Path) -> None:
    """The names of the modules sort in the order in which they must be loaded."""
    (boot / "modules").mkdir(parents=True)
    shutil.copy(root / "usr/bin/busybox", boot)
    listing = run("chroot", root, "modprobe", "--set-version", release, "--show-depends", "--all",
                  *BOOT_MODULES).stdout
    files = dict.fromkeys(line.split()[1] for line in listing.splitlines() if line.startswith("insmod"))
    for number, file in enumerate(files):
        shutil.copy(root / file.lstrip("/"), boot / "modules" / f"{number:02}-{Path(file).name}")
