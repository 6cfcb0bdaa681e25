"""A network of three machines that reaches nothing else, and a client that writes in it. Needs root."""

import base64
import contextlib
import ctypes
import http.client
import json
import os
import threading
from collections.abc import Iterator

from machine import Machine, run, wait_until

NEW_NETWORK = 0x40000000  # CLONE_NEWNET


@contextlib.contextmanager
def three_namespaces() -> Iterator[list[str]]:
    """Yields the namespaces of 10.0.0.1 to 10.0.0.3. Their switch has a namespace of its own."""
    switch = f"keelson-{os.getpid()}"
    spaces = [f"{switch}-{number}" for number in (1, 2, 3)]
    try:
        for space in [switch, *spaces]:
            run("ip", "netns", "add", space)
        run("ip", "-n", switch, "link", "add", "switch", "type", "bridge")
        run("ip", "-n", switch, "link", "set", "switch", "up")
        for number, own in enumerate(spaces, 1):
            run("ip", "-n", own, "link", "add", "eth0", "type", "veth", "peer", "name", f"port{number}",
                "netns", switch)
            run("ip", "-n", switch, "link", "set", f"port{number}", "master", "switch", "up")
            run("ip", "-n", own, "addr", "add", f"10.0.0.{number}/24", "dev", "eth0")
            for link in ("lo", "eth0"):
                run("ip", "-n", own, "link", "set", link, "up")
        yield spaces
    finally:
        for space in [switch, *spaces]:
            with contextlib.suppress(AssertionError):
                run("ip", "netns", "del", space)


class Writer(threading.Thread):
    """Puts one key after the other at the member of `machine`, and remembers the acknowledged keys."""

    def __init__(self, machine: Machine) -> None:
        super().__init__(daemon=True)
        self.machine = machine
        self.written: list[str] = []
        self.ends = threading.Event()
        self.start()

    def run(self) -> None:
        with open(f"/run/netns/{self.machine.network}") as space:
            assert ctypes.CDLL(None).setns(space.fileno(), NEW_NETWORK) == 0, "the thread enters the network"
        connection = http.client.HTTPConnection("127.0.0.1", 2379, timeout=5)
        number = 0
        while not self.ends.wait(0.002):
            number += 1
            key = f"load-{self.machine.root.name}-{number:07}"
            try:
                connection.request("POST", "/v3/kv/put", json.dumps(
                    {"key": base64.b64encode(key.encode()).decode(), "value": "dg=="}).encode())
                answer = connection.getresponse()
                answer.read()
                if answer.status == 200:
                    self.written.append(key)
            except (OSError, http.client.HTTPException):  # the outcome is unknown
                connection.close()

    def wait_for_more(self) -> None:
        enough = len(self.written) + 200
        wait_until(lambda: len(self.written) >= enough, "200 more writes are acknowledged")

    def finish(self) -> list[str]:
        self.ends.set()
        self.join()
        return self.written
