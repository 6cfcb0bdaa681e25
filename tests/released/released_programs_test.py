"""Programs of released versions keep working: released_programs_test.py BUILD, from the repository's root.

Compiles the examples of each release against today's installed library, and compares their output with their page.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path


def run(*command: object) -> None:
    subprocess.run([str(word) for word in command], check=True)


def check(archive: Path, build: Path, work: Path) -> None:
    run("tar", "--zstd", "-xf", archive, "-C", work)
    run("cmake", "--install", build, "--component", "client", "--prefix", work / "prefix")
    found = {**os.environ, "PKG_CONFIG_PATH": str(next(work.rglob("keelson.pc")).parent)}
    flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "keelson"], env=found, text=True).split()
    examples = work / "client/examples"
    for source in examples.glob("*.cc"):
        run("c++", "-std=c++20", f"-I{work}", source, "-o", work / f"example_{source.stem}", *flags)
    for program in ("kvd", "kvctl"):
        (work / program).symlink_to(build / "bin" / program)
    run(sys.executable, "tests/process/readme_session_test.py", work, examples / "README.md", "Run them")


def main() -> None:
    archives = sorted(Path("tests/released").glob("*/programs.tar.zst"))
    assert archives, "tests/released has programs"
    for archive in archives:
        with tempfile.TemporaryDirectory(prefix="keelson-released-") as work:
            check(archive, Path(sys.argv[1]).resolve(), Path(work))


if __name__ == "__main__":
    main()
