"""What a user sees when a release fails, a wait is interrupted, or a name is wrong."""

import signal
import subprocess

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on

CRASHING = f"""
  web:
    <<: *base
    command: sh -c 'echo "this is $$WHO"; [ $$WHO != bad ] || {{ printf "no newline"; exit 9; }}; exec sleep 100000'
    environment: {{WHO: "${{WHO}}"}}
    restart: always
    {on("h2")}
"""

LONG_LINES = """
  plain: &long
    <<: *base
    command: sh -c 'head -c 40000 /dev/zero | tr "\\\\0" x; echo; printf last'
  terminal: {<<: *long, tty: true}
"""

NEVER_READY = """
  web:
    <<: *base
    environment: {WHO: "${WHO}"}
    healthcheck: {test: "false", interval: 1s, start_period: 1h}
"""

SHARING = """
  lender:
    <<: *base
    command: sh -c 'cp /run/secrets/key /data/key; exec sleep 100000'
    healthcheck: {test: "test -s /data/key", interval: 1s}
    secrets: [{source: door, target: key}]
    volumes: ["data:/data"]
  borrower: {<<: *base, volumes_from: ["lender:ro"]}
volumes:
  data: {}
secrets:
  door: {file: ./door.txt}
"""


@check("failed-release", "a failed release leaves its log and its exit code, and `undo` skips it", calm=True)
def failed_release(lab: Lab, count: int) -> str:
    app = Project(lab, "relapse", CRASHING, WHO="first")
    app.up()
    app.set(WHO="bad")
    failed = app.up(check=False)
    require(failed.returncode == 1 and all(text in failed.stderr for text in ("| no newline\n", "code 9"))
            and "code 0" not in failed.stderr, f"the failed `up`: {failed}")
    require("this is bad" in app.kvctl("logs", "web").stdout, "`logs` lacks the failed container")

    def names() -> list[str]:
        return [name for name in lab["h2"].docker("ps", "--all", "--format", "{{.Names}}").split()
                if name.startswith("relapse-")]
    wait_until("only the first container remains, under its name", lambda: names() == ["relapse-web-1"], 30)
    app.set(WHO="second")
    app.up()
    require("this is bad" not in app.kvctl("logs").stdout, "`logs` still shows the failed container")
    previous = app.kvctl("logs", "--previous", "web").stdout
    require("this is bad" in previous and "this is first" in previous, f"`logs --previous`: {previous!r}")
    undone = app.kvctl("rollout undo").stdout
    require("release 1 runs again" in undone, f"`rollout undo`: {undone!r}")
    return "log, exit code and name"


@check("log-lines", "`logs` prints long lines whole, and a last line without a newline", calm=True)
def log_lines(lab: Lab, count: int) -> str:
    app = Project(lab, "lines", LONG_LINES)
    app.up()

    def require_whole(*flags: str) -> None:
        for service in ("plain", "terminal"):
            lines = app.kvctl("logs", "--no-log-prefix", *flags, service).stdout.split()
            require(lines == ["x" * 40000, "last"], f"{service} {flags}: lines of {list(map(len, lines))} bytes")
    require_whole()
    app.kvctl("down")
    require_whole("--previous")
    return "with and without a terminal, live and kept"


def begin_up(app: Project, who: str) -> subprocess.Popen[str]:
    """Starts an `up` that cannot end by itself, and returns once it waits."""
    app.set(WHO=who)
    process = subprocess.Popen(
        app.lab.user.inside("env", "--default-signal=INT", "kvctl", "up", "--file", app.directory / "compose.yaml"),
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert process.stdout is not None
    require(any(line.startswith("  web") for line in process.stdout), "`up` ended before it waited")
    return process


def require_end(process: subprocess.Popen[str], code: int, cause: str) -> None:
    output = process.communicate(timeout=60)[0]
    require(process.returncode == code and " runs\n" not in output,
            f"after {cause}, `up` exited with {process.returncode}, not {code}: {output!r}")


@check("interrupted-up", "`up` does not report success after a signal or another user's change", calm=True)
def interrupted_up(lab: Lab, count: int) -> str:
    app = Project(lab, "interrupted", NEVER_READY)
    for how in (signal.SIGINT, signal.SIGTERM):
        process = begin_up(app, how.name)
        process.send_signal(how)
        require_end(process, 5, how.name)
    first = begin_up(app, "first")
    second = begin_up(app, "second")
    require_end(first, 1, "another `up`")
    app.kvctl("down")
    require_end(second, 1, "`down`")
    return "two signals, `up` and `down`"


@check("wrong-names", "a wrong name or a missing login is reported as what it is", calm=True)
def wrong_names(lab: Lab, count: int) -> str:
    app = Project(lab, "mistyped", "  web: {<<: *base}\n")
    app.up()
    for words in (("logs", "wbe"), ("stop", "wbe"), ("scale", "wbe=2")):
        done = app.kvctl(*words, check=False)
        require(done.returncode == 3 and "it has web" in done.stderr, f"{words}: {done}")
    down = lab.kvctl("down", "-p", "nowhere")
    require("Warning" in down.stderr and not down.stdout, f"`down` of an unknown application: {down}")
    copy = app.kvctl("cp", str(app.directory / "absent"), "web:/tmp", check=False)
    require(copy.returncode == 3, f"`cp` of a missing file: {copy}")
    stranger = lab.user.run("env", "HOME=/home/nobody", "kvctl", "up", "--file", app.directory / "compose.yaml",
                            check=False)
    require(stranger.returncode != 0 and "kvctl login" in stranger.stderr and "backup" not in stranger.stderr,
            f"`up` without a login: {stranger}")
    return "services, an application, a file and a login"


@check("volumes-from", "`volumes_from` shares a service's volume, and a secret may have a relative target",
       calm=True)
def volumes_from(lab: Lab, count: int) -> str:
    app = Project(lab, "sharing", SHARING)
    app.write("door.txt", "sesame")
    app.up()
    require(app.kvctl("exec", "borrower", "cat", "/data/key").stdout == "sesame", "the file is not shared")
    require(app.kvctl("exec", "borrower", "touch", "/data/new", check=False).returncode, "`:ro` has no effect")
    return "read-only"
