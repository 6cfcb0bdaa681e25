"""A kube-apiserver under writes moves from three members of etcd to Keelson and back."""

import contextlib
import os
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from harness import expect, free_ports, run_scenarios  # noqa: E402: the path comes first
from kube_api import ApiServer  # noqa: E402
from ledger import Ledger  # noqa: E402
from moves import Moves, until  # noqa: E402
from sides import ETCD, Refused  # noqa: E402

# The new etcd must be restored within one interval.
COMPACTION_SECONDS = 15
EVENT_TTL = 20
# An idle watch resumes at its last progress notification, which must be newer than the last compaction. kubeadm
# sets 5 seconds for a compaction interval of 5 minutes.
PROGRESS = "watch-progress-notify-interval=3s"
CACHED, UNCACHED = ("configmaps",), ("secrets", "events")


def progress_flag_of_etcd():
    usage = subprocess.run([ETCD, "--help"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
    return f"--{PROGRESS}" if "--watch-progress-notify-interval" in usage else f"--experimental-{PROGRESS}"


def is_compacted(side, revision):
    try:
        side.call("kv/range", key="AA==", serializable=True, revision=revision)
    except Refused as refusal:
        return "compacted" in str(refusal)
    return False


def await_compaction(side):
    """Returns when the side has compacted a revision that it still had at the call."""
    low, high = 1, side.revision()
    while low < high:
        middle = (low + high) // 2
        low, high = (middle + 1, high) if is_compacted(side, middle) else (low, middle)
    until("a compaction", lambda: is_compacted(side, low), 4 * COMPACTION_SECONDS)


class Kubernetes:
    def __init__(self, stack):
        self.stack = stack

    def on_etcd(self):
        self.moves = Moves(self.stack, [progress_flag_of_etcd()], [f"--{PROGRESS}"])
        self.api = ApiServer(sys.argv[1], self.stack.enter_context(tempfile.TemporaryDirectory()), free_ports(1)[0],
                             self.moves.balancer.endpoint, f"--etcd-compaction-interval={COMPACTION_SECONDS}s",
                             f"--event-ttl={EVENT_TTL}s", "--watch-cache-sizes=secrets#0,events#0")
        self.stack.callback(self.api.stop)
        until("kube-apiserver is ready", self.api.is_ready, 240)
        began = time.monotonic()
        self.ledgers = {resource: Ledger(self.api.port, resource) for resource in CACHED + UNCACHED}
        await_compaction(self.moves.primary)
        self.lists = self.api.cache_lists()
        expect("the watch cache has only the cached resources", set(self.ledgers) & set(self.lists) == set(CACHED), self.lists)
        return self.measure(began)

    def measure(self, began):
        for ledger in self.ledgers.values():
            ledger.await_writes(30)
        waits, delays, failures = zip(*(ledger.waits_since(began) for ledger in self.ledgers.values()), strict=True)
        return (f"longest wait of a writer {max(waits):.2f} s, of a watch {max(delays):.2f} s; "
                f"{sum(failures)} requests repeated; load average {os.getloadavg()[0]:.1f}")

    def move(self):
        """The target repeats a compaction of the source, and makes one of its own after the switch."""
        self.moves.follow()
        await_compaction(self.moves.pair.target)
        began = time.monotonic()
        message = self.moves.switch()
        figures = self.measure(began)
        self.moves.stop_former_primary()
        await_compaction(self.moves.primary)
        again = [resource for resource, count in self.api.cache_lists().items() if count > self.lists.get(resource, 1)]
        expect("the watch cache lists no resource again", not again, again)
        return f"{figures}. {message}"

    def check_ledgers(self):
        for ledger in self.ledgers.values():
            ledger.finish()
        self.ledgers["events"].await_expiry(EVENT_TTL)
        expired = self.ledgers["events"].kept()
        for resource, ledger in self.ledgers.items():
            ledger.compare(expired if resource == "events" else set())
        expect("kube-apiserver is ready", self.api.is_ready())
        return (f"{sum(len(ledger.writes) for ledger in self.ledgers.values())} writes, {len(expired)} expired events, "
                f"{len(self.lists)} resources in the watch cache")


def main():
    with contextlib.ExitStack() as stack:
        kubernetes = Kubernetes(stack)
        run_scenarios([("on-etcd", kubernetes.on_etcd), ("to-keelson", kubernetes.move),
                       ("back-to-etcd", kubernetes.move), ("ledger", kubernetes.check_ledgers)], chained=True)


if __name__ == "__main__":
    main()
