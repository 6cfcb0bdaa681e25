"""Drains, backups and restores on a host whose disk is full."""

from lab.check import check
from lab.checks.volume_backups import add_target, fails, sh, volume
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import AGENT_DATA, MEMBER_DATA
from lab.project import Project

SERVICES = """\
  db: {<<: *base, volumes: ["rows:/rows"]}
volumes: {rows: {}}
x-backup: {target: directory, schedule: manual, method: stop}
"""


def start_on_small_disk(lab: Lab) -> Project:
    """The member and the agent of h1 share the disk /srv/small. That member is every client's first."""
    host = lab["h1"]
    host.kill("kvagent")
    host.kill("kvd")
    host.sh(f"""set -e; mount --mkdir -t tmpfs -o size=700m small /srv/small
        for d in {MEMBER_DATA} {AGENT_DATA}; do cp -a $d /srv/small; mount --bind /srv/small/${{d##*/}} $d; done""")
    host.start_member()
    host.wait_for_member()
    host.start_agent()
    for name in ("h2", "h3"):
        lab[name].restart_agent()
    lab.wait_until_ready()
    for name in ("h2", "h3"):
        lab.kvctl("node", "cordon", name)
    add_target(lab)
    project = Project(lab, "tight", SERVICES)
    project.up()
    sh(project, "echo one >/rows/mark")
    return project


def fill_disk(lab: Lab) -> None:
    """The member gives its reserve back, so the disk has to be filled twice."""
    def fill() -> None:
        lab["h1"].sh("cat /dev/zero >>/srv/small/filler", check=False)

    fill()
    wait_until("the member notices", lambda: "NOSPACE" in lab.kvctl("alarm", "list", check=False).stdout, 30)
    fill()
    wait_until("the agent reports it", lambda: "disk full" in lab.kvctl("node", "ls").stdout, 30)


@check("full-host", "no backup stops the services of a full host, and a drain moves its data", spoils=True)
def full_host(lab: Lab, _: int) -> str:
    project = start_on_small_disk(lab)
    volume(project, "backup")
    # Without a ready service, the former data stays out of the trash.
    project.kvctl("stop")
    volume(project, "restore", "tight_rows")
    project.kvctl("start")
    fill_disk(lab)
    fails(project.kvctl("volume backup", check=False), "h1 has a full disk")
    lab.kvctl("node", "uncordon", "h2")
    # Until the lab ends, this program takes each page that another one frees.
    lab["h1"].start("filler", "sh", "-c", "while :; do printf %4096s x; done >>/srv/small/filler 2>/dev/null")
    drained = lab.kvctl("node", "drain", "h1", "--wait")
    require("tight_rows.before-" in drained.stderr, "the drain does not name the data that stays")
    require(project.the("db")["host"] == "h2" and sh(project, "cat /rows/mark") == "one\n", "the data has not moved")
    removed = lab.kvctl("node", "rm", "--force", "h1")
    require("tight_rows.before-" in removed.stderr, "the removal does not name the data that stays")
    return ""


@check("restore-no-room", "a restore counts the holes of sparse files, and fills no disk", spoils=True)
def restore_without_room(lab: Lab, _: int) -> str:
    project = start_on_small_disk(lab)
    sh(project, "dd of=/rows/sparse bs=1M seek=700 count=0")
    volume(project, "backup")
    fails(project.kvctl("volume restore", "tight_rows", check=False), "the data needs")
    require("the disk is full" not in lab["h1"].news("kvd"), "the restore has filled the disk")
    return ""
