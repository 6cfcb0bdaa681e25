"""Linux namespaces that have no name and last only as long as the process that created them."""

import contextlib
import subprocess
from pathlib import Path

from lab.commands import Failure, Word, run

# Reports that the namespaces are set up, and then waits for the end of its input.
HOLD = ["sh", "-c", "echo ready; exec cat"]


def child_of(parent: int) -> int | None:
    """Returns the id of a child of the process, if it has one."""
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # The process has ended in the meantime.
            if int(stat.read_text().rpartition(")")[2].split()[1]) == parent:
                return int(stat.parent.name)
    return None


class Namespaces:
    """Runs `unshare` with a command that ends in HOLD.

    The command reads a pipe from this process. If this process ends, even by SIGKILL, the pipe
    closes and the kernel removes the namespaces.
    """

    def __init__(self, *unshare: Word) -> None:
        self._process = subprocess.Popen(
            ["unshare", *map(str, unshare), *HOLD], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, start_new_session=True)
        assert self._process.stdout is not None
        output = ""
        while (line := self._process.stdout.readline()) != "ready\n":
            if not line:
                self.close()
                raise Failure(f"cannot create the namespaces of the lab: {output}")
            output += line
        self.pid = self._process.pid
        if "--fork" in unshare:
            self.pid = child_of(self.pid) or self.pid

    def close(self) -> None:
        """In a PID namespace, the kernel then kills all processes at once. Waits until they are gone."""
        self._process.communicate(timeout=120)


class Switch:
    """The network between the machines: a bridge in a namespace that no firewall rule affects."""

    def __init__(self) -> None:
        self._namespaces = Namespaces("--net")
        self._ip("link", "add", "br0", "up", "type", "bridge")

    def _ip(self, *words: str) -> None:
        run("nsenter", "--target", str(self._namespaces.pid), "--net", "ip", *words)

    def connect(self, port: str, pid: int, mac: str, device: str = "eth0") -> None:
        """Gives the network namespace of the process a device that leads to the switch."""
        self._ip("link", "add", port, "up", "master", "br0", "type", "veth",
                 "peer", "name", device, "address", mac, "netns", str(pid))

    def disconnect(self, port: str) -> None:
        self._ip("link", "delete", port)

    def close(self) -> None:
        self._namespaces.close()
