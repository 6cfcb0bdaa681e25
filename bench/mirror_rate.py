"""Compares a mirror that Keelson's driver has set up with DRBD set up by hand, in the same two guests.

The rounds alternate. Under emulation only the ratios mean anything.
"""

import argparse
import statistics
from pathlib import Path

from machines.pair import MOUNTED, Pair, open_pair, start_writer

MEBIBYTES = 64
WRITES = 1500
AWAIT_SYNC = "until grep -q Connected.*UpToDate/UpToDate /proc/drbd; do sleep 0.2; done"


def set_up_by_hand(pair: Pair) -> None:
    """Uses the defaults of losetup, drbdadm and mkfs."""
    hosts = "".join(f"on {one.name} {{ address {one.address}:7789; }}\n" for one in (pair.a, pair.b))
    for guest in (pair.a, pair.b):
        guest.write("/etc/drbd.conf", "global { usage-count no; }\nresource hand { device minor 1000;"
                    f"disk /dev/loop7; meta-disk internal; net {{ protocol C; }}\n{hosts} }}\n")
        guest.sh(f"modprobe -a drbd loop; fallocate -l {MEBIBYTES}M /srv/hand;"
                 "losetup /dev/loop7 /srv/hand; drbdadm create-md hand; drbdadm up hand")
    pair.a.sh("drbdadm wait-connect hand; drbdadm new-current-uuid --clear-bitmap hand/0;"
              f"drbdadm primary hand; mkfs.ext4 -q -b 4096 -E nodiscard /dev/drbd1000; mount -m /dev/drbd1000 {MOUNTED}")


def measure(pair: Pair) -> tuple[float, float]:
    """Returns synced writes a second, and the MiB a second of a full resync."""
    start_writer(pair.a, 0, WRITES, "/run/times")
    lines = pair.a.sh("while grep -q waiting /run/write; do sleep 2; done;"
                      "grep -q acknowledged /run/write; cat /run/times; rm /run/times").splitlines()
    writing = float(lines[-1].split()[2]) - float(lines[0].split()[2])
    begin, end = map(float, pair.b.sh(
        f"date +%s.%N; drbdsetup invalidate 1000; {AWAIT_SYNC}; date +%s.%N").split())
    return WRITES / writing, MEBIBYTES / (end - begin)


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench --mirror", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    ours, theirs = [], []
    with open_pair(Path("build/release/bin")) as pair:
        for _ in range(rounds):
            pair.play(f"a,b create {MEBIBYTES}; a,b up; a,b connect secret; a expect connected;"
                      "a skip-first-sync; a promote; a format; a mount")
            ours.append(measure(pair))
            pair.reset()
            set_up_by_hand(pair)
            theirs.append(measure(pair))
            print("Keelson {:.0f} writes/s, {:.1f} MiB/s; by hand {:.0f} writes/s, {:.1f} MiB/s".format(
                *ours[-1], *theirs[-1]), flush=True)
            pair.a.run("umount", MOUNTED)
            for guest in (pair.a, pair.b):
                guest.sh("drbdadm down hand; losetup -d /dev/loop7; rm /srv/hand")
    print(f"{'':<24} {'Keelson':>8} {'by hand':>8}  ratio (range)")
    for column, name in enumerate(("synced writes a second", "resync, MiB a second")):
        ratios = [one[column] / other[column] for one, other in zip(ours, theirs, strict=True)]
        medians = [statistics.median(row[column] for row in rows) for rows in (ours, theirs)]
        print(f"{name:<24} {medians[0]:>8.1f} {medians[1]:>8.1f}  {statistics.median(ratios):.2f} "
              f"({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()
