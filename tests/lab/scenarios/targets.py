"""Backup targets of each kind, and what a user can get wrong about them."""

import dataclasses
import json
from pathlib import Path

from lab import backup_targets, demo
from lab.backup_targets import RECOVERY_FILE, Target
from lab.check import scenario
from lab.cluster import Lab
from lab.commands import REPOSITORY, Done, require, say, wait_until
from lab.project import Project


def refused(done: Done, words: str) -> None:
    require(done.returncode in (1, 2) and words in done.stderr,
            f"expected a refusal with {words!r}, not exit code {done.returncode}:\n{done.stderr}")
    print(done.stderr.splitlines()[-1], flush=True)


def require_sealed(lab: Lab) -> None:
    """No password or credential is in the members' or agents' files, or in their logs."""
    file = lab.user.path(RECOVERY_FILE)
    require(file.stat().st_mode & 0o777 == 0o600, "others can read the recovery file")
    secrets = [max(entry[field].split(), key=len)
               for entry in json.loads(file.read_text())["targets"].values()
               for field in ("password", "cluster_password", "recovery_key", "s3_secret", "ssh_key", "rest_password")
               if field in entry]
    for host in lab.hosts:
        files = host.run("grep", "-rlFf", "-", "/var/lib/kvd", "/var/lib/kvagent", "/tmp",
                         stdin="\n".join(secrets), check=False).stdout.splitlines()
        # The hosts see this repository, which has the test's credentials and may be in /tmp.
        found = [name for name in files if not Path(name).is_relative_to(REPOSITORY)]
        logs = host.news("kvd") + host.news("kvagent")
        require(not found and not any(one in logs for one in secrets), f"{host.name} shows a secret: {found}")


def store_snapshots(target: Target) -> list[str]:
    listed = target.restic("cluster", "snapshots", "--no-lock", "--json", "--tag", "kind=store")
    return [one["id"] for one in json.loads(listed.stdout)]


def use(target: Target, *flags: str) -> None:
    target.add()
    target.lab.kvctl("backup-target", "default", target.name, *flags)
    target.lab.kvctl("cluster", "backup")
    require(store_snapshots(target), f"{target.name} has no backup of the store")
    require_sealed(target.lab)


@scenario("target-directory", "only a shared directory is a target, and the store is saved to it on schedule")
def directory(programs: Path) -> str:
    with Lab(programs) as lab:
        target = backup_targets.directory(lab)
        lab.on_all_hosts(lambda host: host.run("mkdir", "/srv/own"))
        refused(dataclasses.replace(target, location="/srv/own").add(check=False), "h2, h3: /srv/own is not")
        require(not lab.json("backup-target", "ls")["targets"], "a refused target was stored")
        use(target, "--schedule", "10s", "--keep", "last=1")
        first = store_snapshots(target)
        wait_until("a scheduled backup replaces the first",
                   lambda: (now := store_snapshots(target)) and not set(now) & set(first), 180, 2)
        lab.kvctl("backup-target", "default", target.name)
        refused(lab.kvctl("backup-target", "rm", target.name, check=False), "is the default")
        say("the shared storage is no longer mounted")
        lab.on_all_hosts(lambda host: host.run("mount", "-t", "tmpfs", "none", target.location))
        refused(lab.kvctl("cluster", "backup", check=False), "is not the directory that the hosts share")
        require("hosts share" in lab.kvctl("doctor", check=False).stdout, "doctor misses the failed backup")
        lab.on_all_hosts(lambda host: host.run("umount", "--lazy", target.location))
        lab.kvctl("backup-target", "default", "--none")
        lab.kvctl("backup-target", "rm", target.name)
        refused(target.add(check=False, recovery_file="/home/me/other.json"), "wrong password")
        use(target)
    return "refused a local and an unmounted directory"


@scenario("target-sftp", "an SFTP target reports a wrong key, an unknown server, an outage and a full disk")
def sftp(programs: Path) -> str:
    with Lab(programs) as lab:
        lab.user.run("mount", "--mkdir", "-t", "tmpfs", "-o", "size=8m,mode=755", "none", "/srv/sftp")
        target = backup_targets.sftp(lab)
        for flag, file, words in (("--ssh-key", "/srv/sshd/host", "refuses the target's credentials"),
                                  ("--known-hosts", "/etc/hostname", "known hosts")):
            flags = list(target.flags)
            flags[flags.index(flag) + 1] = file
            refused(dataclasses.replace(target, flags=flags).add(check=False), words)
        use(target)
        lab.user.sh("head -c 9m /dev/zero > /srv/sftp/filler", check=False)
        refused(lab.kvctl("cluster", "backup", check=False, timeout=400), "disk is full")
        lab.user.run("rm", "/srv/sftp/filler")
        lab.kvctl("cluster", "backup")
        lab.user.kill("sftp")
        refused(lab.kvctl("backup-target", "test", "sftp", check=False), "unreachable")
    return "four failures named"


@scenario("target-s3", "an S3 target reports a wrong secret and an outage")
def s3(programs: Path) -> str:
    with Lab(programs) as lab:
        target = backup_targets.s3(lab)
        wrong = dataclasses.replace(target, variables=target.variables | {"AWS_SECRET_ACCESS_KEY": "wrong"})
        refused(wrong.add(check=False), "refuses the target's credentials")
        use(target)
        refused(wrong.add(check=False), "was not stored")
        lab.kvctl("backup-target", "test", "s3")
        lab.user.kill("s3")
        refused(lab.kvctl("backup-target", "test", "s3", check=False), "unreachable")
    return "wrong credentials did not replace the working ones"


@scenario("target-append-only", "a REST server that deletes nothing takes one backup after the other")
def append_only(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        target = backup_targets.rest(lab)
        wrong = dataclasses.replace(target, variables=target.variables | {"RESTIC_REST_PASSWORD": "wrong"})
        refused(wrong.add(check=False), "refuses the target's credentials")
        project = Project(lab, "kept", '  db: {<<: *base, volumes: ["rows:/rows"]}\nvolumes: {rows: {}}\n')
        project.up()
        project.kvctl("exec", "-T", "db", "touch", "/rows/x")
        use(target, "--schedule", "manual", "--keep", "last=1")
        require(lab.json("backup-target", "ls")["targets"][0]["append_only"], "ls does not say append-only")
        lab.kvctl("cluster", "backup", timeout=400)
        require("not removed" not in project.kvctl("volume backup", timeout=400).stderr, "retention has run")
        target.restic("apps-kept", "forget", "--keep-within", "90d", "--prune")
        project.kvctl("exec", "-T", "db", "rm", "/rows/x")
        project.kvctl("volume restore", "kept_rows", timeout=400)
        project.kvctl("exec", "-T", "db", "ls", "/rows/x")
        lab.user.install(programs / "kvd")
        lab.kvctl("cluster", "recover", RECOVERY_FILE, "--dry-run", timeout=400)
    return "3 backups"
