"""One linearizable history over many switches between etcd and Keelson, with random kills.

Each side has three members. The first four switches are one of each kind; the seed chooses the later ones, and
all faults. The timing differs between runs, so a seed may need several runs to repeat a failure.
"""

import argparse
import collections
import contextlib
import glob
import os
import random
import shlex
import shutil
import signal
import sys
import tempfile
import time

from balancer import Balancer
from clients import Clients, decoded, version_of
from faults import ask
from handover import Handover, ports_of
from history import Checker
from sides import Pair, Side, until

FLAGS = ("--election-timeout=500", "--heartbeat-interval=50")
FIRST_TARGETS = ("new Keelson", "new Keelson", "former Keelson", "new etcd")


class Chain:
    def __init__(self, binaries, seed):
        self.binaries, self.seed = binaries, seed
        self.sides = []  # all that run
        self.former = None  # the last primary, if it is Keelson
        self.handed_over_at = 1  # The former primary has at least this revision.
        self.transcript = []
        self.counts = collections.Counter()
        self.began = time.monotonic()

    def log(self, text):
        self.transcript.append(f"{time.monotonic() - self.began:8.3f} {text}")

    def new_side(self, is_etcd):
        self.sides.append(Side(self.binaries, 3, *FLAGS, is_etcd=is_etcd))
        return self.sides[-1]

    def retire(self, *kept):
        for side in [side for side in self.sides if side not in kept]:
            side.kill()
            side.stop()
            self.sides.remove(side)

    def run(self, switches):
        self.primary = self.new_side(is_etcd=True).up()
        self.balancer = Balancer(ports_of(self.primary))
        self.clients = Clients(self.balancer.endpoint, self.seed)
        for number in range(switches):
            self.transcript.clear()
            self.switch(number, random.Random(f"{self.seed}/{number}"))
        self.check()

    def choose_target(self, number, dice):
        if number < len(FIRST_TARGETS):
            return FIRST_TARGETS[number]
        return dice.choice(["new Keelson", *["former Keelson"] * (2 if self.former else 0),
                            *["new etcd"] * (0 if self.primary.is_etcd else 2)])

    def compact(self, dice):
        """Keeps the revisions that the watch and the former primary still need."""
        revision = min(self.handed_over_at, self.clients.history.last_revision()) - dice.randrange(1, 20)
        if dice.random() < 0.3 and revision > 1:
            self.counts["compactions"] += bool(ask(self.primary.members[0], "kv/compaction", revision=revision))

    def switch(self, number, dice):
        kind = self.choose_target(number, dice)
        name = f"{'etcd' if self.primary.is_etcd else 'Keelson'} to {kind}"
        self.log(f"switch {number + 1}: {name}")
        self.compact(dice)
        target = self.former if kind == "former Keelson" else self.new_side(is_etcd=kind == "new etcd")
        self.clients.stray_sides = [self.primary]
        self.retire(self.primary, target)
        if kind == "new Keelson":
            target.up()
        with Pair(self.primary, target) as pair:
            pair.follow_into_etcd() if target.is_etcd else pair.follow()
            with contextlib.closing(Handover(pair, self.balancer, self.clients, dice, self.log)) as handover:
                handover.await_following()
                # Until now a new target was an empty primary. An etcd accepts writes all along.
                self.clients.stray_sides = [self.primary] if target.is_etcd else [self.primary, target]
                self.handed_over_at = self.clients.history.last_revision()
                handover.run()
            assert kind != "former Keelson" or "Copying" not in handover.supervisor.output(), "the former primary was copied"
        self.former, self.primary = None if self.primary.is_etcd else self.primary, target
        self.check_revoked_leases()
        self.counts += handover.counts
        self.counts[name] += 1
        print(f"{time.monotonic() - self.began:6.1f} s  switch {number + 1}: {name}, revision {self.clients.history.last_revision()}", flush=True)

    def check_revoked_leases(self):
        revoked, member = set(self.clients.revoked), self.primary.members[0]
        # A member lists the leases that it has applied, so a linearizable read comes first.
        listed = until("the leases are listed", lambda: ask(member, "kv/range", key="AA==") and ask(member, "lease/leases"))
        returned = revoked & {int(one["ID"]) for one in listed.get("leases", [])}
        assert not returned, f"revoked leases have returned: {returned}"

    def check(self):
        history = self.clients.history
        self.clients.stop()
        final = until("the last read succeeds", lambda: ask(self.primary.members[0], "kv/range", key="AA==", range_end="AA=="))
        revision = int(final["header"]["revision"])
        until("the watch is complete", lambda: self.clients.raise_failure() or history.last_revision() >= revision)
        self.clients.stop_watch()
        self.clients.raise_failure()
        Checker(history).check(revision, {decoded(pair["key"]): version_of(pair) for pair in final["kvs"]})
        assert {hold.key.split("/")[0] for hold in history.holds} == {"lock", "resident"}, "a lock was never held"
        self.counts.update(f"operations {one.outcome.name.lower()}" for one in history.operations)
        self.counts.update({"events": len(history.ledger), "holds of a lock": len(history.holds)})
        print("\n".join(f"{count:8} {name}" for name, count in sorted(self.counts.items())))

    def report_failure(self):
        kept = tempfile.mkdtemp(prefix="keelson-switches-")
        for side in self.sides:
            for path in glob.glob(f"{side.directory}/*.log"):
                shutil.copy(path, f"{kept}/{side.members[0].client_port}-{os.path.basename(path)}")
        print("\n".join(self.transcript), f"\nThe logs of the members are in {kept}.", file=sys.stderr)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", help="the directory of kvd and kvctl")
    parser.add_argument("switches", type=int, nargs="?", default=len(FIRST_TARGETS))
    parser.add_argument("seed", type=int, nargs="?", default=random.randrange(1_000_000))
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    chain = Chain(options.binaries, options.seed)
    try:
        chain.run(options.switches)
    except BaseException:
        chain.report_failure()
        etcd = [f"{name}={os.environ[name]}" for name in ("KEELSON_ETCD_DIRECTORY",) if name in os.environ]
        command = shlex.join([*etcd, "python3", sys.argv[0], options.binaries, str(options.switches), str(options.seed)])
        print(f"FAILED with seed {options.seed}: {command}", file=sys.stderr)
        raise
    finally:
        chain.retire()
    print(f"passed: {options.switches} switches with seed {options.seed}")


if __name__ == "__main__":
    main()
