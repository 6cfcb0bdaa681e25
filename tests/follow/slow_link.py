"""A relay on loopback that behaves like a line between two regions."""

import contextlib
import queue
import socket
import threading
import time

from balancer import cut, listen


class SlowLink:
    """Each direction delays by `delay` seconds, and carries `rate` bytes a second over all connections."""

    def __init__(self, port: int, delay: float, rate: int) -> None:
        self.port, self.delay, self.rate = port, delay, rate
        self.is_up = threading.Event()
        self.is_up.set()
        self.lines = threading.Lock(), threading.Lock()
        self.endpoint = f"127.0.0.1:{listen(self.forward)}"

    def forward(self, client: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", self.port)) as server:
            back = threading.Thread(target=self.carry, args=(server, client, self.lines[0]), daemon=True)
            back.start()
            self.carry(client, server, self.lines[1])
            back.join()

    def carry(self, origin: socket.socket, destination: socket.socket, line: threading.Lock) -> None:
        on_the_way: queue.Queue[tuple[float, bytes]] = queue.Queue()
        receiver = threading.Thread(target=self.deliver, args=(on_the_way, destination), daemon=True)
        receiver.start()
        with contextlib.suppress(OSError):
            while data := origin.recv(4096):
                self.is_up.wait()
                with line:
                    time.sleep(len(data) / self.rate)
                on_the_way.put((time.monotonic() + self.delay, data))
        on_the_way.put((0, b""))
        receiver.join()

    @staticmethod
    def deliver(on_the_way: queue.Queue[tuple[float, bytes]], destination: socket.socket) -> None:
        with contextlib.suppress(OSError):
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (packet := on_the_way.get())[1]:
                time.sleep(max(packet[0] - time.monotonic(), 0))
                destination.sendall(packet[1])
        cut(destination)
