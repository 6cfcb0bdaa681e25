"""Logs, programs in containers, and plans, also while a host is away."""

import contextlib
import fcntl
import os
import pty
import re
import select
import shutil
import struct
import subprocess
import termios
import time
from collections.abc import Iterator

from lab.check import check
from lab.cluster import Lab
from lab.commands import Failure, require, wait_until
from lab.project import Project, on

TALK = """
  talk:
    <<: *base
    command: sh -c "echo hello $VERSION; exec sleep 100000"
    deploy: {mode: global}
"""
AT_ONCE = 1.0  # s, as promised
SLOW = 2.0  # s more on a machine that does other things as well


@contextlib.contextmanager
def away(lab: Lab, name: str) -> Iterator[None]:
    """The host answers nobody."""
    lab[name].set_link("down")
    try:
        wait_until("the store answers without it",
                   lambda: lab.kvctl("ls", check=False).returncode == 0, 30)
        yield
    finally:
        lab[name].set_link("up")


def check_time(what: str, begin: float) -> str:
    seconds = time.monotonic() - begin
    require(seconds < AT_ONCE + SLOW, f"{what} takes {seconds:.1f} s while a host is away")
    return f"{what} {seconds:.1f} s"


@check("logs",
       "logs of the rest come at once if a host is dead; `logs -f` outlives an update")
def logs_come(lab: Lab, count: int) -> str:
    shop = Project(lab, "talk", TALK, VERSION="1")
    shop.up()
    with away(lab, "h2"):
        begin = time.monotonic()
        done = shop.kvctl("logs", check=False)
        took = check_time("logs", begin)
    require(done.returncode == 1, f"`logs` exits with {done.returncode} although a log is missing")
    require(done.stdout.count("hello") == 2, f"of two living hosts comes {done.stdout!r}")
    lines = [line for line in done.stderr.splitlines() if "h2" in line]
    require(len(lines) == 1, f"not one line about h2, but {done.stderr!r}")
    said = lab.directory / "logs.txt"
    with open(said, "w", encoding="utf-8") as out:
        follower = subprocess.Popen(lab.user.inside(
            "kvctl", "logs", "--follow", "--file", shop.directory / "compose.yaml"),
            stdin=subprocess.DEVNULL, stdout=out)
    try:
        wait_until("logs of what runs", lambda: said.read_text().count("hello 1") == 3, 30)
        shop.set(VERSION="2")
        shop.up()
        wait_until("logs of the new containers", lambda: said.read_text().count("hello 2") == 3, 30)
    finally:
        follower.terminate()
        follower.wait()
    return took


def resize(terminal: int, rows: int, columns: int) -> None:
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))


@check("exec",
       "a program runs in a service's container by name, from any host, with a terminal", calm=True)
def programs_run(lab: Lab, count: int) -> str:
    shop = Project(lab, "exec", f"  web:\n    <<: *base\n    {on('h3')}\n")
    shop.up()
    done = shop.kvctl("exec", "web", "sh", "-c", "cat; exit 42", stdin="abc", check=False)
    require((done.returncode, done.stdout) == (42, "abc"),
            f"a program that ends with 42: {done.returncode}, {done.stdout!r}, {done.stderr!r}")
    lab.user.run("env", "https_proxy=http://127.0.0.1:9", "kvctl", "exec", "-p", "exec", "web", "true")
    terminal, end = pty.openpty()
    resize(terminal, 30, 100)
    h1 = lab["h1"]
    h1.install(lab.programs / "kvctl")
    shutil.copytree(lab.user.path("/home/me/.config"), h1.path("/home/me/.config"), symlinks=True)
    program = subprocess.Popen(
        h1.inside("setsid", "--ctty", "kvctl", "exec", "-p", "exec", "web", "sh", "-c",
                  "while read -r word; do stty size; [ $word != end ] || exit 42; done",
                  HOME="/home/me", KVCTL_ENDPOINTS=lab.endpoints),
        stdin=end, stdout=end, stderr=end)
    os.close(end)
    said = ""

    def says(size: str) -> bool:
        nonlocal said
        os.write(terminal, b"size\n")
        if select.select([terminal], [], [], 1)[0]:
            said += os.read(terminal, 4096).decode(errors="replace")
        return bool(re.search(size, said))

    try:
        wait_until("the program has a terminal of this size", lambda: says("30 100"), 20)
        resize(terminal, 40, 120)
        wait_until("the program hears of a new size", lambda: says("40 120"), 10)
        os.write(terminal, b"end\n")
        require(program.wait(timeout=20) == 42, f"its exit code is {program.returncode}, not 42")
    except OSError as error:
        raise Failure(f"the terminal ended: {error}; it said {said!r}") from error
    finally:
        program.kill()
        program.wait()
        os.close(terminal)
    return ""


@check("dead-host",
       "a dead host does not disturb work that has nothing to do with it",
       full=15, brief=0, unit="s since its death")
def others_are_not_disturbed(lab: Lab, count: int) -> str:
    shop = Project(lab, "calm", f"  web:\n    <<: *base\n    {on('h1')}\n")
    with away(lab, "h2"):
        time.sleep(count)
        begin = time.monotonic()
        done = shop.kvctl("plan")
        took = check_time("plan", begin)
        require("h2" not in done.stdout + done.stderr, f"plan speaks of h2: {done.stdout}")
    return took
