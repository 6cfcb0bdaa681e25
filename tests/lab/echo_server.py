"""A web server for containers. It responds with the request as JSON, and echoes after an upgrade."""

import base64
import hashlib
import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455, 1.3


class Echo(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        if key := self.headers["Sec-WebSocket-Key"]:
            self.echo_frames(key)
            return
        threading.Event().wait(float(self.headers["X-Busy-Seconds"] or 0))
        received = self.rfile.read(int(self.headers["Content-Length"] or 0))
        if self.path == "/record":
            print(received.decode(), flush=True)
        if self.path == "/beat":
            print("heartbeat", flush=True)
        if self.path == "/drop":
            print("dropped a request", flush=True)
            self.close_connection = True
            return
        if os.environ.get("STATUS") == "hang":
            threading.Event().wait()
        body = json.dumps({"name": os.environ.get("NAME"), "path": self.path, "bytes": len(received),
                           "has_usual_names": "User-Agent" in list(self.headers),
                           **{name.lower(): ",".join(self.headers.get_all(name, [])) for name in self.headers}})
        status, _, grpc_status = os.environ.get("STATUS", "200").partition("/")
        self.send_response(int(status))
        if grpc_status:
            self.send_header("grpc-status", grpc_status)
        self.send_header("Content-Length", str(len(body)))
        for number in range(int(self.headers["X-Cookies"] or 0)):
            self.send_header("Set-Cookie", f"c{number}={'x' * 100}")
        self.end_headers()
        self.wfile.write(body.encode())

    do_POST = do_GET

    def echo_frames(self, key: str) -> None:
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "websocket")
        self.send_header("Sec-WebSocket-Accept",
                         base64.b64encode(hashlib.sha1((key + WEBSOCKET_GUID).encode()).digest()).decode())
        self.end_headers()
        while data := self.connection.recv(4096):
            self.wfile.write(data)

    def log_message(self, *_: object) -> None:
        pass


if __name__ == "__main__":
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer(("", int(os.environ.get("PORT", "8000"))), Echo).serve_forever()
