"""Describes a build directory to the packaging scripts, without running its programs."""

import json
import re
from pathlib import Path

from commands import run

COMPONENTS = {"kvd": "server", "kvagent": "agent", "kvctl": "kvctl"}


class Release:
    def __init__(self, build: Path) -> None:
        facts = json.loads((build / "release.json").read_text())
        self.build = build.resolve()
        self.version: str = facts["version"]
        self.machine: str = facts["machine"]  # x86_64 or aarch64
        self.architecture: str = facts["architecture"]  # amd64 or arm64
        self.glibc: str = facts["glibc"]  # The oldest one on which the programs must run.
        self.sysroot = Path(facts["sysroot"])
        self.packages = self.build / "packages"

    def install(self, program: str, prefix: Path) -> None:
        run("cmake", "--install", self.build, "--component", COMPONENTS[program], "--prefix", prefix, "--strip")


def needed_libraries(file: Path) -> list[str]:
    return re.findall(r"\(NEEDED\).*\[(.+)\]", run("readelf", "--dynamic", file))
