"""Every kind of problem reaches `doctor`, the console, an alert and a metric, and ends with its repair.

KEELSON_PROBLEMS=hosts,job-failed selects rounds and kinds.
"""

import os
from pathlib import Path

from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require
from lab.demo import make_images
from lab.engines import DEBIAN_12
from lab.host import Host
from lab.problems import applications, hosts, mirrors, outages
from lab.problems.walk import Fault, Walk

# Within a round, a fault may hinder the causes and repairs of those before it. The last round removes h4.
ROUNDS = {
    "store-full": [outages.full_quota],
    "member-problem": [outages.nearly_full_quota],
    "member-slow": [outages.throttled_member],
    "no-quorum": [outages.two_dead_members],
    "no-scheduler": [outages.dead_managers],
    "applications": [
        applications.deleted_volume, applications.failing_dump,
        applications.paused_container, applications.cordoned_host, applications.broken_release,
        applications.crash_loop, applications.failing_job, mirrors.planted_mirrors],
    "hosts": [
        hosts.name_without_address, hosts.ports_taken_at_boot, applications.hanging_backup, hosts.nearly_full_disk,
        hosts.blocked_tunnel, hosts.dead_instance, hosts.dead_receiver, hosts.dead_host, hosts.damaged_record,
        hosts.member_without_disk],
}


def kinds_in(rounds: dict[str, list[Fault]]) -> set[str]:
    return {kind for faults in rounds.values() for one in faults for kind in one.problems}


def selected_rounds() -> dict[str, list[Fault]]:
    names = set(os.environ.get("KEELSON_PROBLEMS", ",".join(ROUNDS)).split(","))
    unknown = names - kinds_in(ROUNDS) - set(ROUNDS)
    require(not unknown, f"KEELSON_PROBLEMS has unknown rounds or kinds: {sorted(unknown)}")
    rounds = {name: [one for one in faults if names & {name, *one.problems}] for name, faults in ROUNDS.items()}
    return {name: faults for name, faults in rounds.items() if faults}


@scenario("problems", "doctor, the console, alerts and metrics report every kind of problem, and its advice ends it")
def every_problem_is_reported_and_ends(programs: Path) -> str:
    rounds = selected_rounds()
    with Lab(programs) as lab:
        worker = Host(lab.switch, lab.root / "h4", 14, DEBIAN_12, lab.programs, [lab.shared])
        worker.members = lab.hosts
        lab.further_hosts.append(worker)
        try:
            worker.boot()
            worker.start_engine()
            lab.join(worker, "host")
            worker.wait_for_agent()
            make_images(lab)
            walk = Walk(lab)
            walk.begin(kinds_in(ROUNDS))
            for name, faults in rounds.items():
                walk.run_round(name, faults)
            walk.end()
        finally:
            worker.power_off()
        require(not walk.failures, "\n".join(walk.failures))
    return f"{len(kinds_in(rounds))} kinds"
