"""Stand-ins on the user's machine: Cloudflare's API before knot, and renewal information before pebble."""

import json
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit
from urllib.request import urlopen

from lab.machine import USER_ADDRESS
from lab.zones import KEY_FILE

TOKEN = "cloudflare-token-of-the-lab"
CLOUDFLARE_PORT = 8787
CLOUDFLARE_ZONE = "example.net"
DIRECTORY = f"https://{USER_ADDRESS}:14002/dir"
REVOKED = "/root/revoked"  # the ids of the certificates that are to be renewed at once


class JsonHandler(BaseHTTPRequestHandler):
    def respond(self, status: int, body: dict[str, Any]) -> None:
        self.send_response(status)
        self.send_header("Retry-After", "60")
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


class Cloudflare(JsonHandler):
    def do_GET(self) -> None:
        url = urlsplit(self.path)
        query = {name: values[0] for name, values in parse_qs(url.query).items()}
        if self.headers["Authorization"] != f"Bearer {TOKEN}":
            self.respond(403, {"success": False, "errors": [{"code": 9109, "message": "Invalid access token"}]})
            return
        result: Any = {}
        if url.path == "/v4/zones":
            result = [{"id": "z1"}] if query["name"] == CLOUDFLARE_ZONE else []
        elif self.command == "GET":
            values = subprocess.check_output(["kdig", f"@{USER_ADDRESS}", "+short", query["name"], query["type"]], text=True)
            result = [{"id": f"{query['name']}. {query['type']} {value}".encode().hex(), "content": value}
                      for value in values.split()]
        elif self.command == "POST":
            record = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.update(f"add {record['name']}. {record['ttl']} {record['type']} {record['content']}")
        else:
            self.update("delete " + bytes.fromhex(url.path.removeprefix("/v4/zones/z1/dns_records/")).decode())
        self.respond(200, {"success": True, "errors": [], "result": result})

    do_POST = do_DELETE = do_GET

    @staticmethod
    def update(change: str) -> None:
        subprocess.run(["knsupdate", "-k", KEY_FILE], check=True, text=True,
                       input=f"server {USER_ADDRESS}\nzone {CLOUDFLARE_ZONE}.\nupdate {change}\nsend\n")


class RenewalInformation(JsonHandler):
    def do_GET(self) -> None:
        if self.path == "/dir":
            trust = ssl.create_default_context(cafile="/root/pebble.crt")
            with urlopen(f"https://{USER_ADDRESS}:14000/dir", context=trust) as pebble:
                self.respond(200, json.load(pebble) | {"renewalInfo": DIRECTORY.replace("/dir", "/renewal")})
            return
        year = 2020 if self.path.removeprefix("/renewal/") in Path(REVOKED).read_text().split() else 2200
        self.respond(200, {"suggestedWindow": {"start": f"{year}-01-01T00:00:00Z", "end": f"{year}-01-02T00:00:00Z"}})


def main() -> None:
    Path(REVOKED).touch()
    directory = ThreadingHTTPServer((USER_ADDRESS, 14002), RenewalInformation)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("/root/pebble.crt", "/root/pebble.key")
    directory.socket = tls.wrap_socket(directory.socket, server_side=True)
    api = ThreadingHTTPServer((USER_ADDRESS, CLOUDFLARE_PORT), Cloudflare)
    threading.Thread(target=api.serve_forever, daemon=True).start()
    print("ready", flush=True)
    directory.serve_forever()


if __name__ == "__main__":
    main()
