#!/usr/bin/env python3
"""How long the network process needs to apply one container's change, by the number of hosts. Needs root.

    PYTHONPATH=tests/cluster_net bench/hosts/net_cost.py build/release/bin

The process runs in a network namespace of its own, with the kernel's real routes and rules.
"""

import contextlib
import json
import statistics
import sys
import time

from net_harness import Host, program_of, wait_until
from net_hosts_test import large_state

SIZES = (125, 500, 2000)
ROUNDS = 15
NAMESPACE = ["unshare", "--net", "sh", "-ec", """ip link add keelson0 up type bridge
ip address add 10.210.1.1/24 dev keelson0
exec "$@" """, "sh"]


def time_change(host: Host, size: int, step: int) -> float:
    state = large_state(1, size)
    state["networks"]["shop"]["members"].append({"address": f"10.210.2.{100 + step}"})
    # An agent writes the keys in this order, and without blanks.
    state["hosts"] = [{key: one[key] for key in ("address", "subnet", "mtu", "name") if key in one} for one in state["hosts"]]
    line = json.dumps(state, separators=(",", ":")).encode() + b"\n"
    with wait_until("the network process listens", host.call) as connection:
        connection.settimeout(30)
        began = time.monotonic()
        connection.sendall(line)
        if (response := json.loads(connection.makefile().readline())) != {"revision": size, "ports": []}:
            raise SystemExit(f"the state of {size} hosts was not applied: {response}")
        return time.monotonic() - began


def main() -> None:
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        raise SystemExit(__doc__)
    program = program_of(sys.argv)
    with contextlib.ExitStack() as stack:
        hosts = {size: stack.enter_context(contextlib.closing(Host(program, before=NAMESPACE))) for size in SIZES}
        for host in hosts.values():
            host.start()
        first, *rounds = [{size: time_change(host, size, step) for size, host in hosts.items()} for step in range(ROUNDS + 1)]
    for size in SIZES:
        print(f"{size:5} hosts: {1000 * first[size]:6.0f} ms for the first state,",
              f"{1000 * statistics.median(one[size] for one in rounds):4.0f} ms for a change")


if __name__ == "__main__":
    main()
