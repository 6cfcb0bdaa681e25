"""kvd with all three protocols, and the servers that it is compared with. All listen on loopback."""

import contextlib
import http.client
import json
import os
import random
import shutil
import subprocess
import sys
import time
import unittest
import urllib.parse
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import wire

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../deploy"))
import cluster as deploy  # noqa: E402: the path comes first

os.environ["KEELSON_ABORT_ON_FAILED_CHECK"] = "1"


def free_ports(count: int) -> list[int]:
    return deploy.free_ports(random.sample(range(14000, 20000), count))


def until(what: str, condition: Callable[[], Any], seconds: float = 60) -> Any:
    """Returns the first true result. A connection that fails counts as false."""
    deadline = time.monotonic() + seconds
    while True:
        with contextlib.suppress(OSError):
            if found := condition():
                return found
        assert time.monotonic() < deadline, f"timeout: {what}"
        time.sleep(0.05)


def add_protocols(cluster: Any, *flags: str) -> None:
    scheme = "tls" if cluster.tls_flags else "tcp"
    for member, port in zip(cluster.members, free_ports(len(cluster.members)), strict=True):
        member.zookeeper_port = port
        member.flags = ["--enable-v2", f"--listen-zookeeper-urls={scheme}://127.0.0.1:{port}", *flags]


@contextlib.contextmanager
def keelson(binaries: str, size: int, *flags: str, tls_flags: Sequence[str] = ()) -> Iterator[Any]:
    cluster = deploy.Cluster(binaries, None, free_ports(6))
    del cluster.members[size:]
    cluster.tls_flags = list(tls_flags)
    add_protocols(cluster, *flags)
    try:
        cluster.start()
        cluster.wait_healthy()
        yield cluster
    finally:
        cluster.stop()


def restore(cluster: Any, directory: str) -> None:
    """Replaces the data of all members by that of ZooKeeper's data directory."""
    for member in cluster.members:
        member.kill()
        shutil.rmtree(member.data_dir)
        cluster.run([cluster.server, "snapshot", "restore", directory, "--name", member.name,
                     "--data-dir", member.data_dir, "--initial-cluster", cluster.initial_cluster(),
                     "--initial-advertise-peer-urls", f"http://127.0.0.1:{member.peer_port}",
                     "--initial-cluster-token", "dev-cluster"], None, 60)
    cluster.start()
    cluster.wait_healthy()


@contextlib.contextmanager
def etcd(*flags: str) -> Iterator[Any]:
    cluster = deploy.Cluster(".", "etcd", free_ports(6))
    del cluster.members[1:]
    cluster.members[0].flags = ["--enable-v2", *flags]
    try:
        cluster.start()
        cluster.wait_healthy()
        yield cluster
    finally:
        cluster.stop()


@contextlib.contextmanager
def zookeeper_process(classpath: str, directory: str, port: int, settings: str, options: Sequence[str]) -> Iterator[None]:
    """Starts ZooKeeper with further lines of zoo.cfg and options of Java, and ends it with SIGKILL."""
    config = os.path.join(directory, "zoo.cfg")
    with open(config, "w") as file:
        file.write(f"dataDir={directory}\nclientPortAddress=127.0.0.1\nclientPort={port}\ntickTime=2000\n"
                   f"admin.enableServer=false\nextendedTypesEnabled=true\n4lw.commands.whitelist=*\n{settings}")
    with open(os.path.join(directory, "zookeeper.log"), "ab") as log:
        process = subprocess.Popen(["java", "-XX:+UseSerialGC", "-cp", classpath, *options,
                                    "org.apache.zookeeper.server.quorum.QuorumPeerMain", config], stdout=log, stderr=log)
    try:
        yield
    finally:
        process.kill()
        process.wait()


def await_zookeeper(port: int) -> None:
    until("ZooKeeper serves", lambda: wire.four_letters(port, "isro") == "rw", 120)


@contextlib.contextmanager
def zookeeper(classpath: str, directory: str, *properties: str, port: int | None = None) -> Iterator[int]:
    """Yields the port of a standalone ZooKeeper."""
    port = port or free_ports(1)[0]
    with zookeeper_process(classpath, directory, port, "", [f"-D{one}" for one in properties]):
        await_zookeeper(port)
        yield port


@contextlib.contextmanager
def zookeepers_from(classpath: str, template: str, ports: Sequence[int], *properties: str) -> Iterator[None]:
    """Runs a server on each port. Its first start copies the dataDir `template`; it has a dataLogDir."""
    peers = "".join(f"server.{number}=127.0.0.1:{quorum}:{election}\n"
                    for number, (quorum, election) in enumerate((free_ports(2) for _ in ports), 1))
    options = ["-Xmx192m", "-XX:TieredStopAtLevel=1", *(f"-D{one}" for one in properties)]
    with contextlib.ExitStack() as stack:
        for number, port in enumerate(ports, 1):
            directory = f"{template}-{number}"
            if not os.path.exists(directory):
                shutil.copytree(template, directory)
            with open(os.path.join(directory, "myid"), "w") as file:
                file.write(f"{number}\n")
            settings = f"dataLogDir={directory}-log\ninitLimit=30\nsyncLimit=15\n{peers if len(ports) > 1 else ''}"
            stack.enter_context(zookeeper_process(classpath, directory, port, settings, options))
        await_zookeeper(ports[0])
        yield


class V2:
    """One HTTP connection to the v2 API."""

    def __init__(self, member: Any, headers: dict[str, str] | None = None) -> None:
        self.link = http.client.HTTPConnection(member.endpoint, timeout=30)
        self.headers = headers or {}

    def __del__(self) -> None:
        self.link.close()

    def begin(self, method: str, key: str, **parameters: object) -> http.client.HTTPResponse:
        form = urllib.parse.urlencode(parameters)
        in_body = method in ("PUT", "POST")
        self.link.request(method, f"/v2/keys{urllib.parse.quote(key)}" + ("" if in_body else f"?{form}"),
                          form.encode() if in_body else None,
                          {"Content-Type": "application/x-www-form-urlencoded", **self.headers})
        return self.link.getresponse()

    def call(self, method: str, key: str, **parameters: object) -> tuple[int, int, Any]:
        """Returns the status, X-Etcd-Index and the body."""
        response = self.begin(method, key, **parameters)
        return response.status, int(response.headers.get("X-Etcd-Index", 0)), json.load(response)


class ClusterTest(unittest.TestCase):
    """The first argument of a test program is the directory of kvd and kvctl."""

    def start(self, size: int = 1, *flags: str) -> None:
        self.cluster = self.enterContext(keelson(sys.argv[1], size, *flags))
        self.members = self.cluster.members

    def kvctl(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([os.path.join(self.cluster.bin, "kvctl"), "--endpoints", self.cluster.endpoints(), *words],
                              capture_output=True, text=True, check=False)

    def refused(self, *words: str) -> str:
        done = self.kvctl(*words)
        self.assertNotEqual(done.returncode, 0, words)
        return done.stderr


def main() -> None:
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
