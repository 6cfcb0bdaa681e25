"""Runs the tests that kazoo ships. They stop and start members themselves, so they get a cluster of their own."""

import collections
import contextlib
import os
import sys
import tempfile
import types

import pytest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, folder) for folder in ("../../protocols", "../../../bench/compare")]
import servers  # noqa: E402: the path comes first
from tls import Certificates  # noqa: E402

# The first two dial other addresses. Keelson has neither reconfig nor Kerberos.
LEFT_OUT = ("test_invalid_hostname", "test_connection_timeout", "TestReconfig", "GSSAPI")
JAAS = 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_jaasuser="jaas_password"; };'


class Server:
    """A member, as kazoo's tests see a ZooKeeper server."""

    def __init__(self, member, secure_port):
        self.member, self.client_port = member, member.zookeeper_port
        self.address, self.secure_address = f"127.0.0.1:{self.client_port}", f"127.0.0.1:{secure_port}"
        member.flags.append(f"--listen-zookeeper-urls=tcp://{self.address},tls://{self.secure_address}")
        self.stop = member.kill

    @property
    def running(self):
        return self.member.process is not None and self.member.process.poll() is None

    def run(self):
        if not self.running:
            self.member.start()


class Ensemble(list):
    def __init__(self, directory):
        self.files = Certificates(directory)
        with open(self.files.path("jaas.conf"), "w") as file:
            file.write(JAAS)
        self.cluster = servers.deploy.Cluster(os.path.dirname(os.environ["SERVER"]), None, servers.free_ports(6))
        servers.add_protocols(self.cluster, *(f"--{flag}={self.files.path(name)}" for flag, name in (
            ("zookeeper-jaas-file", "jaas.conf"), ("cert-file", "cert.pem"), ("key-file", "key.pem"))))
        for member in self.cluster.members:
            del member.flags[1]
        super().__init__(map(Server, self.cluster.members, servers.free_ports(3)))

    def start(self):
        for server in self:
            server.run()
        self.cluster.wait_healthy()

    def terminate(self):
        for server in self:
            server.stop()

    def get_logs(self):
        return [server.member.log_tail() for server in self]

    def get_ssl_client_configuration(self):
        names = {"client_key": "key.pem", "client_cert": "cert.pem", "ca_cert": "ca.pem"}
        with contextlib.ExitStack() as files:
            return {key: files.enter_context(open(self.files.path(name), "rb")).read() for key, name in names.items()}


class Plugin:
    def __init__(self, ensemble):
        self.ensemble, self.outcomes = ensemble, collections.defaultdict(list)

    def pytest_sessionstart(self):
        import kazoo.testing.harness
        kazoo.testing.harness.get_global_cluster = lambda: self.ensemble

    def pytest_runtest_logreport(self, report):
        if report.when == "call" or not report.passed:
            self.outcomes[report.outcome].append(report.nodeid.split("::", 1)[-1])


def main():
    with tempfile.TemporaryDirectory() as directory:
        plugin = Plugin(Ensemble(directory))
        sys.modules.update({name: types.ModuleType(name) for name in ("jks", "OpenSSL")})  # Only a Java server needs them.
        try:
            with contextlib.redirect_stdout(sys.stderr):
                code = pytest.main(["--pyargs", "kazoo.tests", "--timeout=120", "-q", "--capture=sys", "-p", "no:cacheprovider",
                                    "-k", " and ".join(f"not {name}" for name in LEFT_OUT)], [plugin])
        finally:
            plugin.ensemble.cluster.stop()
    counts = ", ".join(f"{len(names)} {outcome}" for outcome, names in plugin.outcomes.items())
    print("pass" if code == 0 else "fail", "suite", counts, *plugin.outcomes["failed"], flush=True)


if __name__ == "__main__":
    main()
