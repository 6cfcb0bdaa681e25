"""What the guests of one lab share: a directory, a switch, an initramfs and a disk of programs."""

import contextlib
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.commands import run
from lab.namespaces import Switch
from machines.image import system_image

GUEST_FILES = Path(__file__).with_name("guest_files")


class TapSwitch(Switch):
    """A switch that also has ports for guests."""

    def add_tap(self, port: str) -> None:
        self._ip("tuntap", "add", port, "mode", "tap")
        self._ip("link", "set", port, "up", "master", "br0")

    def set_reachable(self, port: str, reachable: bool) -> None:
        """An unreachable guest keeps its link, and all its packets vanish."""
        self._ip("link", "set", port, *(("master", "br0") if reachable else ("nomaster",)))

    def enter(self) -> list[str]:
        """Returns the prefix of a command that runs in the switch's namespace."""
        return ["nsenter", "--target", str(self._namespaces.pid), "--net"]


@dataclass(frozen=True)
class Site:
    directory: Path
    switch: TapSwitch
    image: Path
    cleanup: contextlib.ExitStack  # Each machine registers its power_off() here.


@contextlib.contextmanager
def open_site(files: Sequence[Path] = (), image: Path | None = None) -> Iterator[Site]:
    """Every guest finds `files` in /mnt, which is on its PATH."""
    image = image or system_image()
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(
            tempfile.TemporaryDirectory(prefix="keelson-machines-", dir="/tmp")))
        switch = TapSwitch()
        cleanup.callback(switch.close)
        _make_initramfs(image, directory)
        _make_files_disk(files, directory)
        yield Site(directory, switch, image, cleanup)


def _make_initramfs(image: Path, directory: Path) -> None:
    root = directory / "boot"
    shutil.copytree(image / "boot", root)
    shutil.copy(GUEST_FILES / "init", root)
    shutil.copytree(GUEST_FILES, root / "files/opt")
    wanted = root / "files/etc/systemd/system/multi-user.target.wants"
    wanted.mkdir(parents=True)
    shutil.copy(GUEST_FILES / "lab-commands.service", wanted.parent)
    (wanted / "lab-commands.service").symlink_to("../lab-commands.service")
    run("sh", "-ec", 'cd "$0"; chmod -R go+rX .; find . | cpio -o -H newc >../initramfs', root)


def _make_files_disk(files: Sequence[Path], directory: Path) -> None:
    root = directory / "files"
    root.mkdir()
    for file in files:
        shutil.copy(file, root)
    run("mkfs.ext4", "-q", "-O", "^has_journal", "-d", root, directory / "files.raw", "4G")
    shutil.rmtree(root)
