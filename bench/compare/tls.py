"""Certificates for a comparison over TLS, and what connections cost there."""

import os
import re
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator
from typing import Any

import procstat

IDLE = 1000
SECONDS = 5


class Certificates:
    """One authority, one certificate for members and clients alike, and one for root."""

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self._openssl("-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=comparison")
        for prefix, name in (("", "member"), ("root-", "root")):
            self._openssl("-keyout", f"{prefix}key.pem", "-out", f"{prefix}cert.pem", "-subj", f"/CN={name}",
                          "-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "basicConstraints=CA:FALSE",
                          "-addext", "subjectAltName=IP:127.0.0.1")

    def _openssl(self, *arguments: str) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "30", *arguments],
                       cwd=self.directory, check=True, capture_output=True)

    def path(self, name: str) -> str:
        return os.path.join(self.directory, name)

    def server_flags(self) -> list[str]:
        """For clients and for members: each shows a certificate to the other side."""
        flags = []
        for prefix in ("", "peer-"):
            flags += [f"--{prefix}cert-file", self.path("cert.pem"),
                      f"--{prefix}key-file", self.path("key.pem"),
                      f"--{prefix}trusted-ca-file", self.path("ca.pem"),
                      f"--{prefix}client-cert-auth"]
        return flags

    def client_flags(self, prefix: str = "") -> dict[str, str]:
        return {"cacert": self.path("ca.pem"), "cert": self.path(f"{prefix}cert.pem"),
                "key": self.path(f"{prefix}key.pem")}

    def enable_users(self, endpoint: str) -> None:
        """The clients' certificate then names a user who may use only the keys of the load."""
        flags = [f"--{name}={path}" for name, path in self.client_flags("root-").items()]
        for command in ("user add root --no-password", "user add member --no-password", "role add load",
                        "role grant-permission load readwrite bench/ --prefix", "user grant-role member load",
                        "auth enable"):
            done = subprocess.run(["etcdctl", "--endpoints", endpoint, *flags, *command.split()],
                                  capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise ChildProcessError(f"etcdctl {command}: {done.stderr.strip()}")


def handshakes(certificates: Certificates, port: int) -> float:
    """New connections a second, each with a whole handshake, made by two processes."""
    argv = ["openssl", "s_time", "-new", "-time", str(SECONDS), "-connect", f"127.0.0.1:{port}",
            "-CAfile", certificates.path("ca.pem"), "-cert", certificates.path("cert.pem"),
            "-key", certificates.path("key.pem")]
    clients = [subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
               for _ in range(2)]
    made = 0
    for client in clients:
        found = re.search(r"(\d+) connections in \d+ real seconds", client.communicate()[0])
        made += int(found.group(1)) if found else 0
    return made / SECONDS


def idle_connections(certificates: Certificates, port: int) -> list[ssl.SSLSocket]:
    context = ssl.create_default_context(cafile=certificates.path("ca.pem"))
    context.load_cert_chain(certificates.path("cert.pem"), certificates.path("key.pem"))
    context.set_alpn_protocols(["h2"])
    connections = []
    for _ in range(IDLE):
        plain = socket.create_connection(("127.0.0.1", port))
        connection = context.wrap_socket(plain, server_hostname="127.0.0.1")
        # HTTP/2's preface and empty settings: so the server has its whole state for it.
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes(3) + b"\x04" + bytes(5))
        connection.recv(4096)
        connections.append(connection)
    return connections


def connections(env: Any, kind: Any) -> Iterator[tuple[str, dict[str, Any]]]:
    """Handshakes a second, and what an idle connection holds."""
    if env.certificates is None:
        return
    with env.cluster(kind) as cluster:
        leader = cluster.leader()
        before = procstat.largest_memory([leader.pid])["rss"]
        held = idle_connections(env.certificates, leader.client_port)
        time.sleep(1)
        after = procstat.largest_memory([leader.pid])["rss"]
        yield "idle", {"kb_each": (after - before) / 1e3 / len(held)}
        for connection in held:
            connection.close()
        yield "handshakes", {"ops_per_s": handshakes(env.certificates, leader.client_port)}
        cluster.check_alive()
