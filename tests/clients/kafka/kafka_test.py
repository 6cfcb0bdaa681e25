"""Two Kafka brokers start on ZooKeeper, and keep running while its data moves to three members and back."""

import contextlib
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(HERE, ".."), os.path.join(HERE, "../../protocols")]
import conversion  # noqa: E402: the path comes first
import servers  # noqa: E402
import wire  # noqa: E402
from harness import expect, run_scenarios  # noqa: E402

JAVA = ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", sys.argv[1]]


class Brokers:
    def __init__(self, stack):
        self.stack, self.topics = stack, 0
        self.directory = stack.enter_context(tempfile.TemporaryDirectory())
        self.cluster = stack.enter_context(servers.keelson(os.path.dirname(os.environ["SERVER"]), 3))
        self.ports, self.processes = servers.free_ports(2), []

    def start(self, number):
        addresses = ",".join(f"127.0.0.1:{member.zookeeper_port}" for member in self.cluster.members)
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
                self.start(number)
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

    def convert_last_state(self):
        """Follows the manual: closes ZooKeeper's port, saves a backup, and stops the members."""
        for member in self.cluster.members:
            member.kill()
            member.flags = []
        self.cluster.start()
        self.cluster.wait_healthy()
        out = os.path.join(self.directory, "back")
        done = conversion.convert(self.cluster, conversion.save(self.cluster), out, "--keep-sessions")
        expect("the backup is converted", done.returncode == 0, done.stderr)
        for member in self.cluster.members:
            member.kill()
        return out

    def way_back(self):
        """The session of broker 0 begins on Keelson, and that of broker 1 has begun on ZooKeeper."""
        self.start(0)
        self.use()
        before = registrations(next(member for member in self.cluster.members if member.healthy()).zookeeper_port)
        port = self.cluster.members[0].zookeeper_port
        with servers.zookeepers_from(sys.argv[2], self.convert_last_state(), [port]):
            servers.until("broker 0 registers again", lambda: registrations(port)[0] not in (None, before[0]), 120)
            result = self.use()
            expect("broker 1 has kept its session", registrations(port)[1] == before[1])
            return result


def registrations(port):
    """Returns for each broker the session that owns its node, or None."""
    session = wire.Session(port)
    found = [session.call(wire.EXISTS, f"/brokers/ids/{number}", False) for number in range(2)]
    session.must(wire.CLOSE)
    return [None if response.error else response.body[0].owner for response in found]


def main():
    with contextlib.ExitStack() as stack:
        brokers = Brokers(stack)
        run_scenarios([("on-zookeeper", brokers.on_zookeeper), ("move", brokers.move),
                       ("lost-member", brokers.lose_member), ("lost-broker", brokers.lose_broker),
                       ("way-back", brokers.way_back)], chained=True)


if __name__ == "__main__":
    main()
