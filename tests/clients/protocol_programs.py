"""The programs that use ZooKeeper's protocol or etcd's v2 API. programs.py has their base classes."""

import os
import shutil
import sys
from collections.abc import Callable

from programs import HERE, Patroni, Program, Python, Skip, compile_, fetch, run, tool


class OfProtocols(Program):
    """Its members serve all three protocols. ZOOKEEPER in the environment has their addresses."""
    servers = ("kvd",)
    with_credentials = False
    member_flags = ("--zookeeper-reap-interval=1s",)
    limit = 900

    def script(self) -> str:
        return os.path.join(self.source, self.name.replace("-", "_") + "_test.py")

    def classpath(self, folder: str) -> str:
        """Fetches the dependencies of a folder's pom.xml, and compiles its sources."""
        source, build = os.path.join(HERE, folder), os.path.join(os.path.dirname(self.build), folder)
        manifest, path_file = os.path.join(source, "pom.xml"), os.path.join(build, "classpath")
        os.makedirs(build, exist_ok=True)
        if not os.path.exists(path_file) or os.path.getmtime(path_file) < os.path.getmtime(manifest):
            fetch([tool("mvn", "maven"), "--quiet", "--batch-mode", "-f", manifest, "dependency:build-classpath",
                   f"-Dmdep.outputFile={path_file}"])
        with open(path_file) as file:
            path = file.read().strip()
        sources = [os.path.join(source, name) for name in os.listdir(source) if name.endswith(".java")]
        if sources:
            compile_([tool("javac", "openjdk-17-jdk-headless"), "-proc:none", "-d", build, "-cp", path, *sources])
        return f"{build}:{path}"


class Differential(OfProtocols):
    name = "differential"
    folder = "curator"
    manifest = "pom.xml"
    client = r"<artifactId>(zookeeper)</artifactId>\s*<version>([^<]+)<"
    scenarios = ("zookeeper", "v2")

    def prepare(self) -> list[str]:
        tool("etcd", "etcd-server")
        return [sys.executable, os.path.join(HERE, "differential_test.py"), self.classpath("curator")]


class Kazoo(OfProtocols, Python):
    name = "kazoo"
    client = r"(kazoo)==(\S+)"
    scenarios = ("suite",)
    limit = 1500

    def prepare(self) -> list[str]:
        return [super().prepare()[0], self.script()]


class Curator(OfProtocols):
    name = "curator"
    manifest = "pom.xml"
    client = r"<artifactId>(curator-recipes)</artifactId>\s*<version>([^<]+)<"
    scenarios = ("mutex", "leader", "counter", "cache", "containers", "zkcli")

    def prepare(self) -> list[str]:
        return ["java", "-cp", self.classpath("curator"), "Recipes"]


class Kafka(OfProtocols):
    name = "kafka"
    manifest = "pom.xml"
    client = r"<artifactId>(kafka)_2.13</artifactId>\s*<version>([^<]+)<"
    scenarios = ("on-zookeeper", "move", "lost-member", "lost-broker", "way-back")

    def prepare(self) -> list[str]:
        tool("etcdctl", "etcd-client")
        return [sys.executable, self.script(), self.classpath("kafka"), self.classpath("curator")]


class WayBack(OfProtocols):
    """Its own pom.xml names ZooKeeper 3.8, and Curator's names 3.9."""
    name = "way-back"
    scenarios = ("3.8-standalone", "3.8-ensemble", "3.9-standalone", "3.9-ensemble")

    def title(self) -> str:
        return "ZooKeeper 3.8 and 3.9"

    def prepare(self) -> list[str]:
        tool("etcdctl", "etcd-client")
        return [sys.executable, self.script(), self.classpath("way-back"), self.classpath("curator")]


class Solr(OfProtocols):
    name = "solr"
    manifest = "pom.xml"
    client = r"<artifactId>(solr)-test-framework</artifactId>\s*<version>([^<]+)<"
    scenarios = ("collection", "lost-member", "status")

    def prepare(self) -> list[str]:
        return ["java", "-cp", self.classpath("solr"), "Cloud"]


class ClickHouse(OfProtocols):
    name = "clickhouse"
    scenarios = ("replicate", "lost-member", "lost-replica")

    def title(self) -> str:
        return "Debian's ClickHouse"

    def prepare(self) -> list[str]:
        return [sys.executable, self.script(), tool("clickhouse-server", "clickhouse-server")]


class PatroniOnZooKeeper(OfProtocols, Patroni):
    name = "patroni-zk"
    folder = "patroni"
    store = "zookeeper"

    def environment(self) -> dict[str, str]:
        return {**os.environ, "PATRONI_TEST_STORE": self.store}


class PatroniOnV2(PatroniOnZooKeeper):
    name = "patroni-v2"
    store = "etcd"


class V2Tools(OfProtocols):
    """Go programs of 2015 to 2022. Each folder below its own is a module that only names versions."""
    name = "v2-tools"
    scenarios: tuple[str, ...] = ("etcdctl", "confd", "fleetctl", "go-etcd", "libkv", "python-etcd")
    modules: tuple[tuple[str, str, str], ...] = (
               ("confd", "build", "github.com/kelseyhightower/confd"),
               ("fleetctl", "build", "github.com/coreos/fleet/fleetctl"),
               ("go-etcd", "test", "github.com/coreos/go-etcd/etcd"))

    def title(self) -> str:
        return "v2 clients"

    def go(self, how: Callable[..., None], *words: str, folder: str = ".", **variables: str) -> None:
        environment = {**os.environ, "GOMAXPROCS": "2", "GOFLAGS": "-p=2 -gcflags=all=-l",
                       **variables}
        how([tool("go", "golang-go", (1, 19), "version"), *words], cwd=os.path.join(self.build, folder), env=environment)

    def build_modules(self) -> None:
        if run(["unshare", "--net", "true"]).returncode != 0:
            raise Skip("it needs network namespaces, and so root")
        for name, verb, package in self.modules:
            shutil.copytree(os.path.join(self.source, name), os.path.join(self.build, name), dirs_exist_ok=True)
            self.go(fetch, "list", "-mod=mod", "-deps", package, folder=name)
            self.go(compile_, verb, *(("-c", "-vet=off") if verb == "test" else ()), "-mod=mod", "-o", "program",
                    package, folder=name)

    def prepare(self) -> list[str]:
        self.build_modules()
        if not os.path.exists("/usr/share/gocode/src/github.com/docker/libkv"):
            raise Skip("no libkv (Debian packages golang-github-docker-libkv-dev and golang-etcd-server-dev)")
        for store in ("etcd", "zookeeper"):
            self.go(compile_, "test", "-c", "-vet=off", "-o", f"libkv-{store}", f"github.com/docker/libkv/store/{store}",
                    GO111MODULE="off", GOPATH="/usr/share/gocode")
        return [sys.executable, self.script(), self.build]


class V2Networks(V2Tools):
    name = "v2-networks"
    scenarios = ("flannel", "dockerd")
    modules = (("flannel", "build", "github.com/flannel-io/flannel"),)

    def prepare(self) -> list[str]:
        if " 20.10." not in run([tool("dockerd", "docker.io"), "--version"]).stdout:
            raise Skip("only Docker 20.10 has --cluster-store (Debian 12's package docker.io)")
        self.build_modules()
        return ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
                sys.executable, self.script(), self.build]


PROGRAMS = (Differential, Kazoo, Curator, Kafka, WayBack, Solr, ClickHouse, PatroniOnZooKeeper, PatroniOnV2, V2Tools, V2Networks)
