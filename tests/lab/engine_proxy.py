"""A stand-in for Docker 29, which Debian does not package: python3 -m lab.engine_proxy LISTEN ENGINE.

The engine behind it is Docker 28, which speaks API 1.51. Requests for versions 1.44 to 1.51 pass
unchanged. Requests for 1.52 go to the engine as 1.51, with the changes of api_1_52.py.
"""

import contextlib
import http.client
import json
import re
import socket
import socketserver
import sys
import threading
from pathlib import Path
from typing import IO

from lab import api_1_52

MIN_MINOR, MAX_MINOR = 44, 52
REQUEST_LINE = re.compile(r"(\w+) (?:/v1\.(\d+))?(/[^? ]*)(\S*) HTTP/1\.1")


def read_head(stream: IO[bytes] | socket.SocketIO) -> list[str]:
    """Returns the first line and the header lines of an HTTP message."""
    lines = []
    while line := stream.readline().decode("latin-1").rstrip("\r\n"):
        lines.append(line)
    return lines


def header(head: list[str], name: str) -> str | None:
    fields = (line.partition(":") for line in head[1:])
    return next((value.strip() for key, _, value in fields if key.lower() == name.lower()), None)


def encode_head(head: list[str], changes: dict[str, str | None]) -> bytes:
    """A header whose new value is None is removed."""
    changed = {name.lower() for name in changes}
    lines = [line for line in head if line.partition(":")[0].lower() not in changed]
    lines += [f"{name}: {value}" for name, value in changes.items() if value is not None]
    return ("\r\n".join(lines) + "\r\n\r\n").encode("latin-1")


def copy(source: IO[bytes], target: socket.socket) -> None:
    with contextlib.suppress(OSError, ValueError):  # Either side may close at any time.
        while part := source.read1(65536):  # type: ignore[attr-defined]
            target.sendall(part)
        target.shutdown(socket.SHUT_WR)


def version_error(minor: int) -> str | None:
    if minor < MIN_MINOR:
        return (f"client version 1.{minor} is too old. Minimum supported API version is "
                f"1.{MIN_MINOR}, please upgrade your client to a newer version")
    if minor > MAX_MINOR:
        return f"client version 1.{minor} is too new. Maximum supported API version is 1.{MAX_MINOR}"
    return None


class Exchange:
    """One request and its response. The connection closes afterwards."""

    IDENTITY: dict[str, str | None] = {"Api-Version": f"1.{MAX_MINOR}",
                                       "Server": f"Docker/{api_1_52.RELEASE} (linux)"}

    def __init__(self, client: socket.socket, engine: socket.socket) -> None:
        self.client = client
        self.engine = engine
        self.from_client = client.makefile("rb")

    def serve(self) -> None:
        head = read_head(self.from_client)
        if not head or not (line := REQUEST_LINE.fullmatch(head[0])):
            return
        method, minor, path = line[1], int(line[2] or MAX_MINOR), line[3]
        if error := version_error(minor):
            self.refuse(error)
            return
        head[0] = f"{method} /v1.{min(minor, MAX_MINOR - 1)}{path}{line[4]} HTTP/1.1"
        is_newest = minor == MAX_MINOR
        self.send_request(head, api_1_52.request_change(method, path) if is_newest else None)
        if change := api_1_52.response_change(method, path, is_newest):
            self.send_changed_response(change)
        else:
            from_engine = self.engine.makefile("rb")
            self.client.sendall(encode_head(read_head(from_engine), self.IDENTITY))
            copy(from_engine, self.client)

    def refuse(self, message: str) -> None:
        print(f"refused: {message}", flush=True)
        self.client.sendall(encode_head(["HTTP/1.1 400 Bad Request"], self.IDENTITY | {
            "Content-Type": "application/json", "Connection": "close"}))
        self.client.sendall(json.dumps({"message": message}).encode() + b"\n")

    def send_request(self, head: list[str], change: api_1_52.Change | None) -> None:
        headers: dict[str, str | None] = {} if header(head, "Upgrade") else {"Connection": "close"}
        body = b""
        if change:
            body = changed(self.from_client.read(int(header(head, "Content-Length") or 0)), change)
            headers["Content-Length"] = str(len(body))
        self.engine.sendall(encode_head(head, headers) + body)
        threading.Thread(target=copy, args=(self.from_client, self.engine), daemon=True).start()

    def send_changed_response(self, change: api_1_52.Change) -> None:
        """The body is one JSON object, or a stream with one in each line."""
        response = http.client.HTTPResponse(self.engine)
        response.begin()
        head = [f"HTTP/1.1 {response.status} {response.reason}",
                *(f"{name}: {value}" for name, value in response.getheaders())]
        self.client.sendall(encode_head(head, self.IDENTITY | {
            "Content-Length": None, "Transfer-Encoding": "chunked", "Connection": "close"}))
        for line in response:
            part = changed(line, change) if response.status == 200 else line
            self.client.sendall(b"%x\r\n%s\r\n" % (len(part), part))
        self.client.sendall(b"0\r\n\r\n")


def changed(text: bytes, change: api_1_52.Change) -> bytes:
    value = json.loads(text)
    change(value)
    return json.dumps(value, separators=(",", ":")).encode() + b"\n"


def main(listen: str, engine_path: str) -> None:
    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.socket(socket.AF_UNIX) as engine, contextlib.suppress(
                    OSError, http.client.HTTPException):
                engine.connect(engine_path)
                Exchange(self.request, engine).serve()

    class Server(socketserver.ThreadingUnixStreamServer):
        request_queue_size = 128

    Path(listen).unlink(missing_ok=True)
    Server(listen, Handler).serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
