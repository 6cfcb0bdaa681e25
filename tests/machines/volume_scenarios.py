"""Conversions, backups and repairs of mirrored volumes keep their files."""

import functools
import json
from typing import cast

from lab import backup_targets
from lab.cluster import Lab
from lab.commands import require, wait_until
from machines.cluster import Cluster
from machines.copy_scenarios import partition
from machines.database import IMAGE
from machines.scenario import on_cluster

# Any image with a shell would do, and the hosts may have this one already.
SERVICE = {"image": IMAGE, "command": "sleep 9999", "stop_signal": "SIGKILL", "restart": "always",
           "volumes": ["named:/named", "./files:/files"]}
PROJECT = {"x-size": "64m", "services": {"app": SERVICE}, "volumes": {"named": None}}
# On the guests' Docker, a mirrored container has a start gate only if it has no volume of the engine.
GATED = SERVICE | {"volumes": ["./gated:/var/lib/postgresql/data"]}
WITH_GATE = PROJECT | {"services": {"app": SERVICE, "gated": GATED}}
DIRECTORIES = ("/named", "/files", "/var/lib/postgresql/data")  # The last is a VOLUME of the image.


def in_each_volume(cluster: Cluster, script: str) -> list[str]:
    return cluster.kvctl("exec", "-p", "notes", "-T", "app", "sh", "-ec",
                         f"for d in {' '.join(DIRECTORIES)}; do cd $d; {script}; done").stdout.split()


def append_note(cluster: Cluster, note: str, expected: str, mirrored: bool) -> None:
    found = in_each_volume(cluster, f'printf {note} >>note; echo $(cat note) $(grep -c " $d .*/dev/drbd" /proc/1/mountinfo)')
    require(found == [expected, str(int(mirrored))] * len(DIRECTORIES), f"the volumes have {found}")


def require_gate_on_mirror(cluster: Cluster) -> None:
    mounts = cluster.kvctl("exec", "-p", "notes", "-T", "gated", "cat", "/proc/1/mountinfo").stdout
    require("/.keelson-gate" in mounts and "/dev/drbd" in mounts, f"the service gated has the mounts {mounts}")


def primary_and_copy(cluster: Cluster) -> tuple[str, str]:
    return next((one["host"], one["mirror"]["copy"]) for one in cluster.json("volume", "ls")["volumes"]
                if one["volume"] == "notes_named" and one["mirror"])


def remove(cluster: Cluster) -> None:
    cluster.kvctl("down", "-p", "notes", "--volumes")
    for one in cluster.json("volume", "ls")["volumes"]:
        if one["volume"].startswith("notes"):
            cluster.kvctl("volume", "rm", one["volume"], "--host", one["host"])
    wait_until("the hosts delete the images", lambda: not any(
        host.sh("find /var/lib/kvagent -xdev -path '*notes*' -name image", check=False)
        for host in cluster.hosts), 180, 3)


@on_cluster("conversion", "three kinds of volume get a second copy, move to it, and return to one copy")
def conversion(cluster: Cluster, _: int) -> str:
    compose = json.dumps(WITH_GATE)
    cluster.up("notes", compose)
    append_note(cluster, "a", "a", mirrored=False)
    cluster.up("notes", compose, "--copies", "2")
    append_note(cluster, "b", "ab", mirrored=True)
    cluster.kvctl("volume", "move", "notes_named", primary_and_copy(cluster)[1])
    append_note(cluster, "c", "abc", mirrored=True)
    require_gate_on_mirror(cluster)
    cluster.up("notes", compose, "--copies", "1")
    append_note(cluster, "d", "abcd", mirrored=False)
    remove(cluster)
    return ""


@on_cluster("broken-primary", "services leave a primary without Docker, and a move repairs a read-only volume")
def broken_primary(cluster: Cluster, _: int) -> str:
    cluster.up("notes", json.dumps(PROJECT), "--copies", "2")
    append_note(cluster, "a", "a", mirrored=True)
    first, second = primary_and_copy(cluster)
    cluster[first].sh("systemctl stop docker.socket docker")
    seconds = wait_until("the service runs on the copy", lambda: cluster.kvctl(
        "exec", "-p", "notes", "-T", "app", "true", check=False).returncode == 0, 400, 3)
    append_note(cluster, "b", "ab", mirrored=True)
    cluster[first].sh("systemctl start docker")
    cluster.wait_until_ready()
    cluster[second].sh("sync; echo test | tee /sys/fs/ext4/drbd*/trigger_fs_error")
    wait_until("doctor reports the error",
               lambda: "is read-only" in cluster.kvctl("doctor", check=False).stdout, 60, 2)
    cluster.kvctl("volume", "move", "notes_named", first)
    append_note(cluster, "c", "abc", mirrored=True)
    require("is read-only" not in cluster.kvctl("doctor", check=False).stdout, "the error is still reported")
    remove(cluster)
    return f"the service ran again {seconds:.0f} s after the stop of Docker"


@on_cluster("kept-volumes", "the newer data that --force has left behind can be copied, and goes to the trash")
def kept_volumes(cluster: Cluster, _: int) -> str:
    def succeeds(*words: str) -> bool:
        return cluster.kvctl("volume", *words, check=False).returncode == 0

    cluster.up("notes", json.dumps(WITH_GATE), "--copies", "2")
    append_note(cluster, "a", "a", mirrored=True)
    in_each_volume(cluster, "sync -f .")
    first, second = primary_and_copy(cluster)
    with partition(cluster[second], [cluster[first].address]):
        in_each_volume(cluster, "printf b >>note; sync -f .")
        cluster[first].power_off()
    wait_until("the mirror is unavailable", lambda: "unavailable" in cluster.kvctl("volume", "ls", check=False).stdout, 120, 2)
    cluster.kvctl("volume", "use", "notes_named", second, "--force")
    cluster[first].power_on()
    cluster.wait_until_ready()
    for name in ("notes_named", *(one["volume"] for one in cluster.json("volume", "ls")["volumes"]
                                  if one["volume"].startswith("notes") and "files" in one["volume"])):
        file = cluster.directory / f"{name}.note"
        wait_until("the kept image is read", functools.partial(succeeds, "cp", "--host", first, f"{name}:note", str(file)), 120, 3)
        require(file.read_text() == "ab", f"the kept {name} has {file.read_text()}")
    cluster.kvctl("volume", "rm", "notes_named", "--host", first)
    trashed = cluster[first].sh("cat $(ls -d /var/lib/docker/keelson-trash/notes_named@* | tail -n 1)/data/note")
    require(trashed == "ab", f"the trash has {trashed}")
    require_gate_on_mirror(cluster)
    append_note(cluster, "c", "ac", mirrored=True)
    remove(cluster)
    return ""


@on_cluster("backup", "a snapshot of mirrored volumes is taken with cgroup v2, and restored into a mirror")
def backup(cluster: Cluster, _: int) -> str:
    cluster.user.run("mkdir", "-p", "/home/me")
    target = backup_targets.s3(cast(Lab, cluster))  # It needs only the user's machine.
    target.add()
    cluster.up("notes", json.dumps(PROJECT | {"x-backup": {"target": target.name}}), "--copies", "2")
    append_note(cluster, "a", "a", mirrored=True)
    cluster.kvctl("volume", "backup", "-p", "notes")
    append_note(cluster, "b", "ab", mirrored=True)
    cluster.kvctl("volume", "restore", "--all", "-p", "notes")
    cluster.kvctl("up", "-f", cluster.directory / "notes/compose.yaml")  # waits for the second copy
    append_note(cluster, "c", "ac", mirrored=True)
    cluster.kvctl("volume", "restore", "--all", "-p", "notes", "--host", primary_and_copy(cluster)[0])
    cluster.kvctl("up", "-f", cluster.directory / "notes/compose.yaml")
    append_note(cluster, "d", "ad", mirrored=True)
    remove(cluster)
    return ""
