"""A fresh Debian 12 that runs its own systemd. Needs root. The system is kept in build/debian for the next run."""

import os
import shlex
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Self

FRESH = Path("build/debian/fresh")


def run(*command: object) -> str:
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, timeout=900,
                          env={**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"})
    assert done.returncode == 0, (command, done.stdout[-3000:], done.stderr[-3000:])
    return done.stdout


def wait_until(holds: Callable[[], bool], what: str, seconds: float = 30) -> None:
    until = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < until, f"not within {seconds} s: {what}"
        time.sleep(0.05)


def make_fresh() -> None:
    if FRESH.exists():
        return
    part = FRESH.with_suffix(".part")
    shutil.rmtree(part, ignore_errors=True)
    part.parent.mkdir(parents=True, exist_ok=True)
    run("debootstrap", "--variant=minbase", "--include=ca-certificates,systemd,dbus", "bookworm", part)
    part.rename(FRESH)


def make_origin(root: Path, files: list[Path], others: list[str]) -> None:
    """Copies the fresh system and puts `files` into /root.

    Downloads the packages `others` and all dependencies, but installs nothing: machines have no way out.
    """
    make_fresh()
    run("cp", "-a", FRESH, root)
    for file in files:
        shutil.copy(file, root / "root")
    (root / "etc/apt/apt.conf.d/answers").write_text(
        'APT::Get::Assume-Yes "true";\nAPT::Install-Recommends "false";\n'
        'Dpkg::Options {"--force-confold"; "--force-unsafe-io";};\n')
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")  # as Debian's installer does
    shutil.copy("/etc/resolv.conf", root / "etc")
    ours = [f"/root/{file.name}" for file in files if file.suffix == ".deb"]
    run("chroot", root, "apt-get", "-qq", "update")
    run("chroot", root, "apt-get", "-qq", "install", "--download-only", *ours, *others)


def download_dependencies(root: Path, package: Path) -> None:
    """An older package needs libraries that today's programs contain."""
    needed = subprocess.check_output(["dpkg-deb", "--field", package, "Depends"], text=True).strip()
    run("chroot", root, "apt-get", "-qq", "satisfy", "--download-only", needed)


def own_control_groups() -> list[Path]:
    """Returns the groups of this process in the hierarchies in which systemd tracks its services."""
    top = Path("/sys/fs/cgroup")
    mounts = {"name=systemd": top / "systemd", "": top / "unified" if (top / "unified").exists() else top}
    rows = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    groups = [mounts[name] / path.lstrip("/") for _, name, path in rows if name in mounts]
    return [group for group in groups if (group / "cgroup.procs").exists()]


class Machine:
    """A copy of the system `origin`. Runs in the network namespace `network`."""

    def __init__(self, root: Path, origin: Path, network: str) -> None:
        self.root = root
        self.network = network
        # Machines in one control group would stop each other's services.
        self.groups = [group / network for group in own_control_groups()]
        run("cp", "-a", origin, root)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        if failure is not None:
            subprocess.run(self.command("journalctl", "--no-pager", "--output=cat", "--lines=15"), check=False)
        self.stop()

    def start(self) -> None:
        for group in self.groups:
            group.mkdir()
        enter = "".join(f"echo $$ > {shlex.quote(str(group))}/cgroup.procs; " for group in self.groups)
        self.process = subprocess.Popen(
            ["sh", "-ec", enter + 'exec "$@"', "sh", "systemd-nspawn", "--quiet", "--directory", self.root,
             "--boot", f"--machine={self.network}", "--register=no", "--keep-unit", "--resolv-conf=off",
             f"--network-namespace-path=/run/netns/{self.network}"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            wait_until(lambda: self.init() != "" and self.answers("systemctl", "is-system-running"),
                       "all services of the machine run")
        except AssertionError:
            self.stop()
            raise

    def stop(self) -> None:
        self.process.terminate()  # it ends its services first
        self.process.wait(60)
        for group in self.groups:
            for directory, _, _ in os.walk(group, topdown=False):
                os.rmdir(directory)

    def init(self) -> str:
        """Its first process, by its number here."""
        return subprocess.run(["pgrep", "--parent", str(self.process.pid)], capture_output=True, text=True,
                              check=False).stdout.strip()

    def command(self, *words: object) -> list[str]:
        return ["nsenter", "--target", self.init(), "--all", "--wdns=/", *map(str, words)]

    def run(self, *words: object) -> str:
        return run(*self.command(*words))

    def answers(self, *words: object) -> bool:
        return subprocess.run(self.command(*words), capture_output=True, check=False).returncode == 0

    def type(self, line: str) -> str:
        """Runs a line as root would type it in its home directory."""
        return self.run("bash", "-ec", f"cd /root; {line}")

    def launch(self, unit: str, line: str) -> None:
        """Starts a line that does not end by itself. `systemctl stop UNIT` ends it."""
        self.run("systemd-run", "--collect", f"--unit={unit}", "--working-directory=/root", "bash", "-c", line)

    def wait_for_store(self, seconds: float = 30) -> None:
        wait_until(lambda: self.answers("kvctl", "--command-timeout=1s", "get", "none", "--prefix"),
                   f"the store answers on {self.root.name}", seconds)

    def value(self, key: str) -> str:
        return self.run("kvctl", "get", key, "--print-value-only").removesuffix("\n")
