"""Moves and backups in a cluster whose agents are of two releases."""

import json
from pathlib import Path

from lab import demo
from lab.backup_targets import Target
from lab.check import scenario
from lab.checks.volume_backups import (
    MANUAL,
    add_target,
    fails,
    leader,
    other_than,
    sh,
    volume,
)
from lab.cluster import Lab
from lab.commands import require
from lab.debian import unpacked
from lab.project import Project
from lab.released import PREVIOUS, released_programs

# At its stop, it changes a file with holes, and ends another file with zeros.
SERVICE = """\
  db:
    <<: *base
    command: [sh, -c, "trap 'echo x 1<> /rows/holes; head -c 3 /dev/zero 1<> /rows/end; exit' TERM; sleep 9999 & wait"]
    volumes: ["rows:/rows"]
volumes: {rows: {}}
""" + MANUAL


def move(project: Project, to: str) -> None:
    sh(project, "cd /rows; printf 511 > end; truncate -s 32M holes")
    project.lab.kvctl("volume", "move", "mixed_rows", to, timeout=400)
    found = sh(project, "cd /rows; tr '\\0' 0 < end; head -1 holes; [ `stat -c %b holes` -lt 999 ]")
    require(found == "000x\n", f"after the move to {to}, the files have {found!r}")


def meet_newer_tags(project: Project, target: Target) -> None:
    """The older leader restores no discarded snapshot, and removes no partial backup."""
    (saved,) = json.loads(target.restic("apps/mixed", "snapshots", "--json").stdout)
    mark = ",".join([*saved["tags"], "mark=discard", f"snapshot={saved['id']}"])
    target.restic("apps/mixed", "backup", "--tag", mark, "/etc/hostname")
    fails(project.kvctl("volume restore mixed_rows", check=False, timeout=400), "has no data")

    target.restic("apps/mixed", "tag", "--remove", "parts=1", "--add", "partial=2", saved["id"])
    volume(project, "backup")
    require("partial=2" in target.restic("apps/mixed", "snapshots", "--json").stdout, "the partial backup is gone")


@scenario("mixed-data", f"volumes move from and to an agent of {PREVIOUS}, which also restores a newer backup")
def mixed_data(programs: Path) -> str:
    with Lab(released_programs(PREVIOUS)) as lab:
        demo.make_images(lab)
        target = add_target(lab)
        older = leader(lab)
        newer = lab[other_than(older)]
        newer.install(unpacked("rsync", "bookworm", ["rsync"]) / "usr/bin/rsync")
        newer.programs = programs.resolve()
        newer.restart_agent()
        lab.kvctl("node", "cordon", newer.name)
        project = Project(lab, "mixed", SERVICE)
        project.up()
        lab.kvctl("node", "uncordon", newer.name)
        move(project, newer.name)

        sh(project, "echo saved > /rows/x")
        volume(project, "backup")
        move(project, older)
        sh(project, "rm /rows/x")
        volume(project, "restore", "mixed_rows")
        require(sh(project, "cat /rows/x") == "saved\n", "the backup was not restored")
        meet_newer_tags(project, target)
    return "2 moves, 1 restore"
