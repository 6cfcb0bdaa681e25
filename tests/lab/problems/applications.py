"""Faults of releases, services, jobs, volumes and backups."""

import json
from collections.abc import Iterator

from lab.checks.volume_backups import MANUAL, add_target, fails, sh
from lab.cluster import Lab
from lab.commands import require
from lab.problems.walk import Advice, fault
from lab.project import Project, on

# Only the upload hangs. The agent allows it five idle minutes, but only 30 s to open the repository.
HANGING_RESTIC = """#!/bin/sh
case " $* " in *" backup "*) while [ -e "$0" ]; do sleep 1; done;; esac
exec /usr/bin/restic "$@"
"""


def database(lab: Lab, name: str, host: str, volume: str = "{}") -> Project:
    add_target(lab)
    project = Project(lab, name, f'  db: {{<<: *base, restart: always, volumes: ["rows:/rows"], {on(host)}}}\n'
                                 f"volumes: {{rows: {volume}}}\n{MANUAL}")
    project.up()
    return project


@fault({"volume-unavailable": "ledger_rows"})
def deleted_volume(lab: Lab, advice: Advice) -> Iterator[None]:
    host, project = lab["h2"], database(lab, "ledger", "h2")
    sh(project, "echo one >/rows/mark")
    project.kvctl("volume backup")
    container = project.the("db")["state"]["container"]
    host.kill("kvagent")
    host.docker("rm", "--force", container)
    host.docker("volume", "rm", "ledger_rows")
    host.start_agent()
    host.wait_for_agent()
    yield
    advice.follow("volume-unavailable")
    require(sh(project, "cat /rows/mark") == "one\n", "the data is not back")


@fault({"backup-failed": "dumped_rows"})
def failing_dump(lab: Lab, advice: Advice) -> Iterator[None]:
    project = database(lab, "dumped", "h1", "{x-backup: {dump: cat /rows/table, load: cat}}")
    fails(project.kvctl("volume backup", check=False))
    yield
    sh(project, "echo row >/rows/table")
    advice.follow("backup-failed")


@fault({"backup-late": "the store"})
def hanging_backup(lab: Lab, advice: Advice) -> Iterator[None]:
    """The backup really hangs, but the age of the last one is planted.

    `cluster backup` saves every application, so no volume may be faulty in the same round.
    """
    database(lab, "archive", "h1")
    lab.kvctl("cluster", "backup")
    for host in lab.hosts:
        host.write("/usr/local/sbin/restic", HANGING_RESTIC, 0o755)
    key = "/keelson/places/_/store-backups/directory"
    last = json.loads(lab.kvctl("get", key, "--print-value-only").stdout)
    long_ago = last["saved"] - 2 * 86_400_000
    lab.kvctl("put", key, json.dumps(last | {"saved": long_ago, "attempted": long_ago}))
    yield
    for host in lab.hosts:
        host.path("/usr/local/sbin/restic").unlink()
    advice.follow("backup-late")


@fault({"release-failed": "released"})
def broken_release(lab: Lab, advice: Advice) -> Iterator[None]:
    project = Project(lab, "released", f'  web: {{<<: *base, command: "${{COMMAND}}", {on("h1")}}}\n', COMMAND="serve")
    project.up()
    project.set(COMMAND="false")
    project.up("--detach")
    yield
    advice.follow("release-failed")


@fault({"service-failing": "crasher/web"})
def crash_loop(lab: Lab, _: Advice) -> Iterator[None]:
    project = Project(lab, "crasher", f'  web: {{<<: *base, restart: always, {on("h1")}, '
                                      'command: "sh -c \'until test -f /tmp/broken; do sleep 1; done; exit 1\'"}\n')
    project.up()
    project.kvctl("exec", "-T", "web", "touch", "/tmp/broken", check=False)
    yield
    project.up("--force-recreate", "--detach")


@fault({"service-down": "frozen/web"})
def paused_container(lab: Lab, _: Advice) -> Iterator[None]:
    project = Project(lab, "frozen", f'  web: {{<<: *base, {on("h1")}}}\n')
    project.up()
    container = project.the("web")["state"]["container"]
    lab["h1"].docker("pause", container)
    yield
    lab["h1"].docker("unpause", container)


@fault({"service-unplaced": "crowded/web"})
def cordoned_host(lab: Lab, _: Advice) -> Iterator[None]:
    project = Project(lab, "crowded", f'  web: {{<<: *base, restart: always, {on("h3")}}}\n')
    project.up()
    lab.kvctl("node", "cordon", "h3")
    project.up("--detach", "--scale", "web=2")
    yield
    lab.kvctl("node", "uncordon", "h3")


@fault({"job-failed": "nightly/report"})
def failing_job(lab: Lab, advice: Advice) -> Iterator[None]:
    lab["h1"].path("/srv/input").mkdir()
    project = Project(lab, "nightly", '  report: {<<: *base, command: cat /input/table, x-schedule: "@yearly", '
                                      f'volumes: ["/srv/input:/input:ro"], {on("h1")}}}\n')
    project.up()
    fails(project.kvctl("jobs run", "report", check=False))
    yield
    lab["h1"].write("/srv/input/table", "row\n")
    advice.follow("job-failed")
