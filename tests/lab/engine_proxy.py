"""An engine's socket that speaks as a newer engine does, with the lab's own engine behind it.

It reports version 1.52 of the API, and refuses whoever speaks one below 1.44, as Docker 29 does.
"""

import contextlib
import re
import socket
import threading
from collections.abc import Iterator
from pathlib import Path

from lab.cluster import Lab
from lab.host import ENGINE_SOCKET, Host

LEAST, MOST = 44, 52
HEAD_END = b"\r\n\r\n"


def read_head(connection: socket.socket) -> tuple[bytes, bytes]:
    """What comes before the body, and what of that came with it."""
    data = b""
    while HEAD_END not in data:
        part = connection.recv(65536)
        if not part:
            return data, b""
        data += part
    head, rest = data.split(HEAD_END, 1)
    return head + HEAD_END, rest


def pass_on(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while part := source.recv(65536):
            target.sendall(part)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


class EngineProxy:
    """Serves until close()."""

    def __init__(self, engine: Path, own: Path, memory: int) -> None:
        """`memory`: what the machine claims to have; 0: the truth."""
        self.engine = engine
        self.memory = memory
        self.refused = 0
        own.unlink(missing_ok=True)
        self.listener = socket.socket(socket.AF_UNIX)
        self.listener.bind(str(own))
        self.listener.listen(64)
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self) -> None:
        self.listener.close()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        with client, socket.socket(socket.AF_UNIX) as engine, contextlib.suppress(OSError):
            head, rest = read_head(client)
            version = re.match(rb"\w+ /v1\.(\d+)/", head)
            if version and not LEAST <= int(version[1]) <= MOST:
                self.refuse(client, version[1].decode())
                return
            engine.connect(str(self.engine))
            head = re.sub(rb"^(\w+ )/v1\.\d+/", rb"\1/", head)
            if b"\r\nUpgrade:" not in head:  # one request a connection
                head = head[:-2] + b"Connection: close\r\n\r\n"
            engine.sendall(head + rest)
            threading.Thread(target=pass_on, args=(client, engine), daemon=True).start()
            answer, rest = read_head(engine)
            answer = re.sub(rb"(?i)(\r\nApi-Version: )[\d.]+", rb"\g<1>1.%d" % MOST, answer)
            if self.memory and re.match(rb"GET /info[ ?]", head):
                while part := engine.recv(65536):
                    rest += part
                rest = re.sub(rb'("MemTotal":)(\d+)', self.claim, rest)
            client.sendall(answer + rest)
            pass_on(engine, client)

    def claim(self, found: re.Match[bytes]) -> bytes:
        """As long as what it replaces."""
        return found[1] + str(self.memory).encode().ljust(len(found[2]))

    def refuse(self, client: socket.socket, minor: str) -> None:
        self.refused += 1
        text = (f'{{"message":"client version 1.{minor} is too old. Minimum supported API version '
                f'is 1.{LEAST}, please upgrade your client to a newer version"}}').encode()
        client.sendall(b"HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\n"
                       b"Connection: close\r\nContent-Length: %d\r\n\r\n" % len(text) + text)


def restart_agents(lab: Lab) -> None:
    lab.on_all_hosts(Host.restart_agent)
    lab.wait_until_ready()


@contextlib.contextmanager
def newer_engines(lab: Lab, memory: int = 0) -> Iterator[list[EngineProxy]]:
    """All agents see their engines through a proxy."""
    proxies = []
    for host in lab.hosts:
        host.agent_socket = "/run/newer.sock"
        proxies.append(EngineProxy(host.socket, host.path(host.agent_socket), memory))
    try:
        restart_agents(lab)
        yield proxies
    finally:
        for host, proxy in zip(lab.hosts, proxies):
            host.agent_socket = ENGINE_SOCKET
            proxy.close()
        restart_agents(lab)
