"""Keeps one connection of each kind to every host busy, and repeats no request.

usage: web_clients.py CA UPDATED_NAME OTHER_NAME ADDRESS...
After SIGTERM it prints its counts and errors as JSON.
"""

import collections
import http.client
import json
import signal
import socket
import ssl
import sys
import threading
from collections.abc import Callable, Iterator

import h2.connection
import h2.events
import h2.exceptions

Client = Callable[[ssl.SSLSocket, str], Iterator[None]]


def http1(link: ssl.SSLSocket, name: str) -> Iterator[None]:
    while True:
        link.sendall(f"POST / HTTP/1.1\r\nHost: {name}\r\nContent-Length: 1\r\n\r\nx".encode())
        response = http.client.HTTPResponse(link)
        response.begin()
        assert response.status == 200 and response.read(), f"status {response.status}"
        yield


def http2(link: ssl.SSLSocket, name: str) -> Iterator[None]:
    state = h2.connection.H2Connection()
    state.initiate_connection()
    state.increment_flow_control_window(1 << 30)
    while True:
        state.send_headers(state.get_next_available_stream_id(), [
            (":method", "POST"), (":scheme", "https"), (":authority", name), (":path", "/")], end_stream=True)
        events: list[h2.events.Event] = []
        while not any(isinstance(one, h2.events.StreamEnded) for one in events):
            link.sendall(state.data_to_send())
            data = link.recv(65536)
            assert data, "closed"
            events += state.receive_data(data)
        assert any((b":status", b"200") in getattr(one, "headers", ()) for one in events), str(events)
        yield


def websocket(link: ssl.SSLSocket, name: str) -> Iterator[None]:
    link.sendall(f"GET / HTTP/1.1\r\nHost: {name}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                 "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a2VlbHNvbiBrZWVsc29uIQ==\r\n\r\n".encode())
    assert link.recv(4096).startswith(b"HTTP/1.1 101"), "no upgrade"
    while True:
        frame = b"\x81\x81\0\0\0\0x"
        link.sendall(frame)
        assert link.recv(4096) == frame, "closed"
        yield


def main(ca: str, updated: str, other: str, *addresses: str) -> None:
    ends = threading.Event()
    counts: collections.Counter[str] = collections.Counter()
    errors = []

    def run(client: Client, name: str, address: str) -> None:
        context = ssl.create_default_context(cafile=ca)
        context.set_alpn_protocols(["h2" if client is http2 else "http/1.1"])
        try:
            for _ in client(context.wrap_socket(socket.create_connection((address, 443), 30), server_hostname=name), name):
                counts[client.__name__] += 1
                if ends.wait(0.05):
                    return
        except (OSError, AssertionError, http.client.HTTPException, h2.exceptions.H2Error) as error:
            errors.append(f"{client.__name__} to {name} at {address}: {error!r}")

    signal.signal(signal.SIGTERM, lambda *_: ends.set())
    threads = [threading.Thread(target=run, args=(client, name, address)) for address in addresses
               for client, name in ((http1, updated), (http2, updated), (http2, other), (websocket, other))]
    for thread in threads:
        thread.start()
    print("ready", flush=True)
    for thread in threads:
        thread.join()
    print(json.dumps({"counts": counts, "errors": errors}))


if __name__ == "__main__":
    main(*sys.argv[1:])
