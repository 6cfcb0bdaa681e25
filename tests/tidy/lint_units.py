"""Groups C++ files into translation units for clang-tidy.

Headers cost more time than our own code, so the files of one batch of the build are checked together.
"""

import functools
import json
import re
import shlex
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

INCLUDE = re.compile(r'^#include "(.+)"', re.MULTILINE)


@dataclass
class Unit:
    flags: list[str]
    sources: list[str]  # all that the build compiles with these flags
    chosen: list[str] = field(default_factory=list)


@functools.cache
def includes_of(name: str) -> list[str]:
    return [one for one in INCLUDE.findall(Path(name).read_text()) if Path(one).is_file()]


def reached_from(names: Iterable[str]) -> set[str]:
    reached, waiting = set(), list(names)
    while waiting:
        if (name := waiting.pop()) not in reached:
            reached.add(name)
            waiting += includes_of(name)
    return reached


def flags_of(command: str) -> list[str]:
    """Keeps what decides how the code is parsed. The other flags are GCC's."""
    words = shlex.split(command.replace("-isystem ", "-isystem"))
    return [word for word in words if word.startswith(("-D", "-I", "-isystem", "-std="))]


def units_of(build: Path) -> list[Unit]:
    units = []
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = Path(entry["file"])
        is_batch = file.is_relative_to(build.resolve())
        if file.is_file():
            sources = includes_of(str(file)) if is_batch else [str(file.relative_to(Path.cwd()))]
            units.append(Unit(flags_of(entry["command"]), sources))
    return units


def plan(build: Path, files: set[str]) -> list[Unit]:
    """Returns units that together include every file."""
    units = units_of(build)
    left = set(files)
    for unit in units:
        unit.chosen = [name for name in unit.sources if name in left]
        left -= reached_from(unit.chosen)
    for unit in units:
        for source in unit.sources:
            if left and (headers := left & reached_from([source])):
                unit.chosen.append(source)
                left -= headers
    # Other presets build the rest, such as the fuzz targets. Outside programs use the installed names.
    usual = ["-std=c++20", f"-I{Path.cwd()}", f"-isystem{build.resolve()}/gen", f"-I{build.resolve()}/include"]
    units += [Unit(usual, [name], [name]) for name in sorted(left)]
    return [unit for unit in units if unit.chosen]
