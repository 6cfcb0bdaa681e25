"""Somebody who asks for a service's name all the time, and tries each address that is answered.

This file is also the program that does so, inside of a host of the lab.
"""

import contextlib
import json
import signal
import socket
import struct
import sys
import time

from lab.commands import Failure
from lab.machine import Machine

PAUSE = 0.1  # between two questions
PATIENCE = 1.0  # for how long an answer may name what is dead
PORT = 80  # of the service


class NameWatch:
    """From its making until leave()."""

    def __init__(self, machine: Machine, server: str, name: str) -> None:
        self.process = machine.start_module("name_watch", server, name)
        self.last: list[str] = []  # addresses of the last answer

    def leave(self) -> int:
        """How many questions were answered. Ends all if an answer named what was dead for long."""
        self.process.terminate()
        said, _ = self.process.communicate(timeout=60)
        report = json.loads(said)
        if report["stale"]:
            raise Failure(f"names led to what was dead: {'; '.join(report['stale'][:5])}")
        self.last = sorted(report["last"])
        return int(report["answered"])


def resolve(server: str, name: str) -> list[str]:
    """IPv4 addresses of the name; none if the server is silent."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    question = struct.pack(">6H", 7, 256, 1, 0, 0, 0) + labels + b"\0\0\1\0\1"
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(2)
        client.sendto(question, (server, 53))
        answer = client.recv(512)
    count = struct.unpack(">H", answer[6:8])[0]
    records = answer[len(question):]
    return [socket.inet_ntoa(records[16 * i + 12:16 * i + 16]) for i in range(count)]


def lives(address: str) -> bool:
    with contextlib.suppress(OSError), socket.create_connection((address, PORT), timeout=0.5):
        return True
    return False


def main(server: str, name: str) -> None:
    over: list[int] = []
    signal.signal(signal.SIGTERM, lambda number, frame: over.append(number))
    print("ready", flush=True)
    answered = 0
    addresses: list[str] = []
    stale: dict[str, float] = {}  # how long each was named after its death
    dead: dict[str, float] = {}  # named, and silent since
    while not over:
        with contextlib.suppress(OSError):
            addresses = resolve(server, name)
            answered += 1
        now = time.monotonic()
        dead = {address: dead.get(address, now) for address in addresses if not lives(address)}
        for address, since in dead.items():
            if now - since > PATIENCE:
                stale[address] = now - since
        time.sleep(PAUSE)
    print(json.dumps({"answered": answered, "last": addresses, "stale": [
        f"{address} for {seconds:.1f} s" for address, seconds in stale.items()]}))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2])
