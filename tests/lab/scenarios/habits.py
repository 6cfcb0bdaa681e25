"""One shell script gives the same results under Docker Compose and under `kvctl compose`."""

import difflib
import shutil
from pathlib import Path

from lab.commands import require
from lab.platforms import COMMAND_TIMEOUT, Keelson, Platform, compose_program, on_both_platforms

FILES = Path(__file__).with_name("habits_files")


@on_both_platforms("habits", "a script for Docker Compose has its usual output and exit codes")
def habits(platform: Platform) -> str:
    project = platform.directory / "habits"
    shutil.copytree(FILES, project)
    shutil.copy(shutil.which("busybox") or "/bin/busybox", project / "busybox")
    (project / ".dockerignore").write_text("*\n!busybox\n")
    if isinstance(platform, Keelson):
        machine, program = platform.user, ["kvctl", "compose"]
    else:
        machine, program = platform.hosts[0], [str(compose_program())]
    # Without BuildKit, neither needs the buildx plugin.
    done = machine.run("env", f"--chdir={project}", "DOCKER_BUILDKIT=0", "bash", "script.sh",
                       *program, timeout=COMMAND_TIMEOUT)
    expected = (FILES / "expected.txt").read_text().splitlines()
    output = done.stdout
    if not isinstance(platform, Keelson):
        # Compose reports this timeout only if it interrupts a poll of the container's health.
        output = output.replace("--wait-timeout 2 slow\n[0]", "--wait-timeout 2 slow\n[1]")
    difference = list(difflib.unified_diff(expected, output.splitlines(), "expected.txt",
                                           program[0], lineterm=""))
    require(not difference, "\n".join([done.stderr, *difference]))
    return f"{sum(line.startswith('$ ') for line in expected)} command lines"
