"""The results of checks, kept so that `./dev test --long` resumes after the last one that has ended."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.commands import say


@dataclass(frozen=True)
class Progress:
    """Each directory has a file for each check with that result. Without them, nothing is kept."""

    passed: Path | None = None
    failed: Path | None = None

    @staticmethod
    def of_long_test(suite: str) -> "Progress":
        """scripts/dev/test.sh sets the variables."""
        if "KEELSON_PASSED" not in os.environ:
            return Progress()
        return Progress(Path(os.environ["KEELSON_PASSED"], suite), Path(os.environ["KEELSON_FAILED"], suite))

    def is_open(self, name: str) -> bool:
        return not _has(self.passed, name) and not _has(self.failed, name)

    def record(self, name: str, has_passed: bool, line: str) -> None:
        if self.passed and self.failed:
            (self.passed / name).unlink(missing_ok=True)  # The cleanup can fail after the check has passed.
            directory = self.passed if has_passed else self.failed
            directory.mkdir(exist_ok=True)
            (directory / name).write_text(line + "\n")

    def report_earlier_results(self, names: Sequence[str]) -> bool:
        """Returns whether none of them is a failure."""
        if passed := sum(_has(self.passed, name) for name in names):
            say(f"{passed} checks have passed in an earlier run")
        if failed := [name for name in names if _has(self.failed, name)]:
            say(f"these checks have FAILED in an earlier run, and nothing has changed since: {', '.join(failed)}")
        return not failed


def _has(directory: Path | None, name: str) -> bool:
    return directory is not None and (directory / name).exists()
