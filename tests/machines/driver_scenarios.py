"""The DRBD driver on the real module: the contract that the model also passes, and what no model shows."""

import itertools
import re
from pathlib import Path

from lab.commands import require, wait_until
from machines.guest import Guest
from machines.pair import CONTRACT, IMAGE, MOUNTED, Pair, start_writer, stored_number
from machines.scenario import on_pair, spread

IN_SYNC = "a,b expect connected disk=up-to-date peer=up-to-date in-sync"


def declare_contract(file: Path) -> None:
    script = file.read_text()

    @on_pair(f"contract-{file.stem}", script.splitlines()[0].strip("# ."))
    def play(pair: Pair, _: int) -> str:
        pair.play(script)
        return ""


for contract_file in sorted(CONTRACT.glob("*.txt")):
    declare_contract(contract_file)


class Stream:
    """A writer that never stops. It reports to the console, which survives a power loss."""

    def __init__(self, guest: Guest, mode: str) -> None:
        self._guest = guest
        self._start = len(guest.console())
        start_writer(guest, 2, 10**9, "/dev/ttyS0", mode)
        self.wait_for_writes()

    def acknowledged(self) -> list[tuple[int, float]]:
        lines = re.findall(r"wrote (\d+) (\d+\.\d{3})", self._guest.console()[self._start:])
        return [(int(number), float(time)) for number, time in lines]

    def wait_for_writes(self) -> None:
        known = len(self.acknowledged())
        wait_until("writes succeed", lambda: len(self.acknowledged()) > known + 50, 60)

    def require_stored_on(self, guest: Guest) -> None:
        last, stored = self.acknowledged()[-1][0], stored_number(guest)
        require(stored >= last, f"write {last} was acknowledged, but {guest.name} has {stored}")


@on_pair("write-in-flight", "a deposed primary acknowledges no write that only its own disk has", 5)
def write_in_flight(pair: Pair, rounds: int) -> str:
    for _ in range(rounds):
        pair.play("include pair; a handler refuse")
        stream = Stream(pair.a, "direct")
        pair.play("a cut; a expect suspended; b disconnect; b promote; b mount")
        before = stream.acknowledged()
        pair.play("a abandon; a expect write=failed")
        require(stream.acknowledged() == before, "the waiting write has succeeded")
        stream.require_stored_on(pair.b)
        pair.play("a unmount; a down; a up; a heal; b connect second; a connect second discard;"
                  f"{IN_SYNC}; b verify; {IN_SYNC}")
        pair.reset()
    return f"{rounds} rounds"


@on_pair("write-through", "every write flushes the disks of both hosts")
def write_through(pair: Pair, _: int) -> str:
    def flushes() -> list[int]:
        return [int(guest.sh("cat /sys/block/vda/stat").split()[15]) for guest in (pair.a, pair.b)]

    pair.play("include pair")
    before = flushes()
    start_writer(pair.a, 1, 200, mode="direct")
    pair.play("a expect write=acknowledged")
    counts = [now - earlier for now, earlier in zip(flushes(), before, strict=True)]
    require(min(counts) >= 200, f"200 writes caused only {counts} flushes")
    return f"200 writes, {counts} flushes"


@on_pair("only-copy-returns", "the copy has every synced write after a power loss of both hosts", 3)
def only_copy_returns(pair: Pair, rounds: int) -> str:
    for _ in range(rounds):
        pair.play("include pair; a handler refuse")
        stream = Stream(pair.a, "sync")
        pair.play("a,b power-off; a,b power-on; b up; b promote; b mount")
        stream.require_stored_on(pair.b)
        pair.reset()
    return f"{rounds} rounds"


@on_pair("silent-copy", "writes continue soon after the copy has become unreachable", 5)
def silent_copy(pair: Pair, rounds: int) -> str:
    pair.play("include pair")
    stream = Stream(pair.a, "sync")
    pauses = []
    for _ in range(rounds):
        known = len(stream.acknowledged())
        pair.play(f"b cut; a expect running peer=outdated; b heal; {IN_SYNC}")
        stream.wait_for_writes()
        times = [time for _, time in stream.acknowledged()[known - 1:]]
        pauses.append(max(later - earlier for earlier, later in itertools.pairwise(times)))
    pair.play("a abandon; a expect write=failed")
    return f"{rounds} pauses of {spread(pauses)}"


@on_pair("sync-in-flight", "a sync that runs at the moment of a disconnect ends", 20)
def sync_in_flight(pair: Pair, rounds: int) -> str:
    pair.play("include pair")
    stream = Stream(pair.a, "sync")
    for _ in range(rounds):
        pair.play("a disconnect; a expect running")
        stream.wait_for_writes()
        pair.play(f"a connect first; {IN_SYNC}")
    pair.play("a abandon; a expect write=failed")
    return f"{rounds} disconnects"


@on_pair("no-flushes", "the device declares no cache after a mount, a new connection and a growth")
def no_flushes(pair: Pair, _: int) -> str:
    for steps in ("include pair", f"a disconnect; a expect running; a connect first; {IN_SYNC}",
                  "a,b extend 128; a grow"):
        pair.play(steps)
        wait_until(f"flushes are off after '{steps}'",
                   lambda: "through" in pair.a.sh("cat /sys/block/drbd1000/queue/write_cache"), 30)
    return ""


@on_pair("failing-primary", "a lone primary that has failed a write is checked and mounted by force")
def failing_primary(pair: Pair, _: int) -> str:
    pair.play("include pair; b down; a expect running peer=outdated; a write 2; a expect write=acknowledged")
    pair.a.run("chattr", "+i", IMAGE)
    pair.play("a write 3; a expect write=failed disk=inconsistent; a abandon; a unmount; a down")
    pair.a.run("chattr", "-i", IMAGE)
    pair.play("a up; a expect disk=inconsistent; a fails promote; a force-promote; a mount;"
              "a expect sound disk=up-to-date; a reads 2; a write 4; a expect write=acknowledged")
    require(re.search(r"Mount count: +1\n", pair.a.sh(f"dumpe2fs -h {IMAGE}")), "e2fsck has not run")
    return ""


@on_pair("kept-image", "the image of a crashed primary can be read, and becomes the primary again")
def kept_image(pair: Pair, _: int) -> str:
    pair.play("include pair; a fails mount-kept; a power-off; a power-on; a up; a mount-kept; a mount-kept")
    require(int(pair.a.sh("head -c12 /srv/kept/test/volume/number")) == 1, "the kept image lacks a write")
    pair.play("a force-promote; a mount; a expect sound; a reads 1")
    require(not pair.a.sh("ls /srv/kept"), "the image is mounted twice")
    return ""


@on_pair("open-files", "a process of the host that would block an unmount is found")
def open_files(pair: Pair, _: int) -> str:
    pair.play("include pair; a check-no-open-files")
    for use in (f"cd {MOUNTED}", f"exec 3<{MOUNTED}/volume/number"):
        said = pair.a.sh(f"{use}; drbd_probe check-no-open-files 2>&1 || true")
        require("(sh) uses" in said, f"after `{use}` the driver says: {said}")
    return ""


@on_pair("damaged-copy", "verify finds a changed block, and the next connect repairs it")
def damaged_copy(pair: Pair, _: int) -> str:
    pair.play("include pair")
    pair.b.sh(f"dd if=/dev/urandom of={IMAGE} bs=4k seek=9000 count=1 conv=notrunc,fsync")
    pair.play("a verify; a expect connected out-of-sync; a disconnect; a expect running;"
              f"a connect first; {IN_SYNC}; a verify; {IN_SYNC}")
    return ""


@on_pair("failing-copy", "a copy that has failed a write refuses to take over, also after a reboot")
def failing_copy(pair: Pair, _: int) -> str:
    pair.play("include pair")
    pair.b.run("chattr", "+i", IMAGE)
    pair.play("a write 2; a expect write=acknowledged peer=inconsistent not-asked; b power-off; b power-on")
    pair.b.run("chattr", "-i", IMAGE)
    pair.play(f"b up; b fails promote; b connect first discard; {IN_SYNC}; a verify; {IN_SYNC}")
    return ""


@on_pair("preallocated", "an image keeps all its blocks, and a disk without room is left as it was")
def preallocated(pair: Pair, _: int) -> str:
    pair.play("a fails create 100000; include pair; a fails extend 100000; a expect size=64;"
              "a,b extend 1024; a grow")
    pair.a.run("fstrim", MOUNTED, check=False)
    pair.play("a unmount")
    for guest in (pair.a, pair.b):
        blocks = int(guest.run("stat", "--format=%b", IMAGE).stdout)
        require(blocks * 512 >= 1 << 30, f"the image on {guest.name} has only {blocks} blocks")
    require(pair.a.run("mkdir", f"{MOUNTED}/volume", check=False).returncode != 0,
            "the empty mount point accepts files")
    pair.a.run("e2fsck", "-fn", "/dev/drbd1000")
    return ""


@on_pair("damaged-file-system", "an error of ext4 is reported, and a mount makes only the safe repairs")
def damaged_file_system(pair: Pair, _: int) -> str:
    pair.play("include pair; a expect sound")
    pair.a.sh("echo test >/sys/fs/ext4/drbd1000/trigger_fs_error")
    pair.play("a expect damaged; a unmount; a mount; a expect sound; a reads 1;"
              "a write 2; a expect write=acknowledged")
    pair.a.sh(f"mkdir {MOUNTED}/orphan")
    pair.play("a unmount")
    pair.a.run("debugfs", "-w", "-f", "-", "/dev/drbd1000", stdin="unlink orphan\nssv state 3\n")
    pair.play("a fails mount; a fails mount")
    pair.a.run("e2fsck", "-fy", "/dev/drbd1000", check=False)
    pair.play("a mount; a expect sound; a reads 2")
    return ""


@on_pair("inodes", "a file system with many empty files counts as used, and a growth adds inodes")
def inodes(pair: Pair, _: int) -> str:
    pair.play("include pair; a expect enough-inodes")
    pair.a.sh(f"cd {MOUNTED}; seq 3500 | xargs touch")
    pair.play("a expect few-inodes; a,b extend 192; a grow; a expect enough-inodes")
    return ""


@on_pair("wrong-secret", "copies with different secrets do not connect")
def wrong_secret(pair: Pair, _: int) -> str:
    pair.play("a,b create 64; a,b up; a connect first; b connect second")
    wait_until("a host gives up", lambda: any(
        "stand-alone" in guest.sh("drbd_probe observe") for guest in (pair.a, pair.b)), 60)
    pair.play("a,b expect peer=unknown")
    return ""


@on_pair("foreign-resource", "a user's own DRBD resource keeps its handler and its device")
def foreign_resource(pair: Pair, _: int) -> str:
    guest = pair.a
    guest.write("/etc/drbd.d/own.res", f"""resource own {{
        device minor 1000; disk /dev/loop7; meta-disk internal; disk {{ fencing resource-only; }}
        handlers {{ pri-on-incon-degr "touch /run/own-handler"; }}
        on {guest.name} {{ address {guest.address}:7789; }}
        on {pair.b.name} {{ address {pair.b.address}:7789; }} }}\n""")
    guest.write("/etc/drbd.d/global_common.conf", "global { usage-count no; }\n")
    pair.play("a create 64; a up; a down")
    guest.sh("truncate -s 32M /srv/own; losetup /dev/loop7 /srv/own; drbdadm create-md own;"
             "drbdadm up own; drbdadm primary --force own")
    pair.play("a fails up; a expect down not-asked; a fails format; a abandon; a down")
    state = guest.sh("drbdadm role own; drbdadm dstate own").split()
    require(state == ["Primary/Unknown", "UpToDate/Outdated"], f"the user's resource is {state}")
    guest.sh("drbdadm detach --force own")
    wait_until("the user's handler runs", lambda: guest.sh("find /run -name own-handler"), 60)
    guest.sh("drbdadm down own; losetup -d /dev/loop7; rm /srv/own /etc/drbd.d/own.res")
    return ""
