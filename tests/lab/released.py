"""The programs of the released version, for scenarios that upgrade from it."""

import os
import tempfile
from pathlib import Path

from lab.commands import REPOSITORY, require, run, say

RELEASED = "8a4b631"
PROGRAMS = ("kvd", "kvagent", "kvctl")
PREBUILT = "KEELSON_RELEASED_BIN"


def released_programs() -> Path:
    """Returns the directory that $KEELSON_RELEASED_BIN names, or one that is built once from git."""
    if named := os.environ.get(PREBUILT):
        missing = [name for name in PROGRAMS if not (Path(named) / name).is_file()]
        require(not missing, f"{PREBUILT} names {named}, which lacks {', '.join(missing)}")
        return Path(named).resolve()
    target = REPOSITORY / "build" / "lab" / f"released-{RELEASED}"
    if not target.exists():
        build(target)
    return target


def build(target: Path) -> None:
    require(run("git", "-C", REPOSITORY, "cat-file", "-e", RELEASED, check=False).returncode == 0,
            f"this clone lacks commit {RELEASED}: run `git fetch --unshallow`, or set {PREBUILT}")
    say(f"building the programs of {RELEASED} in {target}; this takes some minutes")
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as name:
        source = Path(name) / "source"
        # The build needs a clone, because it derives the version number from the history.
        run("git", "clone", "--shared", "--no-checkout", REPOSITORY, source)
        run("git", "-C", source, "checkout", "--detach", RELEASED)
        run(source / "dev", "build", "release", "--target", *PROGRAMS, timeout=3600)
        (Path(name) / "bin").mkdir()
        run("cp", *(source / "build" / "release" / "bin" / program for program in PROGRAMS),
            Path(name) / "bin")
        (Path(name) / "bin").rename(target)
