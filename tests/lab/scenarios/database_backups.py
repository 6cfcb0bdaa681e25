"""Backs up PostgreSQL under pgbench, checks the restores with amcheck, and makes backups fail."""

import json
from pathlib import Path

from lab import backup_targets
from lab.check import scenario
from lab.checks.volume_backups import add_target, fails, other_than, sh, volume
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.demo import make_images
from lab.project import Project
from lab.registry import REGISTRY, start_registry

AMCHECK = "pg_amcheck --install-missing --heapallindexed --parent-check postgres"
# Each transaction of pgbench adds the same amount to all four tables.
BALANCED = """psql -Atc "select count(distinct total) from (select sum(abalance) total from pgbench_accounts
    union all select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches
    union all select sum(delta) from pgbench_history) sums" """
METHODS = {"snapshot": {}, "stop": {"method": "stop"},
           "dump": {"dump": "pg_dumpall -U postgres --clean --if-exists",
                    "load": "sed -E '/^(CREATE|DROP) ROLE (IF EXISTS )?postgres;/d' | "
                            "psql -U postgres -q -v ON_ERROR_STOP=1"}}


def database(lab: Lab, target: str, method: str) -> Project:
    return Project(lab, "bank", f"""\
  db:
    image: {REGISTRY}/library/postgres:15
    environment: &login {{POSTGRES_PASSWORD: lab, PGPASSWORD: lab, PGUSER: postgres}}
    healthcheck: {{test: "pg_isready -h 127.0.0.1", interval: 2s, retries: 30}}
  load:
    image: {REGISTRY}/library/postgres:15
    init: true
    stop_signal: SIGKILL
    x-ephemeral: true
    environment: *login
    entrypoint: [sh, -c, "while sleep 1; do psql -qh db -c checkpoint; done &
                          while sleep 1; do pgbench -nh db -c 4 -R 200 -T 9999; done"]
    depends_on: [db]
x-backup:
  target: {target}
  schedule: manual
  volumes:
    db:/var/lib/postgresql/data: {json.dumps({"check": AMCHECK, **METHODS[method]})}
""")


def transactions(project: Project) -> int:
    return int(sh(project, "psql -Atc 'select count(*) from pgbench_history'"))


def round_trip(project: Project) -> str:
    project.up()
    idle = transactions(project)
    wait_until("pgbench runs", lambda: transactions(project) > idle + 500, 120, pause=1)
    committed = transactions(project)
    saved = volume(project, "backup")[0]
    project.kvctl("stop", "load")
    sh(project, "until psql -c 'drop table pgbench_history'; do sleep 1; done")
    volume(project, "restore", "--all", "--host", other_than(saved["host"]))
    sh(project, AMCHECK)
    require(sh(project, BALANCED) == "1\n", "the restored tables are not of one moment")
    require(transactions(project) >= committed, "the backup lacks transactions from before its start")
    return f"{saved['bytes'] >> 20} MiB, held for {saved.get('pause_ms', 0)} ms"


@scenario("backup-postgres", "backups under pgbench restore to a database that amcheck finds sound")
def under_pgbench(programs: Path) -> str:
    with Lab(programs) as lab:
        start_registry(lab.user)
        add_target(lab)
        backup_targets.s3(lab).add()
        project = database(lab, "directory", "snapshot")
        project.up("db")
        sh(project, "pgbench -i -s 10 && psql -c 'create role app; grant select on pgbench_tellers to app'")
        figures = []
        for target, method in (("directory", "snapshot"), ("directory", "stop"), ("s3", "dump"), ("s3", "snapshot")):
            figures.append(f"{method} to {target}: {round_trip(database(lab, target, method))}")
            say(figures[-1])
        volume(project, "drill")
        return "; ".join(figures)


def is_reported(project: Project, cause: str) -> None:
    fails(project.kvctl("volume backup", check=False, timeout=600), cause)
    fails(project.lab.kvctl("doctor", check=False), "the last backup of faults_rows failed", cause)


def works_again(project: Project) -> None:
    saved = volume(project, "backup")
    # A backup by hand does not push out the one before it.
    listed = [one["backup"] for one in volume(project, "backups")]
    require(len(listed) <= 2 and listed[-1] == saved[0]["backup"], "old backups remain")
    require("faults_rows failed" not in project.lab.kvctl("doctor", check=False).stdout, "doctor still reports a failure")


def lose_power_in_a_backup(project: Project, target: backup_targets.Target) -> None:
    lab = project.lab
    locks = lab.user.path(f"{target.files}/apps/faults/locks")
    host = lab[project.the("db")["host"]]
    sh(project, "touch /dev/shm/hang")
    lab.user.start("backup", "kvctl", "volume", "backup", "-p", project.name)
    wait_until("restic holds its lock", lambda: any(len(lock.name) == 64 for lock in locks.iterdir()), 120)
    host.power_off()
    wait_until("the command ends", lambda: not lab.user.runs("backup"), 120)
    require("meanwhile" in lab.user.news("backup"), f"the command said: {lab.user.news('backup')}")
    require(any(locks.iterdir()), "restic has left no stale lock, so the check shows nothing")
    lab.power_on()
    wait_until("the service runs again", lambda: project.kvctl("exec", "-T", "db", "true", check=False).returncode == 0, 60)
    fails(lab.kvctl("doctor", check=False), "the last backup of faults_rows failed")


def lose_files(project: Project, target: backup_targets.Target) -> None:
    for files, warning in (("data/*/*", "has lost a file"), ("", "nor any earlier one")):
        project.lab.user.sh(f"rm -r {target.files}/apps/faults/{files}")
        said = project.kvctl("volume backup", timeout=600).stderr
        require(warning in said, f"the backup said: {said}")
        require(warning in project.lab.kvctl("doctor", check=False).stdout, "doctor does not mention the loss")
        volume(project, "drill")
        volume(project, "backup")  # A manual backup keeps the one before it, which was the damaged one.
        target.restic("apps/faults", "check", "--read-data")


@scenario("backup-faults", "a killed backup, a full target, a wrong password and lost files are reported, and the next run works")
def faults(programs: Path) -> str:
    with Lab(programs) as lab:
        make_images(lab)
        target = backup_targets.sftp(lab)
        lab.user.run("mount", "-t", "tmpfs", "-o", "size=20m", "tmpfs", target.files)
        target.add()
        project = Project(lab, "faults", """\
  db: {<<: *base, command: serve, volumes: ["rows:/rows"]}
volumes:
  rows:
    x-backup: {target: sftp, schedule: manual, keep: 1, load: tar -xC /rows, check: test -s /rows/x,
               dump: "tar -cC /rows . && while [ -e /dev/shm/hang ]; do sleep 1; done"}
""")
        project.up()
        works_again(project)
        lose_power_in_a_backup(project, target)
        works_again(project)
        digest = sh(project, "head -c 30000000 /dev/urandom > /rows/x; md5sum /rows/x")
        is_reported(project, "full")
        lab.user.run("mount", "-o", "remount,size=200m", target.files)
        works_again(project)
        keys = f"{target.files}/apps/faults/keys"
        lab.user.sh(f"cp -a {keys} /tmp/keys; echo another > /tmp/password")
        target.restic("apps/faults", "key", "passwd", "--new-password-file", "/tmp/password")
        lab.user.run("chown", "-R", "backups", keys)
        is_reported(project, "password")
        lab.user.sh(f"rm {keys}/*; cp -a /tmp/keys/* {keys}")
        works_again(project)
        target.restic("apps/faults", "check", "--read-data")
        lose_files(project, target)
        sh(project, "rm /rows/x")
        volume(project, "restore", "--all")
        require(sh(project, "md5sum /rows/x") == digest, "the last backup differs")
        return "5 faults"
