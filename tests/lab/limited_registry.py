"""A stand-in for Docker Hub's pull limit, in front of a real registry.

It demands an anonymous token, logs each download of a manifest as a pull, and responds with 429 to
every request for a manifest once refuse_requests() has been called.
"""

import contextlib
import http.client
import http.server
import json
import sys
from collections.abc import Iterator
from pathlib import Path

from lab.commands import wait_until
from lab.machine import USER_ADDRESS, Machine, python_module

PORT = 5002
ADDRESS = f"{USER_ADDRESS}:{PORT}"
DAEMON = "limited-registry"
LIMIT_FILE = Path("/run/limit-reached")
TOKEN = "lab-token"


class Handler(http.server.BaseHTTPRequestHandler):
    """The arguments of the process are the real registry's address and its credentials."""

    # An engine falls back to plain HTTP only if its TLS handshake gets a response with a header.
    default_request_version = "HTTP/1.0"

    def do_GET(self) -> None:
        if self.path.startswith("/token"):
            self.respond(200, {}, json.dumps({"token": TOKEN}).encode())
        elif self.headers.get("Authorization") != f"Bearer {TOKEN}":
            challenge = f'Bearer realm="http://{ADDRESS}/token",service="lab"'
            self.respond(401, {"WWW-Authenticate": challenge}, b"{}")
        elif "/manifests/" in self.path and LIMIT_FILE.exists():
            error = {"code": "TOOMANYREQUESTS", "message": "No pulls are left; authenticate for more."}
            self.respond(429, {"Content-Type": "application/json"},
                         json.dumps({"errors": [error]}).encode())
        else:
            self.forward()

    do_HEAD = do_GET

    def forward(self) -> None:
        if self.command == "GET" and "/manifests/" in self.path:
            print("pull", flush=True)
        with contextlib.closing(http.client.HTTPConnection(sys.argv[1])) as upstream:
            upstream.request("GET", self.path, headers={
                "Authorization": f"Basic {sys.argv[2]}",
                "Accept": ", ".join(self.headers.get_all("Accept", []))})
            response = upstream.getresponse()
            kept = {name: value for name, value in response.getheaders()
                    if name in ("Content-Type", "Docker-Content-Digest")}
            self.respond(response.status, kept, response.read())

    def respond(self, status: int, headers: dict[str, str], body: bytes) -> None:
        self.send_response(status)
        for name, value in (headers | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """The log has only the pulls."""


@contextlib.contextmanager
def running(user: Machine, registry: str, credentials: str) -> Iterator[None]:
    user.start(DAEMON, *python_module("limited_registry"), registry, credentials)
    try:
        wait_until("the limited registry responds", lambda: user.run(
            "curl", "--silent", f"http://{ADDRESS}/v2/", check=False).returncode == 0, 20)
        yield
    finally:
        user.kill(DAEMON)
        user.path(LIMIT_FILE).unlink(missing_ok=True)


def pulls(user: Machine) -> int:
    return user.news(DAEMON).splitlines().count("pull")


def refuse_requests(user: Machine) -> None:
    user.write(LIMIT_FILE, "")


if __name__ == "__main__":
    http.server.ThreadingHTTPServer((USER_ADDRESS, PORT), Handler).serve_forever()
