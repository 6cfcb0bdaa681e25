"""Crashes of dockerd. Its successor leaves devices behind, and the programs that were just starting."""

import contextlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from lab.check import scenario
from lab.commands import Done, require, wait_until
from lab.host import REGISTRY
from lab.operator.machines import Site
from lab.registry import start_registry

COMPOSE = f"""\
services:
  db: {{image: "{REGISTRY}/library/redis:7", command: redis-server --protected-mode no, restart: always}}
  client: {{image: "{REGISTRY}/library/redis:7", command: redis-cli -h db -r -1 -i 1 ping, restart: always}}
"""
WRITER = f"""\
services:
  writer:
    image: "{REGISTRY}/library/redis:7"
    command: sleep 4711
    volumes: [data:/data]
    stop_grace_period: 1s
volumes: {{data: }}
"""
UNKNOWN = 5  # The exit code of kvctl for an unknown outcome.
# containerd finds this script before the real runc. It kills dockerd once, after the command that a file names.
RUNC = """\
#!/bin/sh
[ -e /run/kill-after ] && echo " $* " | grep -q " $(cat /run/kill-after) " || exec /usr/sbin/runc "$@"
rm /run/kill-after
/usr/sbin/runc "$@" && kill -KILL "$(cat /run/docker.pid)"
"""


@scenario("init-killed-engine", "a container with open connections is reachable soon after a crash of dockerd")
def killed_engine(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup, programs)
        host = site.rent()
        start_registry(site.user)
        site.kvctl("init", host.login)
        project = site.directory / "cache"
        project.mkdir()
        (project / "compose.yaml").write_text(COMPOSE)
        site.up(project)

        def started() -> str:
            return host.sh("docker inspect --format '{{.State.Running}} {{.State.Pid}}' cache-db-1", check=False).stdout

        def responds() -> bool:
            return "PONG" in site.run(project, "exec", "-T", "client", "timeout", "2", "redis-cli", "-h", "db", "ping",
                                      check=False).stdout

        wait_until("the client has connected", lambda: "PONG" in host.docker("logs", "cache-client-1"), 60)
        before = started()
        # The kernel keeps the namespace while it waits for the acknowledgement of a FIN, as from a lost host.
        host.run("nsenter", "--net", "--target", before.split()[1],
                 "nft", "add table ip lost; add chain ip lost input { type filter hook input priority 0; policy drop; }")
        host.run("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "docker")
        wait_until("the database has restarted", lambda: (now := started()) != before and now.startswith("true"), 120)
        wait_until("the database responds", responds, 30)
        require("deleted the device" in host.sh("journalctl --no-pager --unit 'kvagent*'").stdout,
                "the engine has left no device, so this scenario tests nothing")
        return ""


class Books:
    """One machine, on which systemd keeps Docker's socket open while dockerd restarts."""

    def __init__(self, cleanup: contextlib.ExitStack, programs: Path, compose: str) -> None:
        self.site = Site(cleanup, programs)
        self.host = self.site.rent()
        start_registry(self.site.user)
        self.site.kvctl("init", self.host.login)
        self.project = self.site.directory / "books"
        self.project.mkdir()
        (self.project / "compose.yaml").write_text(compose)
        self.kvctl("up")
        self.host.write("/usr/local/sbin/runc", RUNC, 0o755)

    def kvctl(self, *words: str, check: bool = True) -> Done:
        return self.site.run(self.project, *words, check=check)

    def systemctl(self, *words: str) -> None:
        self.host.run("systemctl", "reset-failed", "docker")  # systemd gives up after three starts in a minute.
        self.host.run("systemctl", *words, "docker", timeout=180)

    def crash_after(self, step: str, *words: str) -> Done:
        self.systemctl("is-active")
        self.host.write("/run/kill-after", step)
        done = self.kvctl(*words, check=False)
        wait_until("dockerd is killed", lambda: self.host.sh("test -e /run/kill-after", check=False).returncode, 30)
        return done

    def processes(self, pattern: str) -> list[str]:
        return self.host.run("pgrep", "--full", pattern, check=False).stdout.split()

    def state(self, service: str, field: str) -> str:
        return self.host.sh(f"docker inspect --format '{{{{.State.{field}}}}}' books-{service}-1", check=False).stdout.strip()

    def await_one_writer(self, when: str) -> None:
        wait_until(f"the writer runs once {when}",
                   lambda: self.processes("^sleep 4711|^runc init") == [self.state("writer", "Pid")], 90)
        self.kvctl("up")


@scenario("init-killed-start", "a crash of dockerd in the start of a container leaves one program, and repeats no job")
def killed_start(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        books = Books(cleanup, programs, WRITER)
        for step in ("start", "create"):
            books.kvctl("stop")
            books.crash_after(step, "start")
            books.await_one_writer(f"after a crash that followed `runc {step}`")
        job = books.crash_after("start", "run", "-T", "writer", "sh", "-c", "echo ran >>/data/job; exec sleep 4712")
        require(job.returncode == UNKNOWN, f"`run` exits with {job.returncode}:\n{job.stderr}")
        require(not books.processes("^sleep 4712"), "the job still runs")
        books.await_one_writer("after the job")
        runs = books.kvctl("exec", "-T", "writer", "cat", "/data/job").stdout
        require(runs == "ran\n", f"the job has written {runs!r}")
        return ""


@scenario("init-restarted-engine", "a restart of dockerd that no request notices ends no service, and fails an exec")
def restarted_engine(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        books = Books(cleanup, programs, WRITER)
        books.systemctl("restart")
        books.await_one_writer("after a restart of Docker")
        books.kvctl("pause")
        books.systemctl("restart")
        books.await_one_writer("after a restart of Docker while it was paused")
        with ThreadPoolExecutor() as pool:
            command = pool.submit(books.kvctl, "exec", "-T", "writer", "sleep", "4712", check=False)
            wait_until("the command runs", lambda: books.processes("^sleep 4712"), 30)
            books.systemctl("kill", "--signal=KILL", "--kill-whom=main")
            done = command.result()
        require(done.returncode != 0 and "exit code is unknown" in done.stderr,
                f"`exec` exits with {done.returncode}:\n{done.stderr}")
        books.await_one_writer("after a crash of Docker")
        return ""


@scenario("init-killed-restart", "doctor names the remedy if a crash of dockerd leaves a container restarting")
def killed_restart(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        books = Books(cleanup, programs, WRITER.replace("stop_grace", "restart: always\n    stop_grace"))
        books.host.write("/run/kill-after", "start")
        books.host.run("kill", "-KILL", books.state("writer", "Pid"))
        wait_until("doctor advises a restart of Docker",
                   lambda: "restart Docker on the host" in books.kvctl("doctor", check=False).stdout, 200, 2)
        require(not books.processes("^sleep 4711"), "a program runs that Docker does not know")
        books.systemctl("restart")
        books.await_one_writer("after the restart of Docker")
        return ""
