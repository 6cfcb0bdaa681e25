"""Runs the programs that packaging needs."""

import subprocess
import sys
from pathlib import Path


def run(*command: object, cwd: Path | None = None) -> str:
    """Returns the command's output. If the command fails, the script ends with its last lines."""
    words = [str(word) for word in command]
    done = subprocess.run(["env", "LC_ALL=C", *words], cwd=cwd, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{' '.join(words)[:300]} failed:\n{done.stdout[-2000:]}{done.stderr[-6000:]}")
    return done.stdout
