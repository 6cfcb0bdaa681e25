"""A service finds its data after a rename, a change of options, a move and a reboot."""

import signal

from lab.check import check
from lab.checks.volume_backups import fails, other_than, sh
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on


@check("renamed-data", "a renamed directory or project does not start empty", calm=True)
def renames_are_noticed(lab: Lab, _: int) -> str:
    app = Project(lab, "minutes", '  db: {<<: *base, volumes: ["./${DIRECTORY}:/db", "index:/index"]}\n'
                  "volumes: {index: {}}\n", DIRECTORY="drafts")
    app.up()
    sh(app, "echo kept > /db/row")
    app.kvctl("down")
    moved = app.directory.rename(app.directory.with_name("notes"))
    fails(lab.kvctl("up", "--file", moved / "compose.yaml", check=False), "pass `-p minutes`")
    moved.rename(app.directory)
    lab.user.run("cp", "-a", app.directory, moved)
    said = lab.kvctl("up", "--dry-run", "--file", moved / "compose.yaml").stderr
    require("renamed" not in said, f"a second project from the same file is told: {said}")
    app.set(DIRECTORY="records")
    refusal = app.up(check=False)
    fails(refusal, "./records would be empty", "volume cp --archive")
    source = refusal.stderr.split("volume cp --archive ")[1].split()[0]
    lab.kvctl("volume", "cp", "--archive", source, app.directory / "records")
    app.up()
    require(sh(app, "cat /db/row") == "kept\n", "the advice does not bring the data along")
    app.kvctl("down")
    said = app.up("--project-name", "protocol", "--dry-run").stderr
    require("its data is in minutes_index" in said, f"a renamed project is told: {said}")
    return ""


@check("volume-options", "changed `driver_opts` are refused, and replicas on one volume get a warning", calm=True)
def options_are_not_ignored(lab: Lab, _: int) -> str:
    for disk in ("old", "new"):
        lab["h1"].write(f"/srv/options-{disk}/name", disk)
    app = Project(lab, "disks", f'  db: {{<<: *base, volumes: ["rows:/db"], {on("h1")}}}\n' + """\
volumes: {rows: {name: "options_${NAME}", driver_opts: {type: none, o: bind, device: "/srv/options-${DISK}"}}}
""", DISK="old", NAME="first")
    require("same volume" in app.up("--scale", "db=2").stderr, "two new replicas get no warning")
    app.set(DISK="new")
    fails(app.up(check=False), "options_first", "driver_opts")
    app.kvctl("down")
    wait_until("`up` warns of the options", lambda: "options_first on h1 keeps" in app.up("--dry-run").stderr, 30)
    app.set(NAME="second")
    app.up()
    require(sh(app, "cat /db/name") == "new", "the advice does not lead to the new disk")
    return ""


@check("hostname-stays", "a service with data keeps its host name in a move", calm=True)
def hostname_stays(lab: Lab, _: int) -> str:
    app = Project(lab, "broker", '  db: {<<: *base, volumes: ["queues:/db"]}\nvolumes: {queues: {}}\n')
    app.up()
    before = sh(app, "hostname")
    lab.kvctl("volume", "move", "broker_queues", other_than(app.the("db")["host"]))
    require(sh(app, "hostname") == before, f"the host name is no longer {before}")
    return ""


@check("unmounted-disk", "after a reboot, no container starts before the disk of its data is mounted")
def containers_wait_for_their_disk(lab: Lab, _: int) -> str:
    host = lab["h3"]
    mount = "for d in /srv/late/path /srv/late/bound; do mkdir -p $d; mount -t tmpfs disk $d; done"
    host.sh(mount)
    keys = f'<<: *base, restart: always, command: [sh, -c, "touch /db/ran; exec sleep 9999"], {on("h3")}'
    app = Project(lab, "late", f"""\
  path: {{{keys}, volumes: ["/srv/late/path:/db"]}}
  bound: {{{keys}, volumes: ["rows:/db"]}}
volumes: {{rows: {{driver_opts: {{type: none, o: bind, device: /srv/late/bound}}}}}}
""")
    app.up()
    ledger = host.path("/var/lib/kvagent/volumes.json")
    wait_until("the agent has saved the disks", lambda: ledger.read_text().count('":"/srv/late/') >= 3, 30)
    host.power_off()
    lab.power_on()

    def written() -> list[str]:
        return host.sh("find /srv/late -type f").stdout.split()

    def explained() -> bool:
        status = app.kvctl("ps").stdout
        return "mount its disk" in status and "no longer has" in status

    wait_until("`ps` names both disks", lambda: written() or explained(), 60)
    require(not written(), f"containers have written {written()} without their disks")
    host.sh(mount)
    wait_until("both start on their disks", lambda: len(written()) == 2, 120)
    app.kvctl("down")
    lab.kvctl("volume", "rm", "late_rows")
    return ""


@check("data-restarts", "a service with data restarts without its agent, and after a reboot without a quorum")
def data_needs_no_cluster(lab: Lab, _: int) -> str:
    host = lab["h1"]
    app = Project(lab, "alone", f"""\
  db: {{<<: *base, restart: on-failure, read_only: true, volumes: ["rows:/db"], {on("h1")}}}
  reader: {{<<: *base, restart: always, volumes_from: [db]}}
volumes: {{rows: {{}}}}
""")
    app.up()

    def runs(restarts: int) -> bool:
        return host.docker("inspect", "--format", "{{.State.Status}} {{.RestartCount}}", "alone-db-1",
                           "alone-reader-1").split() == ["running", str(restarts), "running", "0"]

    lab.power_off()
    host.power_on()
    wait_until("both run without a quorum", lambda: runs(0), 90)
    host.kill("kvagent", signal.SIGKILL)
    host.run("kill", "-KILL", host.docker("inspect", "--format", "{{.State.Pid}}", "alone-db-1").strip())
    wait_until("the engine restarts the database", lambda: runs(1), 30)
    host.start_agent()
    lab.power_on()
    return ""
