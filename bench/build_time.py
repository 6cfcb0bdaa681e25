"""Measures how long a new clone needs for its first key, and how long a build after an edit takes.

The compiler cache is off, and the packages are already installed. Each commit costs a whole build.
"""

import argparse
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from pathlib import Path

EDITED = "server/node/machine.cc"


def read_until(pattern: str, lines: Iterable[str]) -> re.Match[str]:
    seen = []
    for line in lines:
        seen.append(line)
        if found := re.search(pattern, line):
            return found
    sys.exit(f"./dev cluster ended early:\n{''.join(seen[-30:])}")


def build(clone: Path, target: str) -> None:
    done = subprocess.run(["./dev", "build", "release", "--target", target], cwd=clone,
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(done.stdout[-4000:] + done.stderr)


def first_start(clone: Path) -> tuple[float, float]:
    """Returns the seconds until the first key is stored, and until kvctl has read it."""
    began = time.monotonic()
    with subprocess.Popen(["./dev", "cluster"], cwd=clone, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as cluster:
        try:
            endpoints = "--endpoints=" + read_until(r"Three members serve on (\S+)", cluster.stdout or ())[1]
            subprocess.check_output(["etcdctl", endpoints, "put", "greeting", "hello"])
            stored = time.monotonic() - began
            kvctl = clone / "build/release/bin/kvctl"
            if not kvctl.exists():
                read_until(r"^kvctl (is ready|could not be built)", cluster.stdout or ())
            subprocess.check_output([kvctl, endpoints, "get", "greeting"])
            return stored, time.monotonic() - began
        finally:
            cluster.terminate()
            cluster.communicate()


def edit(clone: Path) -> float:
    with (clone / EDITED).open("a") as source:
        source.write("// An edit.\n")
    began = time.monotonic()
    build(clone, "kvd")
    return time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench --build", description=__doc__)
    parser.add_argument("commits", nargs="*", default=["HEAD"], metavar="COMMIT")
    commits = [subprocess.check_output(["git", "rev-parse", "--short", name], text=True).strip()
               for name in parser.parse_args().commits]
    os.environ["CCACHE_DISABLE"] = "1"
    print("| commit | first key | kvctl | first edit of a file | next edit |\n|---|---|---|---|---|")
    for commit in commits:
        with tempfile.TemporaryDirectory(prefix="keelson-build-") as scratch:
            clone = Path(scratch)
            subprocess.check_call(["git", "clone", "--quiet", "--no-checkout", ".", clone])
            subprocess.check_call(["git", "checkout", "--quiet", commit], cwd=clone)
            times = [*first_start(clone), edit(clone), edit(clone)]
        print(f"| {commit} |", *(f"{seconds:.1f} s |" for seconds in times))


if __name__ == "__main__":
    main()
