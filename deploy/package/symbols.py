"""Fails if a program needs a library other than glibc, or too new a glibc: symbols.py BUILD."""

import re
import sys
from pathlib import Path

from commands import run
from release import COMPONENTS, Release, needed_libraries

PART_OF_GLIBC = re.compile(r"ld-linux|lib(c|m|resolv)\.so")


def numbers(version: str) -> list[int]:
    # GLIBC_PRIVATE and its kin have no number. They count as newer than every release.
    return [int(part) if part.isdigit() else sys.maxsize for part in version.split(".")]


def obstacles(program: Path, glibc: str) -> list[str]:
    """Returns the libraries and symbols that a system with only that glibc lacks."""
    found = [name for name in needed_libraries(program) if not PART_OF_GLIBC.match(name)]
    listing = run("readelf", "--wide", "--dyn-syms", "--version-info", program)
    for version in sorted(set(re.findall(r"Name: GLIBC_(\S+)", listing))):
        if numbers(version) > numbers(glibc):
            found += re.findall(rf"\w+@GLIBC_{version}\b", listing) or [f"GLIBC_{version}"]
    return found


def main() -> None:
    release = Release(Path(sys.argv[1]))
    lines = [f"{program} would not run with glibc {release.glibc} alone. It needs {', '.join(found)}.\n"
             for program in COMPONENTS if (found := obstacles(release.build / "bin" / program, release.glibc))]
    if lines:
        sys.exit("".join(lines) + "Avoid these, or see link.py and glibc_compat.c in deploy/package.")


if __name__ == "__main__":
    main()
