"""Downloads and build results that the lab makes once, in build/lab."""

import tempfile
from collections.abc import Callable
from pathlib import Path

from lab.commands import REPOSITORY, say


def cached(name: str, what: str, make: Callable[[Path, Path], None]) -> Path:
    """Returns build/lab/NAME. If that is missing, make(scratch, result) fills `result` first.

    The directory gets its name only when it is complete, so an interrupted run leaves none.
    """
    target = REPOSITORY / "build" / "lab" / name
    if not target.exists():
        say(f"{what}, once: {target}")
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent) as scratch:
            result = Path(scratch) / "result"
            result.mkdir()
            make(Path(scratch), result)
            try:
                result.rename(target)
            except OSError:
                if not target.exists():  # Otherwise a parallel check has made it meanwhile.
                    raise
    return target
