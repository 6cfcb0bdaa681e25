"""Clients without a timeout, for a proxy whose containers may vanish.

usage: patient_clients.py ADDRESS
shop.test has a container on every host, doomed.test only on the host that will be lost, and slow.test on a healthy one.
The ports 8081 and 8082 lead to the containers of doomed.test and slow.test without a route.
After SIGTERM it waits for the requests to slow.test. It then prints as JSON how long each kind of client has waited
at most, and the status of each of those requests.
"""

import contextlib
import http.client
import json
import os
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable
from functools import partial

BUSY_SECONDS = 30
UPGRADE = ("GET / HTTP/1.1\r\nHost: {}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
           "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a2VlbHNvbiBrZWVsc29uIQ==\r\n\r\n")


def request(link: http.client.HTTPConnection, name: str, size: int, busy: int = 0) -> int:
    try:
        link.request("POST" if size else "GET", "/", b"x" * size or None, {"Host": name, "X-Busy-Seconds": str(busy)})
        response = link.getresponse()
        response.read()
    except (OSError, http.client.HTTPException):
        link.close()
        return 0
    return response.status


def open_websocket(address: str, name: str) -> socket.socket:
    link = socket.create_connection((address, 80))
    link.sendall(UPGRADE.format(name).encode())
    assert link.recv(4096).startswith(b"HTTP/1.1 101"), "no upgrade"
    return link


def echo(link: socket.socket, pause: int = 0) -> int:
    threading.Event().wait(pause)
    with contextlib.suppress(OSError):
        link.sendall(b"x")
        return 200 if link.recv(1) else 0
    return 0


def main(address: str) -> None:
    connect = partial(http.client.HTTPConnection, address)
    ends = threading.Event()
    longest: dict[str, float] = {}
    open_since: dict[int, tuple[str, float]] = {}
    statuses: dict[str, int] = {}

    def note(kind: str, since: float) -> None:
        longest[kind] = max(longest.get(kind, 0), round(time.monotonic() - since, 1))

    def repeat(kind: str, ask: Callable[[], int]) -> None:
        while not ends.wait(0.2):
            open_since[threading.get_ident()] = (kind, time.monotonic())
            ask()
            note(*open_since.pop(threading.get_ident()))

    def once(kind: str, ask: Callable[[], int]) -> None:
        statuses[kind] = ask()

    repeated = [("get", partial(request, connect(), "shop.test", 0)) for _ in range(8)]
    repeated += [("post", partial(request, connect(), "shop.test", 100_000)) for _ in range(4)]
    repeated += [("poll", partial(request, connect(), "doomed.test", 0, 2)),
                 ("port", partial(request, connect(8081), "doomed.test", 0, 2)),
                 ("websocket", partial(echo, open_websocket(address, "doomed.test")))]
    slow = [threading.Thread(target=once, args=one) for one in (
        ("response", partial(request, connect(), "slow.test", 0, BUSY_SECONDS)),
        ("port", partial(request, connect(8082), "slow.test", 50 << 20, BUSY_SECONDS)),
        ("upload", partial(request, connect(), "slow.test", 50 << 20, BUSY_SECONDS)),
        ("websocket", partial(echo, open_websocket(address, "slow.test"), BUSY_SECONDS)))]
    signal.signal(signal.SIGTERM, lambda *_: ends.set())
    for thread in slow + [threading.Thread(target=repeat, args=one) for one in repeated]:
        thread.start()
    ends.wait(3)  # The proxy now has connections to all containers.
    print("ready", flush=True)
    for thread in slow:
        thread.join()
    ends.wait()
    for waiting in list(open_since.values()):
        note(*waiting)
    print(json.dumps({"longest": longest, "statuses": statuses}), flush=True)
    os._exit(0)  # Some clients may wait forever.


if __name__ == "__main__":
    main(sys.argv[1])
