"""Checks the syntax of the release build's sources in ways that the build itself does not.

  trixie, unstable   with the compiler and the libraries of that Debian suite
  newest             with conda-forge's gRPC, protobuf, Abseil and RocksDB; needs micromamba
  alone              each source without its batch, so it must include all that it uses

The systems are unpacked into build/lab once. Delete them there to get newer ones.
"""

import argparse
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lab.cache import cached
from lab.commands import REPOSITORY, Failure, require, run
from lab.debian import SOURCE

BUILD = REPOSITORY / "build/release"
SYSTEMS = ("trixie", "unstable", "newest", "alone")
# Runs a command in the system $0, where the repository has its usual path.
ENTER = 'mkdir -p "$0$PWD"; mount --bind -o ro . "$0$PWD"; exec chroot "$0" "$@"'


@dataclass(frozen=True)
class Unit:
    flags: list[str]
    sources: list[str]


def units_of_build(only: str) -> list[Unit]:
    """Returns the batches and the single sources, without generated code."""
    units = []
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        file = Path(entry["file"])
        if not file.is_relative_to(BUILD):
            names = [str(file.relative_to(REPOSITORY))]
        else:
            names = re.findall(r'^#include "(.+\.cc)"', file.read_text() if file.exists() else "", re.MULTILINE)
        if sources := [name for name in names if Path(name).exists() and re.search(only, name)]:
            words = shlex.split(entry["command"])
            units.append(Unit(words[1:words.index("-o")], sources))
    return units


def debian_compiler(suite: str, packages: list[str]) -> list[str]:
    def make(_: Path, result: Path) -> None:
        # mmdebstrap ignores this machine's settings, which may accept the older index of a mirror.
        settings = run("apt-config", "dump", "Acquire::Check-Valid-Until").stdout.splitlines()
        run("mmdebstrap", "--variant=extract", f"--include=base-files,{','.join(packages)}",
            *(f"--aptopt={setting}" for setting in settings),
            suite, result, SOURCE.format(suite=suite), timeout=1800)

    digest = hashlib.sha256(" ".join(packages).encode()).hexdigest()[:12]
    root = cached(f"compiler-{suite}-{digest}", f"downloading the compiler of Debian {suite}", make)
    return ["unshare", "--mount", "sh", "-ec", ENTER, str(root), "/usr/bin/g++"]


def newest_library_flags() -> list[str]:
    """Also generates the messages again, because they fit only their own version of protobuf."""
    def make(_: Path, result: Path) -> None:
        require(shutil.which("micromamba"), "install micromamba, which downloads the libraries from conda-forge")
        run("micromamba", "create", "--yes", "--prefix", result / "env", "--override-channels",
            "--channel", "conda-forge", "libgrpc", "rocksdb", timeout=1800)

    prefix = cached("newest-libraries", "downloading gRPC and RocksDB from conda-forge", make) / "env"
    generated = prefix / "gen"
    generated.mkdir(exist_ok=True)
    run(prefix / "bin/protoc", "-I.", f"--cpp_out={generated}", f"--grpc_out={generated}",
        f"--plugin=protoc-gen-grpc={prefix}/bin/grpc_cpp_plugin",
        *run("git", "ls-files", "proto/*.proto", "cluster/*.proto").stdout.split())
    return [f"-isystem{generated}", f"-isystem{prefix}/include"]


def compiler_of(system: str, packages: list[str]) -> list[str]:
    if system == "alone":
        return ["ccache", "g++", "-c"]  # A second run checks only what has changed.
    if system == "newest":
        return debian_compiler("trixie", packages) + newest_library_flags()
    return debian_compiler(system, packages)


def compiles(compiler: list[str], unit: Unit) -> bool:
    # Newer libraries deprecate names whose replacements Debian 12 lacks. Only the supported systems
    # must be free of warnings, so the caller adds -Werror.
    # CMake also leaves exceptions on beside a newer RocksDB.
    flags = [flag for flag in unit.flags if flag not in ("-Werror", "-fno-exceptions")]
    source = [str(REPOSITORY / unit.sources[0])] if len(unit.sources) == 1 else ["-xc++", "-"]
    done = subprocess.run([*compiler, *flags, f"-I{REPOSITORY}", "-fsyntax-only", *source],
                          input="".join(f'#include "{name}"\n' for name in unit.sources),
                          capture_output=True, text=True, check=False)
    print(done.stderr, end="")
    return done.returncode == 0


def passes(system: str, units: list[Unit], packages: list[str], jobs: int) -> bool:
    try:
        compiler = compiler_of(system, packages)
    except Failure as failure:
        print(f"{system}: no source was checked, because the system could not be set up: {failure}")
        return False
    if system in ("trixie", "alone"):
        compiler.append("-Werror")
    if system == "alone":
        units = [Unit(unit.flags, [name]) for unit in units for name in unit.sources]
    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(lambda unit: compiles(compiler, unit), units))
    print(f"{system}: {len(results)} units, of which {results.count(False)} failed")
    return all(results)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev test --sources", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("systems", nargs="*", default=SYSTEMS, metavar="SYSTEM")
    parser.add_argument("--only", default="", metavar="REGEX", help="check only the sources whose paths match")
    parser.add_argument("--packages", type=str.split, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--jobs", type=int, required=True, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not set(options.systems) <= set(SYSTEMS):
        parser.error(f"the systems are {', '.join(SYSTEMS)}")
    if os.geteuid() != 0 and options.systems != ["alone"]:
        parser.error("other systems need root, for chroot")
    units = units_of_build(options.only)
    if not units:
        parser.error(f"no source matches {options.only}")
    failed = [system for system in options.systems if not passes(system, units, options.packages, options.jobs)]
    sys.exit(f"failed: {', '.join(failed)}" if failed else 0)


if __name__ == "__main__":
    main()
