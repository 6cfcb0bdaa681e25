"""Volumes move between hosts with their services, and a move that fails changes nothing."""

import os
import signal
from typing import Any

from lab.check import check
from lab.checks.data import DATABASE, ready_host, row_of, states_of, write_row
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import AGENT_DATA
from lab.project import Project, ids

EVERY_KIND = """
  seed: {<<: *base, command: sh -c 'echo ran >> /rows/seeded', volumes: ["rows:/rows"]}
  db:
    <<: *base
    restart: always
    depends_on: {seed: {condition: service_completed_successfully}}
    volumes: ["rows:/rows", /anonymous, "./files:/files", "/srv/kinds/db:/path", "./one.txt:/one.txt"]
  reader: {<<: *base, volumes: ["/srv/kinds/db:/path:ro"], depends_on: [db]}
  other: {<<: *base}
volumes:
  rows: {labels: {team: red}}
"""
FILL = """echo written >> /one.txt; for top in /rows /anonymous /files /path; do cd $top; mkdir d; echo $top > d/a
ln d/a hard; ln -s /nowhere soft; truncate -s 64M holes; mkfifo pipe; chown -h 12:34 . d/a soft; chmod 2750 . d/a; done"""
DESCRIBE = """all='/rows /anonymous /files /path /one.txt'; find $all | sort | xargs stat -c '%N %F %a %u %g %h %b %y'
find $all -type f -size -9 | sort | xargs cat"""


def others_than(lab: Lab, host: str) -> list[str]:
    return [one.name for one in lab.hosts if one.name != host]


def last_move_of(lab: Lab, volume: str) -> dict[str, Any]:
    moves: list[dict[str, Any]] = lab.json("volume", "moves")["moves"]
    return [move for move in moves if volume in move["volumes"]][-1]


def require_refusal(lab: Lab, text: str, *words: str) -> None:
    done = lab.kvctl(*words, check=False)
    require(done.returncode != 0 and text in done.stderr,
            f"`{' '.join(words)}` exits with {done.returncode}, and should say {text!r}: {done.stderr}")


def start_database(lab: Lab, name: str) -> tuple[Project, str, str]:
    """Returns a project with a row and 8 MB of data, its host, and another host."""
    project = Project(lab, name, DATABASE)
    project.up()
    write_row(project, "42")
    project.kvctl("exec", "db", "dd", "if=/dev/urandom", "of=/rows/large", "bs=1M", "count=8")
    home = project.the("db")["host"]
    return project, home, others_than(lab, home)[0]


def start_slow_move(lab: Lab, volume: str, target: str, bandwidth: str = "20K") -> None:
    lab.kvctl("volume", "move", volume, target, "--detach", "--bandwidth", bandwidth)
    wait_until("the copy has begun", lambda: last_move_of(lab, volume).get("bytes", 1) > 0, 60)


@check("move-kinds", "every kind of volume moves whole, with the services that use it", calm=True)
def every_kind_arrives(lab: Lab, _: int) -> str:
    project = Project(lab, "kinds", EVERY_KIND)
    (project.directory / "files").mkdir()
    for name in ("files/config", "one.txt"):
        project.write(name, "first\n")
    project.up()
    project.kvctl("exec", "db", "sh", "-ec", FILL)
    home = project.the("db")["host"]
    target = others_than(lab, home)[0]
    os.setxattr(lab[home].path("/srv/kinds/db/hard"), "user.note", b"kept")
    before = project.kvctl("exec", "db", "sh", "-c", DESCRIBE).stdout
    bystander = ids(project.containers("other"))
    require_refusal(lab, "only if you name it", "volume", "move", "kinds_rows", target)
    lab.kvctl("volume", "move", "kinds/db/1:/srv/kinds/db", target)
    require(ready_host(project) == project.the("reader")["host"] == target, "a service stayed behind")
    after = project.kvctl("exec", "db", "sh", "-c", DESCRIBE).stdout
    require(after == before, f"the files differ: {set(after.splitlines()) ^ set(before.splitlines())}")
    require(os.getxattr(lab[target].path("/srv/kinds/db/hard"), "user.note") == b"kept", "no attribute")
    require("red" in lab[target].docker("volume", "inspect", "kinds_rows"), "the label is lost")
    require(ids(project.containers("other")) == bystander, "a service without the data was restarted")
    require(states_of(lab, "kinds_rows") == {target: "valid"}, "the old copy was not deleted")
    require(lab[home].path("/srv/kinds/db/hard").exists(), "the host path was deleted")
    require_refusal(lab, "is not empty", "volume", "move", "kinds/db/1:/srv/kinds/db", home)
    require(project.kvctl("exec", "db", "cat", "/rows/seeded").stdout == "ran\n", "the job ran again")
    project.write("files/config", "second\n")
    project.up()
    require(project.kvctl("exec", "db", "cat", "/files/config").stdout == "second\n", "no edit arrives")
    project.kvctl("restart")
    require(project.the("seed")["host"] == target, "the job is restarted away from its data")
    return ""


@check("move-cancel", "a cancelled move leaves the service running, and no copy behind", calm=True)
def cancelled_move_is_undone(lab: Lab, _: int) -> str:
    project, home, target = start_database(lab, "cancel")
    running = ids(project.containers())
    start_slow_move(lab, "cancel_rows", target)
    require_refusal(lab, "is moving", "volume", "use", "cancel_rows", target)
    require_refusal(lab, "is moving", "volume", "cp", "/etc/hostname", "cancel_rows:.")
    lab.kvctl("volume", "cancel", "cancel_rows")
    require(ids(project.containers()) == running, "the container was replaced")
    require(states_of(lab, "cancel_rows") == {home: "valid"}, "the incomplete copy is still there")
    lab.kvctl("volume", "move", "cancel_rows", target, "--keep-old")
    require(states_of(lab, "cancel_rows") == {home: "outdated", target: "valid"}, "no old copy")
    require_refusal(lab, "never overwrites", "volume", "move", "cancel_rows", home)
    return ""


@check("move-writer", "a move is undone while a container outside the cluster can write", calm=True)
def foreign_writer_undoes_the_move(lab: Lab, _: int) -> str:
    project, home, target = start_database(lab, "shared")
    image = project.inspect(project.the("db"))["Image"]
    lab[home].docker("run", "--detach", "--name", "by-hand", "--network", "none", "--volume",
                     "shared_rows:/rows", image, "sleep", "100000")
    try:
        require_refusal(lab, "by-hand can write", "volume", "move", "shared_rows", target)
    finally:
        lab[home].docker("rm", "--force", "by-hand")
    wait_until("it runs on its data", lambda: ready_host(project) == home and row_of(project) == "42", 60)
    return ""


@check("move-no-room", "a move to a disk without room stops nothing", calm=True)
def full_target_is_refused(lab: Lab, _: int) -> str:
    project = Project(lab, "room", '  db: {<<: *base, volumes: ["/srv/room/db:/rows"]}\n')
    project.up()
    running = ids(project.containers())
    target = others_than(lab, project.the("db")["host"])[0]
    lab[target].sh("mkdir /srv/room; mount -t tmpfs -o size=4M none /srv/room")
    require_refusal(lab, "has 4 MiB free", "volume", "move", "room/db/1:/srv/room/db", target)
    require(ids(project.containers()) == running, "the container was replaced")
    return ""


@check("move-crashes", "a move continues after its agents are killed, and is undone if its target is lost")
def move_survives_crashes(lab: Lab, _: int) -> str:
    project, home, target = start_database(lab, "crash")
    start_slow_move(lab, "crash_rows", target)
    lab[target].power_off()
    wait_until("the move is undone", lambda: last_move_of(lab, "crash_rows")["state"] == "undone", 60)
    lab[target].power_on()
    lab.wait_until_ready()
    wait_until("the target has cleaned up", lambda: lab.kvctl(
        "volume", "move", "crash_rows", target, "--dry-run", check=False).returncode == 0, 60)
    start_slow_move(lab, "crash_rows", target, "1M")
    for name in (target, home):
        lab[name].kill("kvagent")
        lab[name].start_agent()
    wait_until("the move is done", lambda: states_of(lab, "crash_rows") == {target: "valid"}, 90)
    require(row_of(project) == "42", "the row is lost")
    return ""


@check("drain-data", "`node drain` empties a host with data, and `rebalance --with-data` uses it again")
def drain_moves_data(lab: Lab, _: int) -> str:
    for host in ("h2", "h3"):
        lab.kvctl("node", "cordon", host)
    projects = [start_database(lab, name)[0] for name in ("drained1", "drained2")]
    lab.kvctl("node", "uncordon", "h2")
    lab.kvctl("node", "drain", "h1", "--wait")
    require([ready_host(one) for one in projects] == ["h2", "h2"], "a service has not moved")
    require("drained" not in lab["h1"].docker("volume", "ls"), "h1 still has a volume")
    lab.kvctl("node", "uncordon", "h1")
    lab.kvctl("rebalance", "--with-data")
    require("h1" in [ready_host(one) for one in projects], "h1 stays empty")
    require([row_of(one) for one in projects] == ["42", "42"], "a row is lost")
    return ""


@check("move-refusals", "a link out of a path stops nothing, and neither a move nor `node rm` feigns success")
def refusals(lab: Lab, _: int) -> str:
    for host in ("h1", "h2"):
        lab.kvctl("node", "cordon", host)
    lab["h3"].sh("mkdir -p /srv/outer /srv/elsewhere; ln -s /srv/elsewhere /srv/outer/link")
    project = Project(lab, "refused", """\
  db:
    <<: *base
    volumes: ["/srv/outer:/outer", "/srv/outer/link:/inner"]
    healthcheck: {test: "! test -e /outer/ill", interval: 1s, retries: 1}
""")
    project.up()
    for host in ("h1", "h2"):
        lab.kvctl("node", "uncordon", host)
    paths = ("refused/db/1:/srv/outer", "refused/db/1:/srv/outer/link")
    before = project.the("db")["state"]["container"]
    moved = lab.kvctl("volume", "move", *paths, "h1", check=False)
    require("leads out" in moved.stdout + moved.stderr, f"the move says: {moved.stderr}")
    require(project.the("db")["state"].get("container") == before, "the service has stopped in vain")
    lab.kvctl("volume", "move", *paths, "h3")
    lab["h3"].run("touch", "/srv/outer/ill")
    wait_until("a move to the present host fails with the service",
               lambda: lab.kvctl("volume", "move", *paths, "h3", check=False).returncode == 1, 60, 1)
    project.kvctl("down")
    lab.kvctl("node", "drain", "h3", "--wait")
    removed = lab.kvctl("node", "rm", "h3", check=False)
    require("has left the valid copy" in removed.stderr, f"node rm says: {removed.stderr}")
    lab.kvctl("node", "uncordon", "h3")
    return "3 refusals"


@check("move-leftovers", "an agent that returns empties the host path of an undone move, unless a user has filled it")
def leftovers(lab: Lab, _: int) -> str:
    target = lab[others_than(lab, lab.kvctl("get", "/keelson/scheduler", "--print-value-only").stdout.strip())[0]]
    volumes = {name: f"{name}/db/1:/srv/{name}" for name in ("untouched", "touched")}
    lab.kvctl("node", "cordon", target.name)
    for name in volumes:
        project = Project(lab, name, f'  db: {{<<: *base, volumes: ["/srv/{name}:/rows"]}}\n')
        project.up()
        project.kvctl("exec", "db", "dd", "if=/dev/urandom", "of=/rows/large", "bs=1M", "count=32")
    lab.kvctl("node", "uncordon", target.name)
    for name, volume in volumes.items():
        start_slow_move(lab, volume, target.name, "200K")
        wait_until("a file arrives", target.path(f"/srv/{name}/large").exists, 60)
    target.kill("kvagent", signal.SIGKILL)
    wait_until("the moves are undone",
               lambda: all(last_move_of(lab, one)["state"] == "undone" for one in volumes.values()), 60, 1)
    target.write("/srv/touched/mine", "a user's file")
    target.start_agent()
    lab.wait_until_ready()
    wait_until("the target has cleaned up", lambda: not any(target.path(AGENT_DATA).glob("move-*")), 60)
    require(not target.sh("ls /srv/untouched").stdout, "the incomplete files have stayed")
    require(target.path("/srv/touched/mine").exists(), "a user's file was deleted")
    return ""
