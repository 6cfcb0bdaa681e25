"""A built image reaches all hosts, and only its new layers cross the network."""

import contextlib
import hashlib
import json
import os
import signal
import time
from collections.abc import Iterator
from pathlib import Path

from lab.builder import own_engine, write_context
from lab.check import check
from lab.cluster import Lab
from lab.commands import require
from lab.engines import CONTAINERD_STORE, DEBIAN_12, UNSTABLE, Engine
from lab.project import Project, ids
from lab.released import released_programs

MAX_BYTES = 2_000_000

# Images travel only through the agents' port. The store's traffic depends on time, and is left out.
COUNTERS = """
table ip lab_bytes {
  counter agent {}
  chain in { type filter hook input priority 0; tcp dport 7600 counter name agent; }
  chain out { type filter hook output priority 0; tcp sport 7600 counter name agent; }
}
"""

# The two equal COPY lines make one layer that occurs twice.
DOCKERFILE = """\
FROM scratch
COPY root /
COPY large /large
COPY root/etc /etc
COPY root/etc /etc
COPY program /program
ENV PATH=/bin
"""


class LargeImage:
    """A service on every host. Its image has a layer that cannot be compressed."""

    def __init__(self, lab: Lab, name: str, megabytes: int) -> None:
        self.lab = lab
        self.project = Project(lab, name, """
  web: {build: ./source, init: true, command: sleep 100000, deploy: {mode: global}}
""")
        self._context = write_context(self.project, DOCKERFILE)
        (self._context / "large").write_bytes(os.urandom(megabytes * 1_000_000))
        self.edit("first")

    def edit(self, line: str) -> None:
        """Changes one line of a file that fits into MAX_BYTES only if it is compressed."""
        (self._context / "program").write_text(f"{line}\n" + "an unchanged line\n" * 200_000)

    def verify(self) -> None:
        names = ("large", "program")
        expected = [hashlib.md5((self._context / name).read_bytes()).hexdigest() for name in names]
        containers = self.project.containers()
        require(len(containers) == len(self.lab.hosts), f"the service runs as {containers}")
        for one in containers:
            sums = self.lab[one["host"]].docker("exec", one["state"]["container"], "md5sum", *names)
            require(sums.split()[::2] == expected, f"{one['host']} runs another image")


@contextlib.contextmanager
def counting(lab: Lab) -> Iterator[None]:
    lab.on_all_hosts(lambda host: host.run("nft", "--file", "-", stdin=COUNTERS))
    try:
        yield
    finally:
        lab.on_all_hosts(lambda host: host.run("nft", "delete", "table", "ip", "lab_bytes"))


def bytes_sent(lab: Lab) -> int:
    """Returns the bytes to and from the agents of all hosts, with the headers of their packets."""
    listings = [json.loads(host.run("nft", "--json", "list", "counter", "ip", "lab_bytes",
                                    "agent").stdout)["nftables"] for host in lab.hosts]
    return sum(listing[-1]["counter"]["bytes"] for listing in listings)


def change_one_line(lab: Lab, megabytes: int, engine: Engine) -> str:
    image = LargeImage(lab, "large", megabytes)
    shop = image.project
    with own_engine(lab, engine), counting(lab):
        shop.up()
        whole = bytes_sent(lab)
        require(whole > megabytes * 1_000_000 * len(lab.hosts), f"only {whole} bytes were counted")
        first = ids(shop.containers())
        shop.up("--build")
        require(ids(shop.containers()) == first, "an unchanged `up --build` replaces containers")
        shop.kvctl("build")
        shop.up()
        require(ids(shop.containers()) == first, "an unchanged `build` and `up` replace containers")
        image.edit("second")
        start, began = bytes_sent(lab), time.monotonic()
        shop.up("--build")
        sent, seconds = bytes_sent(lab) - start, time.monotonic() - began
    image.verify()
    require(sent < MAX_BYTES, f"a change of one line has sent {sent} bytes")
    return f"first {whole / 1e6:.0f} MB, then {sent / 1e6:.2f} MB in {seconds:.0f} s"


@check("layers-containerd", "the same as layers, from a classic store to containerd stores",
       full=320, brief=8, unit="MB", engines=(CONTAINERD_STORE,) * 3)
@check("layers", "a one-line change of a large image sends less than 2 MB, to all hosts together",
       full=320, brief=8, unit="MB")
def from_classic_store(lab: Lab, megabytes: int) -> str:
    return change_one_line(lab, megabytes, DEBIAN_12)


@check("layers-mixed", "the same as layers, from a containerd store to three different engines",
       full=320, brief=8, unit="MB", engines=(DEBIAN_12, UNSTABLE, CONTAINERD_STORE))
@check("layers-mixed-reversed", "the same, with the containerd store on the host that passes it on",
       full=320, brief=8, unit="MB", engines=(CONTAINERD_STORE, UNSTABLE, DEBIAN_12))
def from_containerd_store(lab: Lab, megabytes: int) -> str:
    return change_one_line(lab, megabytes, CONTAINERD_STORE)


@check("layers-spare", "two hosts have the built image of a single replica when `up` returns")
def a_spare_copy_exists(lab: Lab, _: int) -> str:
    shop = Project(lab, "single", "  web: {build: ./source, init: true, command: sleep 100000}\n")
    context = write_context(shop, "FROM scratch\nCOPY root /\nCOPY large /large\nENV PATH=/bin\n")
    (context / "large").write_bytes(os.urandom(8_000_000))
    with own_engine(lab):
        shop.kvctl("build")
        image = lab.user.docker("inspect", "--format", "{{.Id}}", "single-web").strip()
        shop.up("--detach")
        holders = [host.name for host in lab.hosts
                   if image in host.docker("images", "--all", "--quiet", "--no-trunc")]
    require(len(holders) >= 2, f"only {holders} have the image")
    return ""


def run_agent(lab: Lab, host: str, programs: Path) -> None:
    lab[host].programs = programs
    lab[host].restart_agent(signal.SIGTERM)
    lab.wait_until_ready()


@check("layers-released", "built images travel between released and current programs", spoils=True)
def versions_mix(lab: Lab, _: int) -> str:
    released = released_programs()
    image = LargeImage(lab, "versions", 1)
    shop = image.project
    with own_engine(lab):
        lab.kvctl("up", "--file", shop.directory / "compose.yaml", programs=released)
        image.verify()
        first = ids(shop.containers())
        shop.up("--build")
        require(ids(shop.containers()) == first, "an unchanged `up --build` replaces containers")
        # The upload goes to h1. So first a released agent fetches, and then one receives and sends.
        for host in ("h2", "h1"):
            run_agent(lab, host, released)
            image.edit(f"with a released agent on {host}")
            shop.up("--build")
            image.verify()
    return ""
