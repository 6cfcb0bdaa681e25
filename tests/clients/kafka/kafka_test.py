"""Two Kafka brokers start on ZooKeeper, and keep running while its data moves to three members."""

import contextlib
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "../../protocols")]
import servers  # noqa: E402: the path comes first
from harness import expect, run_scenarios  # noqa: E402

JAVA = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", sys.argv[1]]


class Brokers:
    def __init__(self, stack):
        self.stack, self.topics = stack, 0
        self.directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.cluster = stack.enter_context(servers.keelson(os.path.dirname(os.environ["SERVER"]), 3))
        self.ports, self.processes = servers.free_ports(2), []

    def start(self, number, addresses):
        path = os.path.join(self.directory, f"{number}.properties")
        with open(path, "w") as file:
            file.write(f"broker.id={number}\nlisteners=PLAINTEXT://127.0.0.1:{self.ports[number]}\n"
                       f"log.dirs={self.directory}/{number}\nzookeeper.connect={addresses}\n"
                       "zookeeper.session.timeout.ms=30000\nlog.cleaner.enable=false\n")
        self.processes.append(subprocess.Popen([*JAVA, "kafka.Kafka", path], stdout=sys.stderr))
        self.stack.callback(self.processes[-1].kill)

    def use(self, replicas=2):
        """Creates one more topic, and reads every message of all topics."""
        self.topics += 1
        done = subprocess.run([*JAVA, "Topics", ",".join(f"127.0.0.1:{port}" for port in self.ports),
                               f"topic{self.topics}", str(replicas)], stdout=subprocess.PIPE, text=True, timeout=200, check=True)
        expect("all topics are whole", int(done.stdout) == 200 * self.topics, done.stdout)
        return f"{self.topics} topics, {done.stdout.strip()} messages"

    def on_zookeeper(self):
        for member in self.cluster.members:
            member.kill()
        members = self.cluster.members
        with servers.zookeeper(sys.argv[2], self.directory, port=members[0].zookeeper_port):
            for number in range(2):
                self.start(number, ",".join(f"127.0.0.1:{member.zookeeper_port}" for member in members))
            return self.use()

    def move(self):
        servers.restore(self.cluster, self.directory)
        return self.use()

    def lose_member(self):
        self.cluster.leader().kill()
        return self.use()

    def lose_broker(self):
        self.processes[0].kill()
        return self.use(1)


def main():
    with contextlib.ExitStack() as stack:
        brokers = Brokers(stack)
        run_scenarios([("on-zookeeper", brokers.on_zookeeper), ("move", brokers.move),
                       ("lost-member", brokers.lose_member), ("lost-broker", brokers.lose_broker)], chained=True)


if __name__ == "__main__":
    main()
