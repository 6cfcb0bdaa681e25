"""The lab has no DRBD, so these records are planted. The tests of mirrors follow the advice on a model of DRBD."""

import json
import time
from collections.abc import Iterable, Iterator

from lab.cluster import Lab
from lab.problems.walk import Advice, fault
from lab.project import Project, on

HOST = "/keelson/hosts/h4"


def commit(lab: Lab, operations: Iterable[str]) -> None:
    """One transaction keeps the scheduler from repairing a part of the records."""
    lab.kvctl("txn", stdin="\n" + "\n".join(operations) + "\n\n\n")


def mirror_records(store: str) -> dict[str, object]:
    """Of two mirrors on h4, one has been stale for an hour, and the other is current and almost full."""
    since = int(time.time() - 3600) * 1000
    records: dict[str, object] = {}
    reports = {}
    for number, (name, current, used) in enumerate((("stale", False, 10), ("full", True, 95))):
        mirror = {"app": "mirrored", "number": number, "bytes": 1 << 30, "store": store, "version": 1, "term": 1,
                  "pairing": 1, "epoch": 1, "primary": "h4", "copy": "elsewhere", "formatted": True}
        records[f"/keelson/places/_/mirrors/{name}"] = mirror
        records[f"/keelson/places/_/volumes/mirrored_{name}"] = {
            "host": "h4", "owner": "mirrored/db/1", "generation": since, "mirror": name}
        records[f"{HOST}/copies/{name}"] = {"epoch": 1, "term": 1, "current": current, "since": since}
        reports[name] = {"saved": {"record": mirror, "started_term": 1}, "mounted": True, "used_percent": used}
    records[f"{HOST}/mirrors"] = {"store": store, "mirrors": reports}
    return records


@fault({"copy-stale": "mirrored_stale", "mirror-problem": "mirrored_full: 95%", "failover-blocked": "mirrored/db"},
       advice_runs=False)
def planted_mirrors(lab: Lab, _: Advice) -> Iterator[None]:
    """The agent of h4 would correct the records, so it is stopped, and its host is kept live without a lease."""
    project = Project(lab, "mirrored", f'  db: {{<<: *base, {on("h4")}}}\n')
    project.up()
    store = json.loads(lab.kvctl("get", f"{HOST}/mirrors", "--print-value-only").stdout)["store"]
    records = mirror_records(store) | {f"{HOST}/live": {}}
    lab["h4"].kill("kvagent")
    try:
        commit(lab, (f"put {key} {json.dumps(json.dumps(value))}" for key, value in records.items()))
        yield
        commit(lab, (f"del {key}" for key in records))
    finally:
        lab["h4"].start_agent()
    lab["h4"].wait_for_agent()
    project.kvctl("down")
