"""Parts of backups: one file, the volumes that a failed backup has saved, and damaged directories."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lab.check import check
from lab.checks.volume_backups import MANUAL, add_target, fails, leader, other_than, sh, volume
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, ids, on


@check("backup-one-file", "one file returns while the service runs, even from a partial backup")
def one_file(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "parts", """\
  db: {<<: *base, volumes: ["broken:/broken", "rows:/rows"]}
volumes: {rows: {}, broken: {x-backup: {dump: cat /broken/absent, load: cat}}}
""" + MANUAL)
    project.up()
    before = ids(project.containers())
    sh(project, "cd /rows; mkdir d; echo one | tee 'd/a [1]' other; chown -R 12:34 d")
    fails(project.kvctl("volume backup", check=False, timeout=400), "/broken/absent", "parts_rows is partial")
    (saved,) = volume(project, "backups")
    require(saved["partial"], f"the backup is not marked: {saved}")
    sh(project, "cd /rows; rm -r d; echo two > other")
    fails(project.kvctl("volume restore parts_rows", check=False), f"--backup {saved['backup']}")
    chosen = ("parts_rows", "--backup", saved["backup"])
    fails(project.kvctl("volume restore", *chosen, "--path", "typo", check=False), "has no such file")
    volume(project, "restore", *chosen, "--path", "d/a [1]")
    found = sh(project, "cd /rows; cat d/* other; stat -c %u:%g d d/*")
    require(found == "one\ntwo\n12:34\n12:34\n", f"the volume has {found!r}")
    require(ids(project.containers()) == before, "the container was replaced")
    volume(project, "restore", *chosen)
    require(sh(project, "cat /rows/other") == "one\n", "the partial backup was not restored")
    return "1 file"


@check("backup-hung-dump", "a cancelled backup ends its dump")
def hung_dump(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "hung", """\
  db: {<<: *base, volumes: ["rows:/rows"]}
volumes: {rows: {x-backup: {dump: sleep 98765 | cat, load: cat}}}
""" + MANUAL)
    project.up()
    lab.user.start("backup", "kvctl", "volume", "backup", "-p", project.name)
    wait_until("the dump runs", lambda: "98765" in sh(project, "ps"), 120, 1)
    lab.user.kill("backup", signal.SIGINT)
    wait_until("the dump has ended", lambda: "98765" not in sh(project, "ps"), 60, 1)
    return "1 pipeline"


@check("backup-drill-cache", "a drill finds damage in the target that the host's cache would hide")
def drill_without_cache(lab: Lab, _: int) -> str:
    target = add_target(lab)
    project = Project(lab, "cached", f"""\
  db: {{<<: *base, command: serve, volumes: ["rows:/rows"], {on("h1")}}}
volumes: {{rows: {{x-backup: {{check: "true"}}}}}}
""" + MANUAL)
    project.up()
    volume(project, "backup")
    repository = lab.shared / "backups/apps/cached"
    for index in (repository / "index").iterdir():
        listed = target.restic("apps/cached", "--no-lock", "cat", "index", index.name)
        for pack in json.loads(listed.stdout)["packs"] or []:
            if pack["blobs"][0]["type"] == "tree":
                with (repository / "data" / pack["id"][:2] / pack["id"]).open("r+b") as file:
                    file.write(bytes(64))
    fails(project.kvctl("volume drill", check=False, timeout=400), "restic check")
    return "1 drill"


@check("backup-new-leader", "a backup goes on when the scheduler leader dies")
def new_leader(lab: Lab, _: int) -> str:
    add_target(lab)
    first = lab[leader(lab)]
    project = Project(lab, "adopted", f"""\
  db: {{<<: *base, volumes: ["rows:/rows"], {on(other_than(first.name))}}}
volumes: {{rows: {{x-backup: {{load: cat, dump: "echo row; until [ -e /rows/go ]; do sleep 1; done"}}}}}}
""" + MANUAL)
    project.up()
    with ThreadPoolExecutor() as pool:
        backup = pool.submit(volume, project, "backup")
        wait_until("the dump runs", lambda: "echo row" in sh(project, "ps"), 120, 1)
        first.kill("kvagent", signal.SIGKILL)
        wait_until("the leader is lost", lambda: first.name not in lab.ready_hosts(), 60, 1)
        sh(project, "touch /rows/go")
        saved = backup.result()
    first.start_agent()
    lab.wait_until_ready()
    return f"{len(saved)} backup"
