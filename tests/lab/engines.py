"""The kinds of Docker engine that a machine of the lab can have."""

import tempfile
from dataclasses import dataclass
from pathlib import Path

from lab.commands import REPOSITORY, run, say

UNSTABLE_SOURCE = ("deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] "
                   "http://deb.debian.org/debian unstable main\n")
# runc is not among them, because that of Debian unstable needs a newer C library.
UNSTABLE_PROGRAMS = ("sbin/dockerd", "sbin/docker-proxy", "bin/containerd",
                     "bin/containerd-shim-runc-v2")


@dataclass(frozen=True)
class Engine:
    name: str
    from_unstable: bool = False
    containerd_store: bool = False

    def programs(self) -> list[Path]:
        """Returns the programs that replace those of the real machine."""
        if not self.from_unstable:
            return []
        unpacked = REPOSITORY / "build" / "lab" / "docker-unstable"
        if not unpacked.exists():
            download_unstable(unpacked)
        return [unpacked / "usr" / program for program in UNSTABLE_PROGRAMS]

    def settings(self) -> dict[str, object]:
        """Returns the entries of daemon.json that select this kind."""
        if not self.from_unstable:
            return {}
        return {"features": {"containerd-snapshotter": self.containerd_store}}


DEBIAN_12 = Engine("debian-12")  # Docker 20.10
UNSTABLE = Engine("unstable", from_unstable=True)
CONTAINERD_STORE = Engine("containerd-store", from_unstable=True, containerd_store=True)
ENGINES = {engine.name: engine for engine in (DEBIAN_12, UNSTABLE, CONTAINERD_STORE)}


def download_unstable(target: Path) -> None:
    """Unpacks Debian unstable's packages. The real machine's sources and packages do not change."""
    say(f"downloading the Docker engine of Debian unstable to {target}")
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as name:
        scratch = Path(name)
        (scratch / "lists" / "partial").mkdir(parents=True)
        (scratch / "sources.list").write_text(UNSTABLE_SOURCE)
        options = {"Dir::Etc::SourceList": scratch / "sources.list", "Dir::Etc::SourceParts": "-",
                   "Dir::State::Lists": scratch / "lists", "Dir::State::status": "/dev/null",
                   "Dir::Cache": scratch, "APT::Sandbox::User": "root"}
        # Without this file apt would run the real machine's hooks, which clean its own cache.
        (scratch / "apt.conf").write_text("#clear APT::Update::Post-Invoke;\n"
                                          "#clear APT::Update::Post-Invoke-Success;\n")
        apt = ["env", f"--chdir={scratch}", "apt-get", "--config-file=apt.conf",
               *(f"--option={key}={value}" for key, value in options.items())]
        run(*apt, "update", "--error-on=any", timeout=600)
        run(*apt, "download", "docker.io", "containerd", timeout=600)
        for package in scratch.glob("*.deb"):
            run("dpkg", "--extract", package, scratch / "root", timeout=300)
        (scratch / "root").rename(target)
