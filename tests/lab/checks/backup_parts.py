"""Backups in special situations: single files, failing volumes, data disks, jobs and long pauses."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor

from lab.check import check
from lab.checks.people import authentication
from lab.checks.volume_backups import (
    MANUAL,
    add_target,
    fails,
    hang_when,
    leader,
    other_than,
    sh,
    volume,
)
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import AGENT_DATA
from lab.project import Project, ids, on


@check("backup-waits", "with permissions, a backup waits for the lock that a lost host has left")
def waits_for_the_lock(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "locked", '  db: {<<: *base, volumes: ["rows:/rows"]}\nvolumes: {rows: {}}\n' + MANUAL)
    project.up()
    with authentication(lab, project.name):
        lease = lab.kvctl("lease", "grant", "5").stdout.split()[1]
        lab.kvctl("put", f"/keelson/exclusive/_/backups/{project.name}", "lost-host", "--lease", lease)
        require(volume(project, "backup"), "the command lists no backup")
    return ""


@check("backup-one-file", "one file returns while the service runs, even from a partial backup")
def one_file(lab: Lab, _: int) -> str:
    target = add_target(lab)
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
    require("partial=2" in target.restic("apps/parts", "--no-lock", "snapshots", "--json").stdout,
            "the previous release would remove the backup")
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


@check("backup-mount-point", "a data disk is restored in place, although the agent dies after the switch")
def mount_point(lab: Lab, _: int) -> str:
    add_target(lab)
    host = lab[other_than(leader(lab))]
    host.sh("mkdir -p /srv/data-disk; mount -t tmpfs -o size=64M none /srv/data-disk")
    project = Project(lab, "disk", f'  db: {{<<: *base, volumes: ["/srv/data-disk:/rows"], {on(host.name)}}}\n'
                      + MANUAL)
    project.up()
    sh(project, "cd /rows; echo one > x; truncate -s 80M holes; chown 12:34 .; chmod 750 .")
    volume(project, "backup")
    sh(project, "cd /rows; echo two | tee x later; rm holes; chown 0:0 .")
    wrapper = hang_when(lab, host.name, "rsync", 'echo "$*" | grep -q "source:./ /srv/data-disk/"')
    with ThreadPoolExecutor() as pool:
        restore = pool.submit(volume, project, "restore", "disk/db/1:/srv/data-disk")
        wait_until("the files are copied in", lambda: restore.done() or host.path("/run/hangs").exists(), 180)
        host.kill("kvagent", signal.SIGKILL)
        wrapper.unlink()
        host.start_agent()
        restore.result()
    found = sh(project, "cd /rows; ls -A; cat x; stat -c %u:%g:%a .; stat -c %b holes")
    require(found == "holes\nx\none\n12:34:750\n0\n", f"the disk has {found!r}")
    require(host.sh("cat /srv/data-disk.before-*/*").stdout == "two\ntwo\n", "the former files are lost")
    require(not host.sh(f"ls {AGENT_DATA}/backup/restoring").stdout, "the fetched files have stayed")
    return "1 disk"


@check("backup-bound-volume", "a volume that binds a directory is restored in place, and on another host")
def bound_volume(lab: Lab, _: int) -> str:
    add_target(lab)
    Project(lab, "image", "  everywhere: {<<: *base, deploy: {mode: global}}\n").up()
    lab.on_all_hosts(lambda host: host.sh("mkdir -p /srv/bound"))
    project = Project(lab, "bound", """\
  db: {<<: *base, volumes: ["rows:/rows", "plain:/plain"]}
volumes: {plain: {}, rows: {driver_opts: {type: none, o: bind, device: /srv/bound}}}
""" + MANUAL)
    project.up()
    sh(project, "cd /rows; echo one > x; chown 12:34 .; chmod 750 .")
    home = volume(project, "backup")[0]["host"]
    other = lab[other_than(home)]

    def restore(*words: str) -> None:
        sh(project, "cd /rows; echo two | tee x later; chown 0:0 .")
        volume(project, "restore", "--all", *words)
        found = sh(project, "cd /rows; ls -A; cat x; stat -c %u:%g:%a .")
        require(found == "x\none\n12:34:750\n", f"the volume has {found!r}")

    restore()
    require(lab[home].sh("cat /srv/bound.before-*/*").stdout == "two\ntwo\n", "the former files are lost")
    other.write("/srv/bound/foreign", "kept\n")
    fails(project.kvctl("volume restore", "--all", "--host", other.name, check=False), "has other data")
    other.sh("rm /srv/bound/foreign; rmdir /srv/bound")
    restore("--host", other.name)
    require(other.sh("cat /srv/bound/x").stdout == "one\n", "the files are not in the directory")
    require(lab[home].sh("cat /srv/bound/x").stdout == "two\n", "the former host has lost its files")
    return "2 restores"


@check("backup-job-volume", "a volume that only `run` mounts is backed up and restored")
def job_volume(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "tools", """\
  db: {<<: *base}
  tool: {<<: *base, profiles: [tools], volumes: ["out:/out"]}
volumes: {out: {}}
""" + MANUAL)
    project.up()
    project.kvctl("run", "--rm", "-T", "tool", "sh", "-c", "echo one > /out/x")
    volume(project, "backup")
    project.kvctl("run", "--rm", "-T", "tool", "rm", "/out/x")
    volume(project, "restore", "tools_out")
    require(project.kvctl("run", "--rm", "-T", "tool", "cat", "/out/x").stdout == "one\n", "the file is lost")
    return "1 volume"


@check("backup-long-pause", "health checks that fall into a pause do not count, and later ones do")
def long_pause(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "frozen", """\
  db: {<<: *base, volumes: ["rows:/rows"], healthcheck: {test: "! test -e /ill", interval: 1s, timeout: 8s, retries: 3}}
volumes: {rows: {x-backup: {max_pause: 2m}}}
""" + MANUAL)
    project.up()
    before = project.the("db")
    host = lab[before["host"]]
    wrapper = hang_when(lab, host.name, "rsync", f"ls {AGENT_DATA}/backup-notes/paused/* > /dev/null 2>&1")
    with ThreadPoolExecutor() as pool:
        backup = pool.submit(volume, project, "backup")
        try:
            wait_until("the engine counts failures",
                       lambda: project.inspect(before)["State"]["Health"]["FailingStreak"] > 4, 120, 1)
            during = project.the("db")["status"]
        finally:
            wrapper.unlink()
        backup.result()
    require(during.startswith("ready"), f"during the pause, ps says: {during}")
    sh(project, "touch /ill")
    wait_until("a real failure counts", lambda: "health check fails" in project.kvctl("ps").stdout, 60, 1)
    return "5 checks"


@check("backup-small-disk", "the volumes that fit into the local copy are saved, each of them once")
def small_disk(lab: Lab, _: int) -> str:
    add_target(lab)
    project = Project(lab, "tight", """\
  db: {<<: *base, volumes: ["dumped:/dumped", "large:/large", "odd:/odd", "small:/small"]}
volumes: {dumped: {x-backup: {dump: echo row, load: cat}}, large: {}, odd: {}, small: {}}
""" + MANUAL)
    project.up()
    sh(project, "dd if=/dev/zero of=/large/x bs=1M count=70")
    host = lab[project.the("db")["host"]]
    host.sh(f"mkdir -p {AGENT_DATA}/backup/stage; mount -t tmpfs -o size=64M none {AGENT_DATA}/backup/stage")
    host.write("/usr/local/sbin/restic", '#!/bin/sh\ncase "$*" in *volume=tight_odd*) echo unreadable >&2; exit 3; esac\n'
               'exec /usr/bin/restic "$@"\n', 0o755)
    done = project.kvctl("volume backup", check=False, timeout=400)
    host.sh(f"rm /usr/local/sbin/restic; umount {AGENT_DATA}/backup/stage")
    saved = sorted(one["volume"] for one in volume(project, "backups"))
    require(saved == ["tight_dumped", "tight_small"], f"the target has {saved}")
    fails(done, "tight_large needs a local copy", "unreadable")
    return "2 of 4 volumes"
