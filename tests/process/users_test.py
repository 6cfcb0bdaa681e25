"""docs/security/users.md runs as printed: users_test.py BIN, from the repository's root.

The commands of "Ten commands" are typed at a terminal, which also shows that it does not show passwords.
"""

import os
import pty
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

DEADLINE = 60
PASSWORD = "s3cret word"
QUESTION = re.compile(r"(Password of \w+|New password of \w+|The same again): $")


def commands() -> list[str]:
    section = Path("docs/security/users.md").read_text().split("## Ten commands\n")[1].split("\n## ")[0]
    return re.findall(r"^    \$ (.*)$", section, re.MULTILINE)


def type_in(command: str, environment: dict[str, str]) -> tuple[int, str]:
    """The exit code, and all that stood on the terminal."""
    child, terminal = pty.fork()
    if child == 0:
        os.execve("/bin/sh", ["sh", "-c", command], environment)
    shown, answered = "", 0
    deadline = time.monotonic() + DEADLINE
    while time.monotonic() < deadline:
        try:
            shown += os.read(terminal, 4096).decode()
        except OSError:  # the other side is closed
            break
        if len(shown) > answered and QUESTION.search(shown):
            answered = len(shown)
            os.write(terminal, f"{PASSWORD}\n".encode())
    os.close(terminal)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), shown


def main() -> None:
    binaries = Path(sys.argv[1]).resolve()
    steps = commands()
    deploy.expect("docs/security/users.md has ten commands", len(steps) == 10, steps)
    with tempfile.TemporaryDirectory(prefix="kvd-users-") as scratch:
        client, peer = deploy.free_ports(range(31210, 31212))
        urls = {"listen-client-urls": client, "advertise-client-urls": client,
                "listen-peer-urls": peer, "initial-advertise-peer-urls": peer}
        flags = [f"--{flag}=http://127.0.0.1:{port}" for flag, port in urls.items()]
        with open(f"{scratch}/log", "wb") as log, subprocess.Popen(
                [binaries / "kvd", "--name=m1", f"--data-dir={scratch}/m1",
                 f"--initial-cluster=m1=http://127.0.0.1:{peer}", *flags],
                stdout=log, stderr=log) as member:
            try:
                environment = {"PATH": f"{binaries}:/usr/bin:/bin", "HOME": scratch,
                               "KVCTL_ENDPOINTS": f"127.0.0.1:{client}",
                               "KVCTL_COMMAND_TIMEOUT": "30s", "KVCTL_DIAL_TIMEOUT": "30s"}
                for command in steps:
                    code, shown = type_in(command, environment)
                    deploy.expect(f"$ {command}", code == 0, shown)
                    deploy.expect("  shows no password", PASSWORD not in shown, shown)
            finally:
                member.send_signal(signal.SIGKILL)


if __name__ == "__main__":
    main()
