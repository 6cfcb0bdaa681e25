"""A gRPC client that reads only when it is told to. It decodes no headers, so a failed call is one without a message."""

import collections
import socket
import struct
from collections.abc import Iterator

DATA, HEADERS, RESET, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END, ACK, END_HEADERS, INITIAL_WINDOW = 1, 1, 4, 4
DEFAULT_WINDOW = 65535


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(fields: dict[int, int | bytes]) -> bytes:
    return b"".join(varint(number << 3) + varint(value) if isinstance(value, int) else
                    varint(number << 3 | 2) + varint(len(value)) + value for number, value in fields.items())


def below(prefix: bytes) -> bytes:
    """Returns the fields `key` and `range_end`."""
    return message({1: prefix, 2: prefix[:-1] + bytes([prefix[-1] + 1])})


def puts(keys: list[bytes], value: bytes) -> bytes:
    """Returns a transaction."""
    return b"".join(message({2: message({2: message({1: key, 2: value})})}) for key in keys)


class Channel:
    def __init__(self, port: int, window: int = 1 << 30, metadata: dict[str, str] | None = None) -> None:
        self.metadata = metadata or {}
        self.link = socket.create_connection(("127.0.0.1", port), timeout=120)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.link.makefile("rb")
        self.stream = -1
        self.initial_window = DEFAULT_WINDOW
        self.credit: dict[int, int] = collections.defaultdict(int)  # beyond the initial window
        self.unsent: dict[int, tuple[memoryview, bool]] = {}
        self.received: dict[int, bytearray] = collections.defaultdict(bytearray)
        self.unconfirmed = 0
        self.link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.write(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW, window))
        self.write(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))

    def __del__(self) -> None:
        self.input.close()
        self.link.close()

    def write(self, kind: int, flags: int, stream: int, body: bytes) -> None:
        self.link.sendall(struct.pack(">IBI", len(body) << 8 | kind, flags, stream) + body)

    def start(self, method: str, request: bytes, last: bool = True) -> int:
        path = method if method.startswith("/") else f"/etcdserverpb.{method}"
        fields = {":method": "POST", ":scheme": "http", ":path": path, ":authority": "store",
                  "content-type": "application/grpc", "te": "trailers", **self.metadata}
        self.stream += 2
        self.write(HEADERS, END_HEADERS, self.stream,
                   "".join(f"\0{len(name):c}{name}{len(value):c}{value}" for name, value in fields.items()).encode())
        self.send(self.stream, request, last)
        return self.stream

    def send(self, stream: int, request: bytes, last: bool = False) -> None:
        self.unsent[stream] = memoryview(struct.pack(">BI", 0, len(request)) + request), last
        self.flush(stream)

    def flush(self, stream: int) -> None:
        while stream in self.unsent:
            rest, last = self.unsent[stream]
            size = min(len(rest), 16384, self.initial_window + self.credit[stream], DEFAULT_WINDOW + self.credit[0])
            if size <= 0:
                return
            self.write(DATA, END if last and size == len(rest) else 0, stream, bytes(rest[:size]))
            self.credit[0] -= size
            self.credit[stream] -= size
            self.unsent[stream] = rest[size:], last
            if size == len(rest):
                del self.unsent[stream]

    def control(self, kind: int, flags: int, stream: int, body: bytes) -> None:
        if kind == WINDOW_UPDATE:
            self.credit[stream] += int.from_bytes(body, "big")
        elif kind == SETTINGS:
            self.initial_window = dict(struct.iter_unpack(">HI", body)).get(INITIAL_WINDOW, self.initial_window)
        if kind != WINDOW_UPDATE and not flags & ACK:
            self.write(kind, ACK, 0, body if kind == PING else b"")
        for waiting in [stream] if stream else list(self.unsent):
            self.flush(waiting)

    def responses(self) -> Iterator[bytes]:
        """Yields the messages of all calls. Raises ConnectionError if a call ends without one."""
        while len(head := self.input.read(9)) == 9:
            first, flags, stream = struct.unpack(">IBI", head)
            kind, body = first & 255, self.input.read(first >> 8)
            if kind in (SETTINGS, PING, WINDOW_UPDATE):
                self.control(kind, flags, stream, body)
            elif kind == DATA:
                yield from self.take(stream, body)
            elif (kind == RESET and any(body)) or (kind == HEADERS and flags & END and self.received.pop(stream, None) is None):
                raise ConnectionError(f"call {stream} has failed")
        raise ConnectionError("the server has closed the connection")

    def take(self, stream: int, body: bytes) -> Iterator[bytes]:
        self.unconfirmed += len(body)
        if self.unconfirmed > 1 << 28:
            self.write(WINDOW_UPDATE, 0, 0, struct.pack(">I", self.unconfirmed))
            self.unconfirmed = 0
        buffer = self.received[stream]
        buffer += body
        while len(buffer) >= (end := 5 + int.from_bytes(buffer[1:5], "big")):
            whole = bytes(buffer[5:end])
            del buffer[:end]
            yield whole

    def call(self, method: str, request: bytes) -> bytes:
        """No other call may be open."""
        self.start(method, request)
        return next(self.responses())

    def fill(self, prefix: bytes, count: int, value: bytes) -> None:
        step = max(1, min(128, 1_000_000 // len(value)))
        for first in range(0, count, step):
            self.call("KV/Txn", puts([b"%s%08d" % (prefix, i) for i in range(first, min(count, first + step))], value))
