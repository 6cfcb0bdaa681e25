"""Images of large programs that only a few checks need. Each is made on first use."""

import shutil
from pathlib import Path

from lab.cache import cached
from lab.commands import run
from lab.debian import Archive
from lab.images import SUITE, Recipe, make_root

PROMETHEUS = Recipe("prometheus", "2", ("prometheus",), "prometheus --version")
JAVA = Recipe("java", "17", ("openjdk-17-jre-headless", "kcat"),
              "ln -s /usr/lib/jvm/java-17-openjdk-*/bin/java /usr/bin/java")
ERLANG = ("base", "asn1", "crypto", "eldap", "inets", "mnesia", "os-mon", "parsetools", "public-key",
          "runtime-tools", "ssl", "syntax-tools", "tools", "xmerl")
DATABASES = Recipe("databases", "1",
                   ("mariadb-server", "mariadb-server-core", "mariadb-client-core", "rabbitmq-server",
                    *(f"erlang-{part}" for part in ERLANG), "python3-pika", "python3-psycopg2",
                    "python3-pymysql", "python3-redis", "python3"),
                   "mariadbd --version; python3 -c 'import pika, psycopg2, pymysql, redis, sqlite3, xmlrpc.server'")
KAFKA_VERSION = "3.9.1"

# Debian has no Kafka, so Maven fetches Apache's own build.
KAFKA_POM = f"""<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>lab</groupId><artifactId>kafka</artifactId><version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId>
      <version>{KAFKA_VERSION}</version>
    </dependency>
    <dependency>
      <groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version>
    </dependency>
  </dependencies>
</project>
"""


def prometheus_root() -> Path:
    return cached("prometheus-image", "making an image of Prometheus",
                  lambda scratch, root: make_root(PROMETHEUS, Archive(SUITE, scratch), root))


def databases_root() -> Path:
    """The image has MariaDB, RabbitMQ, and Python with the libraries of database_clients.py."""
    return cached("databases-image", "making an image of MariaDB and RabbitMQ",
                  lambda scratch, root: make_root(DATABASES, Archive(SUITE, scratch), root))


def kafka_root() -> Path:
    """The image has the broker's jars in /kafka, and the client kcat."""
    def make(scratch: Path, root: Path) -> None:
        make_root(JAVA, Archive(SUITE, scratch), root)
        (scratch / "pom.xml").write_text(KAFKA_POM)
        run("mvn", "--quiet", "--batch-mode", "-f", scratch / "pom.xml", "dependency:build-classpath",
            f"-Dmdep.outputFile={scratch / 'classpath'}", timeout=600)
        (root / "kafka").mkdir()
        for jar in (scratch / "classpath").read_text().strip().split(":"):
            shutil.copy(jar, root / "kafka")

    return cached(f"kafka-{KAFKA_VERSION}-image", "making an image of Kafka", make)


def coredns() -> Path:
    """Debian 12 has no CoreDNS, so Go builds it with the one plugin that reads etcd."""
    def make(scratch: Path, target: Path) -> None:
        for source in (Path(__file__).parent / "coredns").iterdir():
            (scratch / source.name).write_bytes(source.read_bytes())
        run("env", "-C", scratch, "CGO_ENABLED=0", "go", "build", "-mod=mod", "-o", target / "coredns", timeout=1800)
    return cached("coredns", "building CoreDNS", make) / "coredns"
