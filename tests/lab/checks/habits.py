"""Docker Compose's habits with kvctl's own verbs, and the usage of services over all hosts."""

import json
import signal
from typing import Any

from lab.check import check
from lab.checks.people import authentication
from lab.cluster import Lab
from lab.commands import Done, require
from lab.project import Project, ids

HABITS = """
  db: {<<: *base, command: nc -ll -p 5432 -e echo row, volumes: ["rows:/rows", "/scratch"]}
  web: {<<: *base, command: nc -ll -p 80 -e echo web, ports: ["18093:80"], depends_on: [db]}
  tool: {<<: *base, profiles: [tools], command: echo done}
volumes: {rows: {}}
"""
USAGE = """
  busy: {<<: *base, command: sh -c "while :; do :; done", cpus: 0.1, deploy: {mode: global}}
  idle: {<<: *base, deploy: {placement: {constraints: [node.hostname == h3]}}}
"""


# Docker keeps only its last 256 events, so no other check may run meanwhile.
@check("short-habits", "kvctl's own verbs accept Docker Compose's flags")
def short_verbs_accept_habits(lab: Lab, count: int) -> str:
    project = Project(lab, "short", HABITS)

    def run(line: str, code: int = 0) -> Done:
        done = lab.user.run("env", f"--chdir={project.directory}", "sh", "-c", f"kvctl {line}",
                            check=False, timeout=120)
        require(done.returncode == code, f"kvctl {line}: {done}")
        return done

    def prints(line: str, text: str) -> None:
        done = run(line)
        require(text in done.stdout, f"kvctl {line} does not print {text!r}: {done}")

    prints("run --rm web nc -w 2 db 5432", "row")
    prints("run --rm tool", "done")
    prints("up -d && kvctl exec -it web echo early", "early")
    prints("--profile tools config --services", "tool")
    prints("-f compose.yaml ps web -a", "18093")
    prints("-p short ps --format json web", '"Service":"web"')
    prints("port web 80", ":18093")
    prints("top db", "nc -ll")
    prints("images", "demo")
    prints("volumes -q", "short_rows")
    prints("compose export web | tar t", "bin/busybox")
    prints("events --json --since 10m --until 0s db", '"action":"start"')
    prints("up --dry-run --force-recreate --no-deps web", "replace")
    job = run("run -d -p 18084:80 web nc -ll -p 80 -e echo job").stdout.strip()
    prints(f"rm {job}; kvctl run -p 18085:80 --name once -v rows:/r web ls -d /r", "/r")
    before = ids(project.containers("db"))
    run("up --force-recreate --no-deps --wait-timeout 60 web")
    require(ids(project.containers("db")) == before, "--no-deps has replaced the dependency")
    run("exec db touch /rows/kept /scratch/lost && kvctl up -V db")
    require(run("exec db find /rows /scratch -type f").stdout == "/rows/kept\n", "up -V")
    run("stop -t 1 web && kvctl rm -f && kvctl kill db")
    require([one["service"] for one in project.containers()] == ["db"], "rm -f has left web")
    run("kill nobody", 3)
    run("down -t 1 -v")
    return "24 command lines"


def usage_by_service(done: Done) -> dict[str, Any]:
    return {f"{one['application']}/{one['service']}": one
            for one in json.loads(done.stdout)["services"]}


@check("stats", "`kvctl stats` sums over hosts, respects permissions and marks silent hosts")
def stats_cover_all_hosts(lab: Lab, count: int) -> str:
    project = Project(lab, "usage", USAGE)
    project.up()
    Project(lab, "unseen", "  idle: *base\n").up()
    busy = usage_by_service(lab.kvctl("stats", "-o", "json"))["usage/busy"]
    require(busy["measured"] == 3 and 0.05 < busy["usage"]["cpus"] < 0.6, f"three tenths: {busy}")
    require(busy["usage"]["memory_bytes"] > 0 and busy["usage"]["processes"] >= 3, f"{busy}")
    lines = lab.kvctl("compose", "-p", "usage", "stats", "--no-stream", "--format", "json").stdout
    require(len(lines.splitlines()) == 4, f"one line for each container: {lines}")
    with authentication(lab, "usage") as people:
        seen = usage_by_service(people["lea"].kvctl("stats", "-o", "json", check=True))
        require(set(seen) == {"usage/busy", "usage/idle"}, f"a user sees {set(seen)}")
        for words in (("stats", "-p", "unseen"), ("kill", "-p", "usage", "-s", "HUP"),
                      ("pause", "-p", "usage")):
            done = people["lea"].kvctl(*words)
            require(done.returncode == 1 and "permission denied" in done.stderr, f"{done}")
    lab["h3"].send_signal("kvagent", signal.SIGSTOP)
    try:
        done = lab.kvctl("stats", "-p", "usage", "-o", "json", check=False)
    finally:
        lab["h3"].send_signal("kvagent", signal.SIGCONT)
    partial = usage_by_service(done)
    require(done.returncode == 1 and "h3" in done.stderr, f"{done}")
    require(partial["usage/busy"]["measured"] == 2 and partial["usage/idle"]["usage"] is None,
            f"{partial}")
    return f"{busy['usage']['cpus']:.2f} CPUs of a limit of 0.30"
