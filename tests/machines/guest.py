"""One QEMU guest with Debian's kernel, under software emulation."""

import enum
import socket
import subprocess
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

from lab.commands import Done, Word, require, run, wait_until
from lab.machine import NETWORK
from machines.channel import Channel
from machines.clock import clock_flags
from machines.sites import Site

# Those on the second line save emulated processor time.
KERNEL_FLAGS = ("console=ttyS0 loglevel=4 panic=-1 net.ifnames=0 systemd.show_status=0 no_timer_check "
                "mitigations=off init_on_alloc=0 cryptomgr.notests norandmaps audit=0 apparmor=0")
# QEMU dies with the thread that starts it, and this thread lasts as long as the lab's process.
_LAUNCHER = ThreadPoolExecutor(1)
T = TypeVar("T")


class System(enum.Enum):
    LIGHT = "light"  # only the kernel and the command server
    FULL = "full"  # systemd and Docker


def in_parallel(action: Callable[[T], object], items: Sequence[T]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(action, items))


class Guest:
    """A guest is off until power_on(). Its disk keeps only what its kernel has written to it."""

    def __init__(self, site: Site, name: str, number: int, system: System) -> None:
        self.name = name
        self.address = f"{NETWORK}.{number}"
        self._site = site
        self._number = number
        self._system = system
        self._disk = site.directory / f"{name}.qcow2"
        self._console = site.directory / f"{name}.console"
        self._qemu: subprocess.Popen[bytes] | None = None
        self._channel: Channel | None = None
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", site.image / "disk.raw", self._disk)
        site.switch.add_tap(name)
        site.cleanup.callback(self.power_off)

    def _command(self, port: int) -> list[str]:
        site = self._site
        return [
            *site.switch.enter(), "setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64",
            "-accel", "tcg", "-cpu", "qemu64,-svm", "-m", "1024",
            "-nodefaults", "-display", "none", "-no-reboot",
            "-serial", "stdio", "-kernel", f"{site.image}/vmlinuz",
            "-initrd", f"{site.directory}/initramfs", "-append",
            f"{KERNEL_FLAGS} {clock_flags()} lab_name={self.name} lab_address={self.address} "
            f"lab_system={self._system.value}",
            "-drive", f"file={self._disk},if=virtio,cache=unsafe",
            "-drive", f"file={site.directory}/files.raw,if=virtio,format=raw,readonly=on",
            "-netdev", f"tap,id=net,ifname={self.name},script=no,downscript=no",
            "-device", f"virtio-net-pci,netdev=net,romfile=,mac=02:00:00:00:00:{self._number:02x}",
            "-device", "virtio-rng-pci", "-device", "virtio-serial-pci",
            "-chardev", f"socket,id=commands,fd={port}", "-device", "virtserialport,chardev=commands"]

    @property
    def is_on(self) -> bool:
        return self._qemu is not None and self._qemu.poll() is None

    def power_on(self) -> None:
        """Waits until the guest runs commands. Docker and the agent start later."""
        assert not self.is_on
        ours, theirs = socket.socketpair()
        with theirs, open(self._console, "ab") as console:
            self._qemu = _LAUNCHER.submit(lambda: subprocess.Popen(
                self._command(theirs.fileno()), stdin=subprocess.DEVNULL, stdout=console,
                stderr=console, pass_fds=[theirs.fileno()], start_new_session=True)).result()
        channel = self._channel = Channel(ours)
        wait_until(f"{self.name} boots", lambda: channel.ready.is_set() or not self.is_on, 600)
        require(self.is_on, f"{self.name} did not boot:\n{self.console()[-3000:]}")

    def power_off(self) -> None:
        """Kills QEMU, so the guest's page cache is lost."""
        if self._qemu is not None:
            self._qemu.kill()
            self._qemu.wait()

    def shut_down(self) -> float:
        """Lets systemd stop the guest for a reboot, and returns the seconds that this took."""
        self.run("systemd-run", "--on-active=1", "--timer-property=AccuracySec=1", "systemctl", "reboot")
        return wait_until(f"{self.name} shuts down", lambda: not self.is_on, 600)

    def set_reachable(self, reachable: bool) -> None:
        self._site.switch.set_reachable(self.name, reachable)

    def run(self, *words: Word, check: bool = True, stdin: str = "", timeout: float = 300) -> Done:
        assert self._channel is not None, f"{self.name} was never on"
        done = self._channel.run([str(word) for word in words], stdin, timeout)
        require(not check or done.returncode == 0, f"{self.name}: {' '.join(done.args)}\n"
                f"exited with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done

    def sh(self, script: str, check: bool = True, timeout: float = 300) -> str:
        """Runs a script that stops at its first error, and returns its output."""
        return self.run("sh", "-ec", script, check=check, timeout=timeout).stdout

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        self.run("install", "-D", f"--mode={mode:o}", "/proc/self/fd/0", path, stdin=text)

    def console(self) -> str:
        """Returns what the guest has printed in all its boots."""
        return self._console.read_text(errors="replace")
