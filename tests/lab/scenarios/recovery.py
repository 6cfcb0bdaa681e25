"""All hosts lose their disks, and one command brings the cluster back."""

import json
import subprocess
import time
from datetime import datetime, timezone
from pathlib import Path

from lab import backup_targets, demo, platforms
from lab.backup_targets import RECOVERY_FILE, Target
from lab.check import scenario
from lab.cluster import Lab
from lab.commands import REPOSITORY, Done, require, run, say, wait_until
from lab.project import Project, ids
from lab.released import PREVIOUS
from lab.scenarios.targets import refused
from lab.shop import Shop

NOTES = """\
  db:
    <<: *base
    environment: {VERSION: "${VERSION}"}
    secrets: [word]
    volumes: [rows:/rows, dumped:/dumped, /anonymous, ./pages:/pages, /srv/notes:/host, ./conf:/conf:ro]
    deploy: {placement: {constraints: [node.labels.disk == ssd]}}
  web: {<<: *base}
secrets: {word: {file: word.txt}}
volumes:
  rows: {}
  dumped: {x-backup: {dump: [cat, /dumped/file], load: [sh, -c, "cat > /dumped/file"]}}
"""
FILES = [f"/{name}/file" for name in ("rows", "dumped", "anonymous", "pages", "host")]
UNSAVED = """\
  db: {<<: *base, volumes: [rows:/rows]}
volumes:
  rows: {x-backup: false}
"""


def recover(lab: Lab, *flags: str, check: bool = True) -> Done:
    done = lab.kvctl("cluster", "recover", RECOVERY_FILE, *flags, check=check, timeout=900)
    print(done.stderr + done.stdout, flush=True)
    return done


def make_default(target: Target) -> None:
    target.lab.user.install(target.lab.programs / "kvd")
    target.add()
    target.lab.kvctl("backup-target", "default", target.name, "--schedule", "manual", "--keep", "last=20")


def fill_store(lab: Lab) -> None:
    for key, value in (("team/kept", "old"), ("team/kept", "new"), ("team/deleted", "x")):
        lab.kvctl("put", key, value)
    lab.kvctl("del", "team/deleted")
    lab.kvctl("put", "team/leased", "x", "--lease", lab.kvctl("lease", "grant", "9000").stdout.split()[1])
    for line in ("user add root:root-word", "user grant-role root root", "user add eve:eve-word",
                 "role add team", "role grant-permission team read team/ --prefix",
                 "user grant-role eve team", "auth enable"):
        lab.kvctl(*line.split())


def verify_store(lab: Lab) -> None:
    keys = lab.kvctl("--user", "eve:eve-word", "get", "team/", "--prefix").stdout.split()
    require(keys == ["team/kept", "new"], f"eve reads {keys}")
    refused(lab.kvctl("--user", "eve:eve-word", "put", "team/x", "x", check=False), "permission denied")
    refused(lab.kvctl("--user", "eve:other", "get", "team/kept", check=False), "invalid user")


@scenario("recovery", "the shop, keys and users come back on empty hosts, from SFTP and the recovery file")
def whole_cluster(programs: Path) -> str:
    with platforms.keelson(programs) as platform:
        lab, shop = platform.lab, Shop(platform)
        fill_store(lab)
        shop.up()
        make_default(backup_targets.sftp(lab))
        with shop.ledger.ordering():
            shop.ledger.wait_for_orders(20)
        lab.kvctl("cluster", "backup", timeout=600)
        say("wiping all hosts, and stopping the engine that has built the image")
        lab.user.kill("dockerd")
        lab.wipe()
        start = time.monotonic()
        recover(lab)
        seconds = time.monotonic() - start
        orders = shop.verify_ledger()
        verify_store(lab)
        with shop.ledger.ordering():
            shop.ledger.wait_for_orders()
        say("a second run changes nothing")
        before = platform.containers()
        recover(lab)
        require(platform.containers() == before, "the second run has changed containers")
        shop.verify_ledger()
    return f"{orders} orders; ready {seconds:.0f} s after the command began"


@scenario("released-backups", f"a cluster is recovered from the backups that {PREVIOUS} wrote")
def released_backups(programs: Path) -> str:
    with Lab(programs) as lab:
        run("tar", "--zstd", "--no-same-owner", "-C", lab.shared, "-xf",
            REPOSITORY / "tests" / "released" / PREVIOUS / "backups.tar.zst")
        file = json.loads((lab.shared / "recovery.json").read_text())
        file["targets"]["sftp"]["location"] = str(lab.shared / "target")
        lab.user.write(RECOVERY_FILE, json.dumps(file), 0o600)
        lab.user.install(programs / "kvd")
        recover(lab)
        files = lab.kvctl("exec", "-p", "site", "-T", "db", "cat", "/rows/file", "/run/secrets/word").stdout
        require(files == "first row\nsesame\n", f"the volume and the secret hold {files!r}")
        require("blue" in lab.kvctl("get", "/app/colour").stdout, "a key is lost")
        lab.kvctl("jobs", "run", "report", "-p", "site")
        wait_until("the route serves its page", lambda: lab.user.run(
            "curl", "-sk", "--max-time", "5", "--resolve", f"site.test:443:{lab['h1'].address}",
            "https://site.test/", check=False).stdout == "hello\n", 60)
    return ""


def deploy_notes(lab: Lab) -> Project:
    lab.kvctl("node", "label", "h2", "disk=ssd")
    notes = Project(lab, "notes", NOTES, VERSION="1")
    for name in ("pages", "conf"):
        (notes.directory / name).mkdir()
        notes.write(f"{name}/shipped", name + "\n")
    notes.write("word.txt", "sesame\n")
    notes.up("--scale", "web=2")
    return notes


def save_notes(notes: Project, text: str) -> None:
    notes.kvctl("exec", "-T", "db", "sh", "-c", f"echo {text} | tee {' '.join(FILES)}")
    notes.lab.kvctl("cluster", "backup", timeout=600)


def verify_notes(notes: Project, text: str, version: str) -> None:
    found = notes.kvctl("exec", "-T", "db", "sh", "-c", f"cat {' '.join(FILES)} /pages/shipped "
                        "/conf/shipped /run/secrets/word; echo $VERSION").stdout.split()
    require(found == [text] * len(FILES) + ["pages", "conf", "sesame", version], f"db has {found}")
    require(notes.the("db")["host"] == "h2" and len(notes.containers("web")) == 2,
            "the label or the scale is lost")


def interrupt_recovery(lab: Lab, at_line: str, *flags: str) -> None:
    with subprocess.Popen(lab.user.inside("kvctl", "cluster", "recover", RECOVERY_FILE, *flags),
                          stderr=subprocess.PIPE, text=True) as process:
        seen = ""
        while process.stderr and at_line not in seen and (line := process.stderr.readline()):
            seen += line
        process.kill()
    require(at_line in seen, f"the recovery ended before {at_line!r}:\n{seen}")


def open_with_restic(target: Target) -> None:
    """Follows docs/data/recovery.md."""
    user = target.lab.user
    target.restic("cluster", "restore", "--no-lock", "latest", "--tag", "kind=store", "--target", "/tmp/s")
    user.run("kvd", "snapshot", "restore", "/tmp/s/store.db", "--data-dir", "/tmp/s/data")
    target.restic("cluster", "restore", "--no-lock", "latest", "--tag", "app=notes", "--target", "/tmp/r")
    require(user.run("grep", "-r", "sesame", "/tmp/r/secrets", "/tmp/r/files", "/tmp/s/store.db",
                     check=False).returncode == 1, "a backup has a secret in the clear")
    target.restic("apps/notes", "restore", "latest", "--tag", "volume=notes_rows", "--target", "/tmp/v")
    require(user.sh("cat /tmp/v/*/file").stdout == "late\n", "restic alone does not restore a volume")


@scenario("recovery-cases", "a recovery to an earlier time survives a kill, and starts nothing on empty data")
def cases(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        target = backup_targets.directory(lab)
        make_default(target)
        notes, unsaved = deploy_notes(lab), Project(lab, "unsaved", UNSAVED)
        unsaved.up()
        save_notes(notes, "early")
        at = ("--at", datetime.now(timezone.utc).isoformat())
        notes.set(VERSION="2")
        notes.up("db")
        save_notes(notes, "late")
        open_with_restic(target)
        refused(recover(lab, check=False), "needs a new cluster")
        lab.power_off()
        refused(recover(lab, "--dry-run", check=False), "no backup of unsaved_rows")
        lab.wipe()
        interrupt_recovery(lab, "store: restored", *at)
        interrupt_recovery(lab, "notes: switching", *at)
        refused(recover(lab, check=False), "--new-volume unsaved_rows")
        verify_notes(notes, "early", "1")
        unsaved.kvctl("start", check=False)
        require(not ids(unsaved.containers()), "a service has started on empty data")
        recover(lab, "--new-volume", "unsaved_rows")
        require(ids(unsaved.containers()), "--new-volume has not started the service")
        say("the recovered cluster makes backups, and is lost as well")
        save_notes(notes, "again")
        lab.wipe()
        recover(lab, "--skip", "unsaved")
        verify_notes(notes, "again", "1")
        notes.up("--scale", "web=2")
        verify_notes(notes, "again", "2")
    return "five kinds of data came back twice"
