"""Looks for crashes, and for figures that grow with the length of the run."""

import json
import re
import statistics
import time
from collections import defaultdict

from lab.commands import require, say
from lab.operator.clients import CLIENTS
from lab.operator.ledgers import SECOND, Span
from lab.operator.machines import MachineWithDisk
from lab.operator.world import World

CRASH = r"check failed|terminate called|code=dumped|code=killed, status=\d+/(ABRT|SEGV|BUS|ILL|FPE)"
PROCESSES = {"kvd": "^/usr/bin/kvd ", "kvagent": "^/usr/bin/kvagent --", "kvagent net": "^kvagent net ",
             "haproxy": "^haproxy -D "}
TRASH_SECONDS = 240
TRASH = "/var/lib/docker/keelson-trash"
# By unit: how much a figure may grow besides a third of itself.
SLACK = {"MiB of memory": 30, "descriptors": 20, "MiB on disk": 150, "containers": 3, "volumes": 2, "keys": 100,
         "rules": 30, "ms": 20}
SHORTEST_JUDGED_RUN = 1500 * SECOND


class Wear:
    def __init__(self, world: World) -> None:
        self._world = world
        self._begin = self._next_sample = time.time_ns()
        self._samples: dict[tuple[str, str], list[tuple[int, float]]] = defaultdict(list)
        self._crashes: set[str] = set()

    def require_no_crash(self) -> None:
        found = {f"{host.name}: {line}" for host in self._world.machines_that_are_on() for line in host.run(
            "journalctl", "--quiet", "--unit=kvd", "--unit=kvagent", f"--grep={CRASH}", check=False).stdout.splitlines()}
        new, self._crashes = found - self._crashes, found | self._crashes
        require(not new, "CRASH on " + "\n".join(sorted(new)))

    def sample(self) -> None:
        """REQUIRES: the cluster is healthy."""
        if time.time_ns() < self._next_sample:
            return
        self._next_sample = time.time_ns() + 60 * SECOND
        figures: dict[tuple[str, str], float] = defaultdict(float)
        for host in self._world.hosts:
            age_the_trash(host)
            for key, value in figures_of(host).items():
                figures[key] += value / len(self._world.hosts)
        # The events stay for a week, which no setting shortens. Their keys can have spaces.
        keys = self._world.ask("get", "/keelson/", "--prefix", "--keys-only").stdout.splitlines()
        figures["the cluster's records", "keys"] = sum("/events/" not in key for key in keys if key)
        for key, value in figures.items():
            self._samples[key].append((time.time_ns(), value))

    def require_flat(self) -> None:
        """Compares the medians of the last third of the run with those of the second. The first one fills caches."""
        length = time.time_ns() - self._begin
        if length < SHORTEST_JUDGED_RUN:
            return
        thirds = [Span(self._begin + length * n // 3, self._begin + length * (n + 1) // 3) for n in range(3)]
        medians = {key: [statistics.median([value for moment, value in samples if third.begin <= moment <= third.end] or [0])
                         for third in thirds] for key, samples in self._samples.items()}
        medians |= {(f"a write of {name}", "ms"): [1000 * self._world.ledgers.median_latency(name, third) for third in thirds]
                    for name in CLIENTS}
        growing = []
        for (name, unit), (first, second, last) in medians.items():
            say(line := f"{name}: {first:.0f}, {second:.0f} and {last:.0f} {unit}")
            if last > second > first and last > first * 4 / 3 + SLACK[unit]:
                growing.append(line)
        require(not growing, "these figures grow:\n" + "\n".join(growing))


def figures_of(host: MachineWithDisk) -> dict[tuple[str, str], float]:
    figures: dict[tuple[str, str], float] = defaultdict(float)
    for name, pattern in PROCESSES.items():
        for pid in host.run("pgrep", "--full", pattern, check=False).stdout.split():
            status = host.sh(f"cat /proc/{pid}/status; ls /proc/{pid}/fd | wc -l", check=False).stdout
            if memory := re.search(r"RssAnon:\s+(\d+)", status):
                figures[name, "MiB of memory"] += int(memory[1]) / 1024
                figures[name, "descriptors"] += int(status.split()[-1])
    directories = ("/var/lib/keelson", "/var/lib/kvagent", "/var/lib/keelson-rollback", "/run/kvagent", TRASH,
                   "/var/lib/docker/containers", "/var/lib/docker/volumes")
    for line in host.run("du", "--summarize", "--block-size=1M", *directories, check=False).stdout.splitlines():
        figures[line.split()[1], "MiB on disk"] = int(line.split()[0])
    figures["a host", "containers"] = len(host.docker("ps", "--all", "--quiet").split())
    figures["a host", "volumes"] = len(host.docker("volume", "ls", "--quiet").split())
    figures["a host", "rules"] = len(host.run("nft", "list", "ruleset").stdout.splitlines())
    return figures


def age_the_trash(host: MachineWithDisk) -> None:
    """No setting shortens the three days of the trash, so its entries are edited."""
    for file in host.path(TRASH).glob("*/entry.json"):
        entry = json.loads(file.read_text())
        if entry["expires"] != (expires := entry["deleted"] + TRASH_SECONDS * 1000):
            edited = file.with_name("edited")
            edited.write_text(json.dumps(entry | {"expires": expires}))
            edited.replace(file)
