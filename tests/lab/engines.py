"""The kinds of Docker engine that a machine of the lab can have."""

from dataclasses import dataclass
from pathlib import Path

from lab.debian import unpacked

# runc is not among them, because that of Debian unstable needs a newer C library.
UNSTABLE_PROGRAMS = ("sbin/dockerd", "sbin/docker-proxy", "bin/containerd",
                     "bin/containerd-shim-runc-v2")


@dataclass(frozen=True)
class Engine:
    name: str
    from_unstable: bool = False
    containerd_store: bool = False
    plays_29: bool = False  # The agent reaches the engine through engine_proxy.py.

    def programs(self) -> list[Path]:
        """Returns the programs that replace those of the real machine."""
        if not self.from_unstable:
            return []
        root = unpacked("docker", "unstable", ("docker.io", "containerd"))
        return [root / "usr" / program for program in UNSTABLE_PROGRAMS]

    def settings(self) -> dict[str, object]:
        """Returns the entries of daemon.json that select this kind."""
        if not self.from_unstable:
            return {}
        return {"features": {"containerd-snapshotter": self.containerd_store}}


DEBIAN_12 = Engine("debian-12")  # Docker 20.10
UNSTABLE = Engine("unstable", from_unstable=True)
CONTAINERD_STORE = Engine("containerd-store", from_unstable=True, containerd_store=True)
DOCKER_29 = Engine("docker-29", from_unstable=True, plays_29=True)
ENGINES = {engine.name: engine for engine in (DEBIAN_12, UNSTABLE, CONTAINERD_STORE, DOCKER_29)}
