"""Runs the linters on the code that is newer than the first release. No file is skipped.

clang-tidy checks the C++ that has changed since the commit in tests/tidy/linted.txt. ruff checks all newer Python
files, and mypy checks them too; it requires annotations everywhere except in tests.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lint_units import Unit, plan, reached_from

RELEASED = "8b4a02b"
RECORD = Path("tests/tidy/linted.txt")
# The analyzer follows all paths of a program, which takes minutes for each file.
CHECKS = "-clang-analyzer-*"
# No check reports such a line, and the move of a header changes hundreds of them.
OUR_HEADER = r'^#include ".*\.h"$'
WHOLE_FILE = [[1, 1_000_000]]
Lines = dict[str, list[list[int]]]  # For each file, the first and the last line of each part.


def git(*words: str) -> str:
    done = subprocess.run(["git", *words], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{done.stderr}The linters need the whole history: run `git fetch --unshallow`.")
    return done.stdout


def added_since(commit: str, *patterns: str) -> list[str]:
    return (git("diff", "-M", "-l0", "--diff-filter=A", "--name-only", commit, "--", *patterns)
            + git("ls-files", "--others", "--exclude-standard", "--", *patterns)).splitlines()


def changed_lines(commit: str) -> Lines:
    lines: Lines = defaultdict(list)
    name = ""
    diff = git("diff", "-M", "-l0", "-U0", f"-I{OUR_HEADER}", "--diff-filter=d", commit, "--", "*.cc", "*.h")
    for line in diff.splitlines():
        if line.startswith("+++ b/"):
            name = line.removeprefix("+++ b/")
        elif found := re.match(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@", line):
            first, count = int(found[1]), int(found[2] or 1)
            if count > 0:
                lines[name].append([first, first + count - 1])
    return lines | dict.fromkeys(added_since(commit, "*.cc", "*.h"), WHOLE_FILE)


def check_unit(unit: Unit, lines: Lines) -> bool:
    reached = reached_from(unit.chosen)
    parts = [{"name": "/" + name, "lines": ranges} for name, ranges in lines.items() if name in reached]
    with tempfile.NamedTemporaryFile("w", suffix=".cc") as batch:
        print(*(f'#include "{name}"' for name in unit.chosen), sep="\n", file=batch, flush=True)
        done = subprocess.run(
            ["clang-tidy-22", "--quiet", "--config-file=.clang-tidy", f"--checks={CHECKS}", "--header-filter=.*",
             f"--line-filter={json.dumps(parts)}", batch.name, "--", "-w", f"-I{Path.cwd()}", *unit.flags],
            capture_output=True, text=True, check=False)
    print(f"clang-tidy: {unit.chosen[0]} and {len(unit.chosen) - 1} more", flush=True)
    if done.returncode != 0:
        print(done.stdout or f"clang-tidy ended with {done.returncode}: {done.stderr}", flush=True)
    return done.returncode == 0


def check_cpp(build: Path, lines: Lines, jobs: int) -> bool:
    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(lambda unit: check_unit(unit, lines), plan(build, set(lines))))
    print(f"clang-tidy: {len(lines)} files in {len(results)} units, of which {results.count(False)} failed")
    return all(results)


def check_python(tools: Path, build: Path) -> bool:
    files = added_since(RELEASED, "*.py")
    commands = [[f"{tools}/ruff", "check", "--quiet", "--no-cache", "--isolated", "--select=E7,E9,F", *files]]
    # The files are scripts that find their neighbours by sys.path, so each folder has its own run.
    runs: dict[tuple[Path, bool], list[str]] = defaultdict(list)
    for name in files:
        runs[Path(name).parent, name.endswith("_test.py")].append(name)
    for (_, is_test), names in runs.items():
        commands.append([f"{tools}/mypy", *([] if is_test else ["--disallow-untyped-defs"]),
                         f"--cache-dir={build}/mypy", "--config-file=tests/tidy/mypy.ini", "--no-error-summary", *names])
    codes = [subprocess.run(command, check=False).returncode for command in commands]
    print(f"ruff, mypy: {len(files)} files")
    return not any(codes)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tools", type=Path, required=True, help="the directory of ruff and mypy")
    parser.add_argument("--build", type=Path, required=True)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("paths", nargs="*", help="check only the newer C++ files that begin with these paths, in full")
    options = parser.parse_args()
    if options.paths:
        names = [name for name in added_since(RELEASED, "*.cc", "*.h") if name.startswith(tuple(options.paths))]
        if not names:
            parser.error(f"no C++ file there is newer than {RELEASED}")
        return 0 if check_cpp(options.build, dict.fromkeys(names, WHOLE_FILE), options.jobs) else 1
    (commit,) = re.findall(r"^[0-9a-f]{40}$", RECORD.read_text(), re.MULTILINE)
    results = [check_python(options.tools, options.build),
               check_cpp(options.build, changed_lines(commit), options.jobs)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
