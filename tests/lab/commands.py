"""Runs commands and waits for conditions. Every function here raises Failure if it does not succeed."""

import subprocess
import time
from collections.abc import Callable
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]

Word = str | Path
Done = subprocess.CompletedProcess[str]


class Failure(Exception):
    """A command failed, or a condition that a check requires does not hold."""


def say(text: str) -> None:
    print(f"==> {text}\n", end="", flush=True)  # one write, because checks run in threads


def require(holds: object, otherwise: str) -> None:
    if not holds:
        raise Failure(otherwise)


def run(*words: Word, check: bool = True, stdin: str | None = None, timeout: float = 60) -> Done:
    """Runs a command to its end. With `check`, an exit code other than 0 is a failure."""
    command = [str(word) for word in words]
    try:
        done = subprocess.run(command, input=stdin or "", capture_output=True, text=True,
                              errors="replace", timeout=timeout, check=False)
    except subprocess.TimeoutExpired as late:
        output = ((late.stdout or b"") + (late.stderr or b"")).decode(errors="replace")
        raise Failure(f"{' '.join(command)}\ndid not end within {timeout:.0f} s:\n{output}") from late
    if check and done.returncode != 0:
        raise Failure(f"{' '.join(command)}\nexited with {done.returncode}:\n"
                      f"{done.stdout}{done.stderr}")
    return done


def wait_until(what: str, holds: Callable[[], object], seconds: float, pause: float = 0.1) -> float:
    """Polls until `holds()` is true, and returns the seconds that this took."""
    begin = time.monotonic()
    while not holds():
        require(time.monotonic() - begin <= seconds, f"not within {seconds:.0f} s: {what}")
        time.sleep(pause)
    return time.monotonic() - begin
