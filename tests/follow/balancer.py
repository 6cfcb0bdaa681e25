"""A TCP balancer on loopback that a shell command can point at another cluster."""

import contextlib
import random
import shlex
import socket
import sys
import threading
from collections.abc import Callable, Sequence

ASK = "import socket, sys; sys.exit(socket.create_connection(('127.0.0.1', int(sys.argv[1]))).recv(1) != b'.')"


def cut(link: socket.socket) -> None:
    with contextlib.suppress(OSError):
        link.shutdown(socket.SHUT_RDWR)


def pump(origin: socket.socket, destination: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := origin.recv(65536):
            destination.sendall(data)
    cut(origin)
    cut(destination)


def listen(serve: Callable[[socket.socket], None]) -> int:
    """Serves each connection on its own thread, until the process ends. Returns the port."""
    listener = socket.create_server(("127.0.0.1", 0))

    def serve_and_close(link: socket.socket) -> None:
        with link, contextlib.suppress(OSError):
            serve(link)

    def accept() -> None:
        while True:
            threading.Thread(target=serve_and_close, args=(listener.accept()[0],), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])


class Balancer:
    """Thread-safe. `command` is for --move-clients: it calls `on_command`, and waits for it."""

    def __init__(self, ports: Sequence[int]) -> None:
        self.ports = list(ports)
        self.links: set[socket.socket] = set()
        self.mutex = threading.Lock()
        self.on_command: Callable[[], None] = lambda: None
        self.endpoint = f"127.0.0.1:{listen(self.forward)}"
        self.command = shlex.join([sys.executable, "-IS", "-c", ASK, str(listen(self.obey))])

    def point_at(self, ports: Sequence[int]) -> None:
        """Closes all connections, unless they already lead to these ports."""
        with self.mutex:
            if self.ports != list(ports):
                self.ports = list(ports)
                for link in self.links:
                    cut(link)

    def obey(self, link: socket.socket) -> None:
        self.on_command()
        link.sendall(b".")

    def forward(self, client: socket.socket) -> None:
        with self.mutex:
            self.links.add(client)
            ports = random.sample(self.ports, len(self.ports))
        try:
            for port in ports:
                with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)) as server:
                    for link in (client, server):
                        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    back = threading.Thread(target=pump, args=(server, client), daemon=True)
                    back.start()
                    pump(client, server)
                    back.join()
                    return
        finally:
            with self.mutex:
                self.links.remove(client)
