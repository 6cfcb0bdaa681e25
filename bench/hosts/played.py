"""The processes of a measurement: the store's members, and those that play hosts."""

import json
import subprocess
import time
import urllib.request
from collections.abc import Callable

import procstat
import servers

COMMITTED = "etcd_server_proposals_committed_total"


class Store:
    """What three members cost, seen from outside."""

    def __init__(self, cluster: servers.Cluster) -> None:
        self.cluster = cluster
        self.endpoints: str = cluster.endpoints

    def cpu_seconds(self) -> float:
        self.cluster.check_alive()
        return procstat.total_cpu_seconds(self.cluster.pids)

    def largest_mb(self) -> float:
        return procstat.largest_memory(self.cluster.pids)["rss"] / 2**20

    def committed(self) -> float:
        """How many entries the log has."""
        url = self.cluster.members[0].client_url + "/metrics"
        with urllib.request.urlopen(url, timeout=30) as page:
            for line in page.read().decode().splitlines():
                if line.startswith(COMMITTED + " "):
                    return float(line.split()[1])
        raise SystemExit(f"{url} has no {COMMITTED}")


class Played:
    """One process of hosts_bench: it answers each line with its figures and ends with its input."""

    def __init__(self, tool: str, *words: object) -> None:
        self.words = " ".join(map(str, words))
        self.process = subprocess.Popen(  # pylint: disable=consider-using-with
            [tool, *map(str, words)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.pid = self.process.pid

    def __enter__(self) -> "Played":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def figures(self, command: str = "") -> dict[str, float]:
        assert self.process.stdin is not None and self.process.stdout is not None
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        if not line:
            raise SystemExit(f"hosts_bench {self.words} ended: {self.process.wait()}")
        answer: dict[str, float] = json.loads(line)
        return answer

    def wait(self, enough: Callable[[dict[str, float]], bool], seconds: float) -> dict[str, float]:
        end = time.monotonic() + seconds
        while not enough(now := self.figures()):
            if time.monotonic() > end:
                raise SystemExit(f"after {seconds:.0f} s: {now}")
            time.sleep(0.05)
        return now

    def cpu_seconds(self) -> float:
        return procstat.cpu_seconds(self.pid)
