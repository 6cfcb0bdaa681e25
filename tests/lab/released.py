"""The programs of released versions, for scenarios that upgrade from them."""

import os
from functools import partial
from pathlib import Path

from lab.cache import cached
from lab.commands import REPOSITORY, require, run

RELEASED = "8a4b631"
PREVIOUS = "d3e5289"  # The newest release. An upgrade from it can be taken back.
PROGRAMS = ("kvd", "kvagent", "kvctl")
PREBUILT = "KEELSON_RELEASED_BIN"


def released_programs(commit: str = RELEASED) -> Path:
    """Returns $KEELSON_RELEASED_BIN/COMMIT, or a directory that is built once from git."""
    if named := os.environ.get(PREBUILT):
        missing = [name for name in PROGRAMS if not Path(named, commit, name).is_file()]
        require(not missing, f"{PREBUILT} names {named}, whose folder {commit} lacks {', '.join(missing)}")
        return Path(named, commit).resolve()
    return cached(f"released-{commit}", f"building the programs of {commit}", partial(build, commit))


def released_packages() -> Path:
    """Returns $KEELSON_RELEASED_BIN/COMMIT/packages of the newest release, or builds them once."""
    if os.environ.get(PREBUILT):
        return released_programs(PREVIOUS) / "packages"
    return cached(f"packages-{PREVIOUS}", f"building the packages of {PREVIOUS}", build_packages)


def build_packages(scratch: Path, target: Path) -> None:
    build(PREVIOUS, scratch, scratch)
    run(scratch / "source/dev", "package", timeout=3600)
    run("cp", *(scratch / "source/build/release/packages").glob("keelson-*.deb"), target)


def build(commit: str, scratch: Path, target: Path) -> None:
    require(run("git", "-C", REPOSITORY, "cat-file", "-e", commit, check=False).returncode == 0,
            f"this clone lacks commit {commit}: run `git fetch --unshallow`, or set {PREBUILT}")
    source = scratch / "source"
    # The build needs a clone, because it derives the version number from the history.
    run("git", "clone", "--shared", "--no-checkout", REPOSITORY, source)
    run("git", "-C", source, "checkout", "--detach", commit)
    run(source / "dev", "build", "release", "--target", *PROGRAMS, timeout=3600)
    run("cp", *(source / "build" / "release" / "bin" / program for program in PROGRAMS), target)
