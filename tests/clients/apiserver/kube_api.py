"""A kube-apiserver on loopback, and requests to it."""

import contextlib
import http.client
import json
import os
import re
import ssl
import subprocess
from typing import Any

TOKEN = "test"
# The server signs its own certificate.
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


class Link:
    """One connection. It belongs to one thread."""

    def __init__(self, port: int, timeout: float | None = 60) -> None:
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=timeout, context=TLS)

    def begin(self, method: str, path: str, body: Any = None) -> http.client.HTTPResponse:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        self.connection.request(method, path, body and json.dumps(body).encode(),
                                {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind})
        return self.connection.getresponse()

    def call(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        response = self.begin(method, path, body)
        return response.status, json.load(response)


class ApiServer:
    def __init__(self, program: str, directory: str, port: int, store: str, *flags: str) -> None:
        self.port = port
        key, tokens = os.path.join(directory, "key"), os.path.join(directory, "tokens")
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        with open(tokens, "w") as file:
            file.write(f"{TOKEN},admin,1,system:masters\n")
        with open(os.path.join(os.environ["LOGS"], "kube-apiserver.log"), "wb") as log:
            self.process = subprocess.Popen(
                [program, f"--etcd-servers=http://{store}", "--bind-address=127.0.0.1", f"--secure-port={port}",
                 "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--cert-dir={directory}",
                 f"--token-auth-file={tokens}", f"--service-account-key-file={key}", "--service-account-issuer=test",
                 f"--service-account-signing-key-file={key}", "--service-cluster-ip-range=10.97.0.0/24", *flags],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()

    def read(self, path: str) -> str:
        link = Link(self.port)
        with contextlib.closing(link.connection):
            return link.begin("GET", path).read().decode()

    def is_ready(self) -> bool:
        assert self.process.poll() is None, f"kube-apiserver has ended with {self.process.returncode}"
        return self.read("/readyz") == "ok"

    def cache_lists(self) -> dict[str, int]:
        """Returns for each resource in the watch cache how often the cache has listed it."""
        found = re.findall(r'^apiserver_watch_cache_initializations_total\{group="(.*)",resource="(.*)"\} (\d+)$',
                           self.read("/metrics"), re.MULTILINE)
        return {f"{resource}.{group}".rstrip("."): int(count) for group, resource, count in found}
