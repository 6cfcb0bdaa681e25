"""The programs of the released version, for scenarios that upgrade from it."""

import os
from pathlib import Path

from lab.cache import cached
from lab.commands import REPOSITORY, require, run

RELEASED = "8a4b631"
PROGRAMS = ("kvd", "kvagent", "kvctl")
PREBUILT = "KEELSON_RELEASED_BIN"


def released_programs() -> Path:
    """Returns the directory that $KEELSON_RELEASED_BIN names, or one that is built once from git."""
    if named := os.environ.get(PREBUILT):
        missing = [name for name in PROGRAMS if not (Path(named) / name).is_file()]
        require(not missing, f"{PREBUILT} names {named}, which lacks {', '.join(missing)}")
        return Path(named).resolve()
    return cached(f"released-{RELEASED}", f"building the programs of {RELEASED}", build)


def build(scratch: Path, target: Path) -> None:
    require(run("git", "-C", REPOSITORY, "cat-file", "-e", RELEASED, check=False).returncode == 0,
            f"this clone lacks commit {RELEASED}: run `git fetch --unshallow`, or set {PREBUILT}")
    source = scratch / "source"
    # The build needs a clone, because it derives the version number from the history.
    run("git", "clone", "--shared", "--no-checkout", REPOSITORY, source)
    run("git", "-C", source, "checkout", "--detach", RELEASED)
    run(source / "dev", "build", "release", "--target", *PROGRAMS, timeout=3600)
    run("cp", *(source / "build" / "release" / "bin" / program for program in PROGRAMS), target)
