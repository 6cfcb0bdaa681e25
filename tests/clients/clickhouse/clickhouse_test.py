"""Two ClickHouse servers replicate a table, while members and a replica are killed."""

import contextlib
import os
import subprocess
import sys
import tempfile
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "../../protocols")]
from harness import ask, run_scenarios  # noqa: E402: the path comes first
from servers import free_ports, until  # noqa: E402

MEMBERS = sys.argv[2].split(",")
NODES = "".join(f"<node><host>127.0.0.1</host><port>{one.split(':')[1]}</port></node>"
                for one in os.environ["ZOOKEEPER"].split(","))
CONFIG = """<yandex><logger><level>warning</level><console>1</console></logger>
<listen_host>127.0.0.1</listen_host><http_port>{0}</http_port><interserver_http_port>{1}</interserver_http_port>
<tcp_port>{4}</tcp_port><interserver_http_host>127.0.0.1</interserver_http_host><path>{2}/</path><mark_cache_size>5368709120</mark_cache_size>
<zookeeper>{3}</zookeeper><profiles><default/></profiles><quotas><default/></quotas>
<users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
</default></users></yandex>"""


class Replica:
    def __init__(self, stack):
        self.directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.port, other, native = free_ports(3)
        with open(f"{self.directory}/config.xml", "w") as file:
            file.write(CONFIG.format(self.port, other, self.directory, NODES, native))
        self.start()
        stack.callback(self.kill)

    def start(self):
        self.process = subprocess.Popen([sys.argv[1], f"--config-file={self.directory}/config.xml"], stdout=sys.stderr)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def sql(self, statement):
        """Repeats the statement until it succeeds. ClickHouse drops a block that it already has."""
        def send():
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/", statement.encode(), timeout=60) as response:
                return [response.read().decode().strip()]
        return until(statement, send, 120)[0]


class Table:
    def __init__(self, stack):
        self.replicas, self.rows = [Replica(stack), Replica(stack)], 0

    def insert(self, replicas):
        for replica in replicas * 5:
            self.rows += 1
            replica.sql(f"INSERT INTO t VALUES ({self.rows}, 0)")

    def require(self, expression, expected):
        until(f"{expression} is {expected}", lambda: all(
            one.sql(f"SELECT {expression} FROM t") == str(expected) for one in self.replicas), 120)
        return f"{self.rows} rows"

    def replicate(self):
        for replica in self.replicas:
            replica.sql(f"CREATE TABLE t (n UInt32, v UInt32) ENGINE = ReplicatedMergeTree('/tables/t', 'r{replica.port}') ORDER BY n")
        self.insert(self.replicas)
        self.require("count()", self.rows)
        self.replicas[0].sql("ALTER TABLE t UPDATE v = 1 WHERE n > 0")
        return self.require("sum(v)", self.rows)

    def lose_member(self):
        for member in MEMBERS:
            ask("kill", member)
            self.insert(self.replicas)
            ask("start", member)
        return self.require("count()", self.rows)

    def lose_replica(self):
        self.replicas[0].kill()
        self.insert(self.replicas[1:])
        self.replicas[0].start()
        return self.require("count()", self.rows)


def main():
    with contextlib.ExitStack() as stack:
        table = Table(stack)
        run_scenarios([("replicate", table.replicate), ("lost-member", table.lose_member),
                       ("lost-replica", table.lose_replica)], chained=True)


if __name__ == "__main__":
    main()
