"""Clusters of Keelson and etcd on loopback, and the commands of `kvctl follow` between them."""

import base64
import contextlib
import http.client
import json
import os
import random
import shutil
import subprocess
import sys
import uuid
from collections.abc import Callable
from typing import Any, Self

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../protocols"))
from servers import add_protocols, deploy, until  # noqa: E402: the path comes first

ETCD_LIMITS = ["--max-txn-ops=1000000", "--max-request-bytes=10485760"]
# A directory with another version of etcd, and its etcdutl.
ETCD = os.path.join(os.environ.get("KEELSON_ETCD_DIRECTORY", ""), "etcd")


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Refused(Exception):
    """A member has answered with an error."""


class Side(deploy.Cluster):
    """A cluster that has not been started yet."""

    def __init__(self, binaries: str, size: int = 1, *flags: str, is_etcd: bool = False) -> None:
        super().__init__(binaries, ETCD if is_etcd else None, random.sample(range(14000, 20000), 6))
        self.is_etcd = is_etcd
        self.token = uuid.uuid4().hex
        self.login: tuple[str, str] | None = None  # (user, password)
        del self.members[size:]
        if not is_etcd:
            add_protocols(self)
        for member in self.members:
            member.flags += flags

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self.stop()

    def up(self) -> Self:
        self.start()
        self.wait_healthy(seconds=60)
        return self

    def kill(self) -> None:
        for member in self.members:
            member.kill()

    def restore_etcd(self, snapshot: str) -> None:
        """Starts this etcd from a snapshot, as the manual says."""
        tool = shutil.which(ETCD + "utl") or "etcdctl"
        for member in self.members:
            member.flags += ETCD_LIMITS
            self.run([tool, "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.data_dir,
                      "--initial-cluster", self.initial_cluster(), "--initial-cluster-token", self.token,
                      "--initial-advertise-peer-urls", f"http://127.0.0.1:{member.peer_port}"], None, 600)
        self.up()

    def post(self, path: str, body: object, token: str | None = None) -> Any:
        with contextlib.closing(http.client.HTTPConnection(self.members[0].endpoint, timeout=30)) as link:
            link.request("POST", f"/v3/{path}", json.dumps(body), {"Authorization": token} if token else {})
            response = link.getresponse()
            text = response.read().decode()
        if response.status != 200:
            raise Refused(text)
        return json.loads(text)

    def call(self, path: str, **body: object) -> Any:
        """A request to the JSON gateway of the first member."""
        token = None
        if self.login:
            token = self.post("auth/authenticate", {"name": self.login[0], "password": self.login[1]})["token"]
        return self.post(path, body, token)

    def enable_users(self) -> None:
        for words in (("user", "add", "root:secret"), ("role", "add", "root"), ("user", "grant-role", "root", "root"), ("auth", "enable")):
            self.kvctl(*words)
        self.login = ("root", "secret")

    def put(self, key: str, value: str = "v", lease: int = 0) -> int:
        """Returns the revision."""
        return int(self.call("kv/put", key=encoded(key), value=encoded(value), lease=lease)["header"]["revision"])

    def delete(self, prefix: str) -> int:
        return int(self.call("kv/deleterange", key=encoded(prefix), range_end=encoded(prefix + "~"))["header"]["revision"])

    def grant(self, ttl: int) -> int:
        return int(self.call("lease/grant", TTL=ttl)["ID"])

    def read_all(self, revision: int = 0) -> Any:
        return self.call("kv/range", key="AA==", range_end="AA==", serializable=True, revision=revision)

    def pairs(self, revision: int = 0) -> Any:
        return self.read_all(revision).get("kvs", [])

    def revision(self) -> int:
        return int(self.call("kv/range", key="AA==", serializable=True)["header"]["revision"])

    def leases(self) -> set[int]:
        return {int(one["ID"]) for one in self.call("lease/leases").get("leases", [])}


class Pair:
    """`flags` are those of every command, such as --from-user."""

    def __init__(self, source: Side, target: Side, *flags: str) -> None:
        self.source, self.target, self.flags = source, target, list(flags)
        self.source_endpoints, self.target_endpoints = source.endpoints(), target.endpoints()
        self.log_path = os.path.join(target.directory, "follow.log")
        self.process: Any = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        self.kill()
        if failure and os.path.exists(self.log_path):
            print(f"kvctl follow has printed:\n{self.log()}", file=sys.stderr)

    def command(self, *words: str) -> list[str]:
        if words[:1] == ("switch",) and self.target.is_etcd and "--abort" not in words:
            words += ("--v3-only",)  # Each Keelson cluster of these tests serves all protocols.
        return [os.path.join(self.target.bin, "kvctl"), "--endpoints", self.target_endpoints, "follow", *words,
                "--from", self.source_endpoints, *self.flags]

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.command(*words), capture_output=True, text=True, check=False, timeout=200)

    def succeed(self, *words: str) -> Any:
        """Returns the command's JSON."""
        done = self.run(*words, "-o", "json")
        assert done.returncode == 0, f"follow {' '.join(words)} ended with {done.returncode}: {done.stderr}"
        return json.loads(done.stdout)

    def follow(self, *words: str) -> Self:
        """Starts `kvctl follow` in the background."""
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(self.command(*words), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        return self

    def follow_into_etcd(self) -> Self:
        snapshot = os.path.join(self.target.directory, "back.db")
        self.follow("--save-snapshot", snapshot)
        self.await_log("The snapshot is in")
        self.target.restore_etcd(snapshot)
        return self

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def log(self) -> str:
        with open(self.log_path, errors="replace") as log:
            return log.read()

    def until(self, what: str, condition: Callable[[], Any], seconds: float = 60) -> Any:
        """Fails at once if `kvctl follow` ends before the condition holds."""
        def holds() -> Any:
            has_ended = self.process.poll() is not None
            with contextlib.suppress(Refused):
                if found := condition():
                    return found
            assert not has_ended, f"kvctl follow has ended with {self.process.returncode} before: {what}"
            return False
        return until(what, holds, seconds)

    def await_log(self, text: str, seconds: float = 60) -> None:
        self.until(f"it prints {text!r}", lambda: text in self.log(), seconds)

    def await_equal(self) -> None:
        self.await_log("has caught up")
        revision = self.source.revision()
        self.until(f"the target has revision {revision}", lambda: self.target.revision() >= revision)

    def stop_source_command(self) -> str:
        """A command for --move-clients."""
        return "kill -KILL " + " ".join(str(member.process.pid) for member in self.source.members) + " || true"
