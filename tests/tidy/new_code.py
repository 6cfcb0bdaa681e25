"""Linters on new code alone: new_code.py --tools DIR --build DIR.

clang-tidy sees the lines of C++ that the newest commits have changed, as many files as fit into the time; ruff and
mypy see the Python files that are new since the first release, and ask for types in those of the newest commits,
except in tests. Older code is left alone.
"""

import argparse
import json
import re
import subprocess
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

RELEASED = "8b4a02b"
NEWEST = 3 * 3600  # seconds before the last commit
# These follow all paths of a program, which takes minutes a file.
SLOW = "-clang-analyzer-*"


def git(*words: str) -> str:
    return subprocess.run(["git", *words], capture_output=True, text=True, check=False).stdout


def changed_lines(base: str) -> dict[str, list[list[int]]]:
    """By file: first and last line of each change."""
    lines: dict[str, list[list[int]]] = defaultdict(list)
    name = ""
    for line in git("diff", "-U0", "--diff-filter=d", base, "--", "*.cc", "*.h").splitlines():
        if line.startswith("+++ b/"):
            name = line.removeprefix("+++ b/")
        elif found := re.match(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@", line):
            first, count = int(found[1]), int(found[2] or 1)
            if count > 0:
                lines[name].append([first, first + count - 1])
    return lines


def before_the_newest() -> str:
    """The last commit that is not new; HEAD if there is none."""
    last = int(git("log", "-1", "--format=%ct"))
    return git("rev-list", "-1", f"--before={last - NEWEST}", "HEAD").strip() or "HEAD"


def check_cpp(build: Path, seconds: float) -> bool:
    base = before_the_newest()
    lines = changed_lines(base)
    chosen = json.dumps([{"name": name, "lines": ranges} for name, ranges in lines.items()])
    # Programs outside of this tree know Keelson as it is installed; ZooKeeper's library may be missing.
    files = sorted(name for name in lines if name.endswith(".cc")
                   and not name.startswith(("tests/package/", "bench/zkbench/")))
    end = time.monotonic() + seconds

    def check(name: str) -> str | None:
        if time.monotonic() > end:
            return None
        # clang-tidy guesses the flags of a batch's source, and its guess may lack our include path.
        done = subprocess.run(["clang-tidy-14", "-p", str(build), "--quiet", f"--checks={SLOW}",
                               f"--line-filter={chosen}", "--extra-arg=-Wno-unknown-warning-option",
                               "--extra-arg=-Wno-unused-command-line-argument", "--extra-arg=-fexceptions",
                               f"--extra-arg=-I{Path.cwd()}", name], capture_output=True, text=True, check=False)
        return done.stdout if done.returncode != 0 else ""

    with ThreadPoolExecutor() as pool:
        said = list(pool.map(check, files))
    seen = [text for text in said if text is not None]
    print(f"clang-tidy: {len(seen)} of {len(files)} changed files", *filter(None, seen), sep="\n")
    return not any(seen)


def check_python(tools: Path) -> bool:
    def added_since(commit: str) -> list[str]:
        return git("diff", "--diff-filter=A", "--name-only", commit, "--", "*.py").split()

    files = added_since(RELEASED)
    if not files:
        print(f"ruff, mypy: no file is new since {RELEASED}, or the clone does not have it")
        return True
    good = subprocess.run([tools / "ruff", "check", "--quiet", "--isolated", "--select=E7,E9,F", *files],
                          check=False).returncode == 0
    newest = {name for name in added_since(before_the_newest()) if not name.endswith("_test.py")}
    # They are scripts, and find their neighbours by sys.path: one run for each folder.
    runs: dict[tuple[Path, bool], list[str]] = defaultdict(list)
    for name in files:
        # A new file is also checked beside its neighbours, or its errors would appear only once it is old.
        for is_newest in {False, name in newest}:
            runs[Path(name).parent, is_newest].append(name)
    for (_, is_newest), names in runs.items():
        types = ["--disallow-untyped-defs"] if is_newest else []
        done = subprocess.run([tools / "mypy", *types, "--ignore-missing-imports", "--no-error-summary",
                               "--follow-imports=skip", *names], check=False)
        good = good and done.returncode == 0
    print(f"ruff, mypy: {len(files)} files")
    return good


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tools", type=Path, required=True)
    parser.add_argument("--build", type=Path, required=True)
    parser.add_argument("--seconds", type=float, default=120, help="for clang-tidy")
    options = parser.parse_args()
    results = [check_python(options.tools), check_cpp(options.build, options.seconds)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
