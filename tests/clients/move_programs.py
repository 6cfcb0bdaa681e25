"""The programs whose store moves from etcd to Keelson and back by `kvctl follow`. They start their own clusters."""

import os
import shutil
import sys

from programs import ROOT, Patroni, Program, Skip, tool


class Moving(Program):
    servers = ("kvd",)
    with_credentials = False
    limit = 900

    def find_tools(self) -> None:
        tool("etcd", "etcd-server")
        tool("etcdctl", "etcd-client")
        self.haproxy = shutil.which("haproxy", path="/usr/sbin") or tool("haproxy", "haproxy")

    def environment(self) -> dict[str, str]:
        return {**os.environ, "HAPROXY": self.haproxy}


class ApiServer(Moving):
    name = "apiserver"
    scenarios = ("on-etcd", "to-keelson", "back-to-etcd", "ledger")

    def title(self) -> str:
        return "kube-apiserver 1.34"

    def prepare(self) -> list[str]:
        self.find_tools()
        tool("openssl", "openssl")
        sys.path.append(os.path.join(ROOT, "tests"))
        from lab.cache import cached
        from lab.commands import Failure
        from lab.kubernetes import download_programs
        try:
            programs = cached("kubernetes-1.34", "downloading Kubernetes", download_programs)
        except Failure as failure:
            raise Skip(" ".join(str(failure).split())) from None
        return [sys.executable, os.path.join(self.source, "apiserver_test.py"), str(programs / "kube-apiserver")]


class PatroniMoves(Moving, Patroni):
    name = "patroni-moves"
    folder = "patroni"
    scenarios = ("on-etcd", "to-keelson", "back-to-etcd")

    def prepare(self) -> list[str]:
        self.find_tools()
        return [super().prepare()[0], os.path.join(self.source, "moves_test.py")]


PROGRAMS = (ApiServer, PatroniMoves)
