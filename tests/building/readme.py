"""Types the README's two commands in a bare Debian 13, as a user whose sudo asks, and prints their times.

It needs root, and builds HEAD without a compiler cache. The system shares this machine's network.
"""

import contextlib
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from lab.commands import REPOSITORY, run, say
from lab.debian import SOURCE

PASSWORD = secrets.token_hex()
PROMPT = "[sudo] password"
BUILD_TIMEOUT = 3 * 3600
# Docker does not work in a chroot, so the directory $0 becomes the root of a mount namespace.
# The shell is its first process. All others end with it, when its input is closed.
BOOT = """mount --bind "$0" "$0"; mount -o remount,bind,suid,dev "$0"; cd "$0"
mount -t proc proc proc; mount --rbind /dev dev; mount --rbind /sys sys
pivot_root . mnt; umount --lazy /mnt; echo ready; cat; exit"""


class System:
    def __init__(self, scratch: Path, first_process: str) -> None:
        self.scratch = scratch
        # A test that runs in the background of a script inherits an ignored Ctrl-C.
        self._enter = ["env", "--default-signal=INT", "nsenter", "--target", first_process, "--mount", "--pid"]

    def command(self, user: str, line: str) -> list[str]:
        return [*self._enter, "runuser", "--login", user, "--command", f"set -e; cd ~user/keelson\n{line}"]

    def type(self, user: str, line: str) -> str:
        return run(*self.command(user, line), timeout=600).stdout


class Terminal:
    """Runs a line of the user on a terminal, and responds to sudo."""

    def __init__(self, system: System, line: str) -> None:
        self.prompts = 0
        self._screen = system.scratch / "screen"
        self._began = time.monotonic()
        with self._screen.open("w") as screen:
            self._process = subprocess.Popen(
                system.command("user", f"script --quiet --flush --command '{line}' /dev/null"),
                stdin=subprocess.PIPE, stdout=screen, stderr=subprocess.STDOUT, bufsize=0)

    def wait_for(self, pattern: str) -> re.Match[str]:
        while not (found := re.search(pattern, text := self._screen.read_text(errors="replace"), re.MULTILINE)):
            if self._process.poll() is not None or time.monotonic() > self._began + BUILD_TIMEOUT:
                sys.exit(f"{text[-6000:]}\nThe terminal never showed: {pattern}")
            if text.count(PROMPT) > self.prompts and self._process.stdin:
                self._process.stdin.write(f"{PASSWORD}\n".encode())
                self.prompts += 1
            time.sleep(0.5)
        return found

    def report(self, event: str) -> None:
        say(f"{event} after {time.monotonic() - self._began:.0f} s")

    def close(self) -> None:
        """Types Ctrl-C."""
        self._process.communicate(b"\x03", timeout=180)


@contextlib.contextmanager
def bare_debian(scratch: Path) -> Iterator[System]:
    root = scratch / "root"
    run("mmdebstrap", "--quiet", "--variant=minbase", "--include=sudo,passwd,bsdutils,mount", "trixie", root,
        SOURCE.format(suite="trixie"), timeout=1800)
    shutil.copy("/etc/hosts", root / "etc")
    run("chroot", root, "useradd", "--create-home", "--groups=sudo", "--shell=/bin/bash", "user")
    subprocess.run(["chroot", root, "chpasswd"], input=f"user:{PASSWORD}\n", text=True, check=True)
    run("git", "clone", "--quiet", "--no-local", REPOSITORY, root / "home/user/keelson", timeout=600)
    run("chroot", root, "chown", "-R", "user:", "/home/user")
    with subprocess.Popen(["unshare", "--mount", "--pid", "--kill-child", "bash", "-ec", BOOT, root],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as boot:
        assert boot.stdout and boot.stdout.readline() == "ready\n", "the system did not start"
        yield System(scratch, run("pgrep", "--parent", str(boot.pid)).stdout.strip())


def type_readme_lines(system: System, program: str) -> None:
    """Types each of the README's lines for the program that shows its output, and compares that."""
    examples = re.findall(rf"^    \$ (.*{program} .*)\n((?:    [^$].*\n)+)",
                          (REPOSITORY / "README.md").read_text(), re.MULTILINE)
    assert examples, f"the README has no example of {program}"
    for line, expected in examples:
        printed = system.type("user", line)
        assert printed.split() == expected.split(), (line, printed)


def try_store(system: System) -> None:
    with contextlib.closing(Terminal(system, "./dev cluster")) as terminal:
        terminal.wait_for("configuring release")
        terminal.report("./dev cluster: the packages were installed")
        endpoints = terminal.wait_for(r"Three members serve on (\S+) ")[1]
        assert endpoints.startswith("127.0.0.1:2379,127.0.0.1:22379,"), "another program has the README's ports"
        type_readme_lines(system, "etcdctl")
        terminal.report("./dev cluster: the first key was stored")
        terminal.wait_for(r"^kvctl (is ready|could not be built)")
        type_readme_lines(system, "kvctl")
        terminal.report("./dev cluster: kvctl stored a key")
        assert terminal.prompts == 1, f"sudo asked {terminal.prompts} times"


def try_application(system: System) -> None:
    with contextlib.closing(Terminal(system, "sudo ./dev containers")) as terminal:
        pasted = terminal.wait_for(r"^  (cd .*; alias .*)\n")[1]
        order = terminal.wait_for(r"^  (curl .*)\n")[1]
        terminal.report("./dev containers: the hosts were ready")
        print(system.type("root", f"shopt -s expand_aliases\n{pasted}\nkvctl up\nkvctl ps\n{order} --fail"))
        terminal.report("./dev containers: the shop took an order")


def main() -> None:
    if os.geteuid() != 0:
        sys.exit("This check needs root, for its Debian 13: sudo ./dev test --readme")
    with tempfile.TemporaryDirectory(prefix="keelson-readme-", dir="/var/tmp") as scratch:
        with bare_debian(Path(scratch)) as system:
            try_store(system)
            try_application(system)


if __name__ == "__main__":
    main()
