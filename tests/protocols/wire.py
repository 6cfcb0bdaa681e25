"""A ZooKeeper client that shows every field of every response, and hides no error."""

import collections
import socket
import struct
from collections.abc import Callable
from typing import Any

CLOSE, CREATE, DELETE, EXISTS, GET, SET, GET_ACL, SET_ACL, CHILDREN, SYNC = -11, *range(1, 10)
PING, CHILDREN2, CHECK, MULTI, CREATE2, RECONFIG, CHECK_WATCHES, REMOVE_WATCHES, CONTAINER = range(11, 20)
CREATE_TTL, MULTI_READ, ADD_WATCH, WHO_AM_I = 21, 22, 106, 107
AUTH, SET_WATCHES, SASL, EPHEMERALS, DESCENDANTS = range(100, 105)
NO_NODE, NO_AUTH, READ_ONLY = -101, -102, -119
OPEN = [(31, "world", "anyone")]

Stat = collections.namedtuple(
    "Stat", "czxid mzxid ctime mtime version cversion aversion owner length children pzxid")
Response = collections.namedtuple("Response", "zxid error body")
Event = collections.namedtuple("Event", "type path zxid")


class Long(int):
    """A number of eight bytes."""


def pack(*fields: Any) -> bytes:
    """A list has a count, a tuple has none, and None is a null string."""
    def one(field: Any) -> bytes:
        if isinstance(field, bool):
            return bytes([field])
        if isinstance(field, int):
            return struct.pack(">q" if isinstance(field, Long) else ">i", field)
        if field is None:
            return one(-1)
        if isinstance(field, tuple):
            return pack(*field)
        if isinstance(field, list):
            return pack(len(field), *field)
        data = field.encode() if isinstance(field, str) else field
        return one(len(data)) + data
    return b"".join(map(one, fields))


def multi(*operations: tuple[Any, ...]) -> tuple[Any, ...]:
    """Returns the fields of a multi. An operation is its opcode and then its fields."""
    return (*((one[0], False, -1, *one[1:]) for one in operations), (-1, True, -1))


class Reader:
    def __init__(self, data: bytes) -> None:
        self.rest = data

    def take(self, form: str) -> tuple[Any, ...]:
        size = struct.calcsize(form)
        values, self.rest = struct.unpack(form, self.rest[:size]), self.rest[size:]
        return values

    def number(self) -> int:
        return self.take(">i")[0]

    def data(self) -> bytes | None:
        size = self.number()
        return None if size < 0 else self.take(f"{size}s")[0]

    def text(self) -> str:
        return (self.data() or b"").decode()

    def many(self, item: Callable[[], Any]) -> list[Any]:
        return [item() for _ in range(self.number())]

    def stat(self) -> Stat:
        return Stat(*self.take(">qqqqiiiqiiq"))

    def names(self) -> list[str]:
        return sorted(self.many(self.text))

    def acl(self) -> list[tuple[int, str, str]]:
        return self.many(lambda: (self.number(), self.text(), self.text()))

    def ids(self) -> list[tuple[str, str]]:
        return sorted(self.many(lambda: (self.text(), self.text())))

    def results(self) -> list[tuple[Any, ...]]:
        found = []
        while not (header := self.take(">i?i"))[1]:
            found.append((header[0], header[2], *self.body(header[0])))
        return found

    def body(self, opcode: int) -> tuple[Any, ...]:
        made = (self.text, self.stat)
        parts: dict[int, tuple[Callable[[], Any], ...]]
        parts = {-1: (self.number,), CREATE: (self.text,), CREATE2: made, CONTAINER: made, CREATE_TTL: made,
                 EXISTS: (self.stat,), GET: (self.data, self.stat), SET: (self.stat,), SET_ACL: (self.stat,),
                 GET_ACL: (self.acl, self.stat), CHILDREN: (self.names,), CHILDREN2: (self.names, self.stat),
                 SYNC: (self.text,), MULTI: (self.results,), MULTI_READ: (self.results,), SASL: (self.data,),
                 EPHEMERALS: (self.names,), DESCENDANTS: (self.number,), ADD_WATCH: (self.number,),
                 WHO_AM_I: (self.ids,)}
        return tuple(part() for part in parts.get(opcode, ()))


class Session:
    """One connection. `timeout` is 0 if the server says that the session has expired."""

    def __init__(self, port: int, timeout: int = 30_000, resumes: Any = None, read_only: bool = False, tls: Any = None) -> None:
        self.link = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.link = tls.wrap_socket(self.link, server_hostname="127.0.0.1")
        self.events: list[Event] = []
        self.sent: collections.deque[tuple[int, int]] = collections.deque()
        self.zxid = self.xid = 0
        former = (Long(resumes.id), resumes.password) if resumes else (Long(0), bytes(16))
        self.link.sendall(pack(pack(0, Long(resumes.zxid if resumes else 0), timeout, *former, read_only)))
        reader = self.frame()
        _, self.timeout, self.id = reader.take(">iiq")
        self.password, (self.read_only,) = reader.data(), reader.take("?")

    def __del__(self) -> None:
        if hasattr(self, "link"):
            self.link.close()

    def exactly(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := self.link.recv(size - len(data))):
                raise ConnectionError("the server has closed the connection")
            data += part
        return data

    def frame(self) -> Reader:
        return Reader(self.exactly(Reader(self.exactly(4)).number()))

    def send(self, opcode: int, *fields: Any) -> None:
        self.xid += 1
        xid = {PING: -2, AUTH: -4}.get(opcode, self.xid)
        self.sent.append((xid, opcode))
        self.link.sendall(pack(pack(xid, opcode, *fields)))

    def take_event_or_response(self) -> Response | None:
        reader = self.frame()
        xid, zxid, error = reader.take(">iqi")
        if xid == -1:
            self.events.append(Event(reader.take(">ii")[0], reader.text(), zxid))
            return None
        expected, opcode = self.sent.popleft()
        response = Response(zxid, error, () if error else reader.body(opcode))
        assert xid == expected and (error or not reader.rest), f"xid {xid} for {expected}, and {reader.rest!r} is left"
        self.zxid = max(self.zxid, zxid)
        return response

    def receive(self) -> Response:
        while not (response := self.take_event_or_response()):
            pass
        return response

    def call(self, opcode: int, *fields: Any) -> Response:
        self.send(opcode, *fields)
        return self.receive()

    def must(self, opcode: int, *fields: Any) -> tuple[Any, ...]:
        response = self.call(opcode, *fields)
        assert response.error == 0, f"request {opcode} {fields}: error {response.error}"
        return response.body

    def next_event(self) -> tuple[int, str]:
        while not self.events:
            self.take_event_or_response()
        return self.events.pop(0)[:2]


def four_letters(port: int, word: str, host: str = "127.0.0.1") -> str:
    with socket.create_connection((host, port), timeout=30) as link:
        link.sendall(word.encode())
        return b"".join(iter(lambda: link.recv(65536), b"")).decode()
