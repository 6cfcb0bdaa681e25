"""Unpacks packages of any Debian suite. The real machine's sources and packages do not change."""

import os
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.cache import cached
from lab.commands import run

SOURCE = ("deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] "
          "http://deb.debian.org/debian {suite} main\n")


class Archive:
    """The constructor downloads the suite's index to `scratch`, which the caller removes."""

    def __init__(self, suite: str, scratch: Path) -> None:
        self._scratch = scratch
        (scratch / "lists" / "partial").mkdir(parents=True)
        (scratch / "sources.list").write_text(SOURCE.format(suite=suite))
        # Without this file apt would run the real machine's hooks, which clean its own cache.
        (scratch / "apt.conf").write_text("#clear APT::Update::Post-Invoke;\n"
                                          "#clear APT::Update::Post-Invoke-Success;\n")
        self._options = {
            "Dir::Etc::SourceList": scratch / "sources.list", "Dir::Etc::SourceParts": "-",
            "Dir::State::Lists": scratch / "lists", "Dir::State::status": "/dev/null",
            "Dir::Cache": scratch, "Dir::Cache::pkgcache": "pkgcache.bin",
            "Acquire::Languages": "none", "APT::Sandbox::User": "root"}
        self._apt("apt-get", "update", "--error-on=any")

    def _apt(self, program: str, *words: str) -> str:
        return run("env", f"--chdir={self._scratch}", "LC_ALL=C", program, "--config-file=apt.conf",
                   *(f"--option={key}={value}" for key, value in self._options.items()), *words,
                   timeout=600).stdout

    def dependencies(self, packages: Iterable[str]) -> set[str]:
        """Returns the direct dependencies of the packages, with the first of any alternatives."""
        listing = self._apt("apt-cache", "depends", "--important", "--no-implicit",
                            "--option=APT::Cache::ShowOnlyFirstOr=true", *packages)
        return {line.split()[-1] for line in listing.splitlines() if "Depends: " in line}

    def unpack(self, packages: Iterable[str], root: Path) -> None:
        """Unpacks the files of the packages below `root`, and runs none of their scripts."""
        names = sorted(packages)
        self._apt("apt-get", "download", *names)
        root.mkdir(parents=True, exist_ok=True)
        files = [next(self._scratch.glob(f"{name}_*.deb")) for name in names]
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            list(pool.map(lambda file: run("dpkg", "--extract", file, root, timeout=300), files))


def unpacked(name: str, suite: str, packages: Iterable[str]) -> Path:
    """Returns a directory with the files of the packages, without their dependencies."""
    return cached(f"{name}-{suite}", f"downloading {name} from Debian {suite}",
                  lambda scratch, root: Archive(suite, scratch).unpack(packages, root))
