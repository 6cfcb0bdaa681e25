"""Watches `kvctl doctor`, follows its advice, and compares its problems and the alerts with the clients' outages."""

import json
import shlex
import threading
import time
from collections.abc import Callable
from typing import Any

from lab.commands import Failure, require, say
from lab.operator.clients import APPLICATIONS, CLIENTS
from lab.operator.ledgers import SECOND, Span, clock
from lab.operator.world import World
from lab.problems.walk import ADVISED_COMMAND

Problem = dict[str, Any]

POLL = 5  # All of these are seconds.
OUTAGE_WITH_A_PROBLEM = 30
OUTAGE_WITH_AN_ALERT = 110
WAIT_BEFORE_ADVICE = 40  # except for the results of the past, which no waiting changes
PAST_RESULTS = ("job-failed", "backup-failed", "release-failed")
HEALING = 420
NO_RESPONSE = 4  # the exit code of doctor
# The problems that a busy machine has by itself.
TOLERATED = ("member-slow",)
OF_MACHINES = ("no-quorum", "store-full", "no-scheduler", "member-down", "unreadable", "host-lost", "host-problem",
               "disk-low", "proxy-down", "tunnel")


class Doctor:
    def __init__(self, world: World) -> None:
        self._world = world
        self._samples: list[tuple[Span, list[Problem]]] = []
        self._judged = dict.fromkeys(CLIENTS, 0)  # the number of outages
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._watch, daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._ended.set()
        self._thread.join()

    def _watch(self) -> None:
        while not self._ended.wait(POLL):
            self._world.ledgers.refresh()
            if any(self._world.ledgers[name].error for name in CLIENTS):
                self.problems()

    def problems(self) -> list[Problem]:
        begin = time.time_ns()
        done = self._world.kvctl("doctor", "-o", "json")
        found = json.loads(done.stdout)["findings"] if done.stdout else []
        if done.returncode == NO_RESPONSE or not done.stdout:
            found.append({"kind": "no-quorum", "subject": "doctor", "evidence": done.stderr})
        problems = [one for one in found if one.get("kind") and one["kind"] not in TOLERATED]
        self._samples.append((Span(begin, time.time_ns()), problems))
        return problems

    def heal(self, matters: Callable[[Problem], bool] = lambda _: True) -> None:
        """Waits until no problem is left, and runs the commands that are advised for those that stay."""
        deadline, seen = time.monotonic() + HEALING, dict[tuple[str, str], float]()
        while problems := list(filter(matters, self.problems())):
            require(time.monotonic() < deadline, f"the advice of doctor does not heal the cluster:\n{describe(problems)}")
            seen = {key: seen.get(key, time.monotonic()) for key in map(name_of, problems)}
            for one in problems:
                if time.monotonic() - seen[name_of(one)] > (4 if one["kind"] in PAST_RESULTS else WAIT_BEFORE_ADVICE):
                    self._follow(one)
                    seen[name_of(one)] = time.monotonic()
                    break
            time.sleep(2)

    def heal_machines(self) -> None:
        """Also ends the pause after a certificate's failed orders, which can outlast the certificates of this run."""
        self.heal(lambda one: one["kind"] in OF_MACHINES
                  or (one["kind"] == "certificate" and "next attempt" in one.get("evidence", "")))

    def _follow(self, problem: Problem) -> None:
        say(f"{clock(time.time_ns())}   doctor: {describe([problem])}")
        for command in ADVISED_COMMAND.findall(problem.get("advice", ""))[:1]:
            concerned = [one for one in self._world.applications if one.name in json.dumps(problem)]
            done = self._world.kvctl(*shlex.split(command)[1:], directory=concerned[0].directory if concerned else None)
            say(f"    {command}: exit code {done.returncode} {done.stderr.strip()[-300:] if done.returncode else ''}")

    def require_reports(self) -> int:
        """Judges the outages that have ended since the last call, and returns their number."""
        silent, count = [], 0
        for name in CLIENTS:
            outages = self._world.ledgers[name].outages[self._judged[name]:]
            self._judged[name] += len(outages)
            for span, error in outages:
                if span.seconds >= OUTAGE_WITH_A_PROBLEM and not any(map(span.overlaps, self._world.planned[name])):
                    count += 1
                    if missing := self._missing_report(name, span):
                        silent.append(f"the client of {name} could not write from {span}, without {missing}: {error}")
        if silent:
            raise Failure("\n".join(silent))
        return count

    def _missing_report(self, name: str, outage: Span) -> str:
        def concerns(kind: str, details: object) -> bool:
            return kind in OF_MACHINES or (name in APPLICATIONS and name in json.dumps(details))

        if not any(concerns(one["kind"], one) for span, problems in self._samples if span.overlaps(outage)
                   for one in problems):
            return "a problem"
        if outage.seconds < OUTAGE_WITH_AN_ALERT or any(map(outage.overlaps, self._world.blackouts)):
            return ""
        # An alert may have begun earlier, and may wait for its delivery until the outage has ended.
        last = {(one["alert"], one["subject"]): one for one in self._world.alerts()
                if one["status"] == "firing" or one["seconds"] * SECOND < outage.begin}
        return "" if any(one["status"] == "firing" and concerns(one["alert"], one) for one in last.values()) else "an alert"


def name_of(problem: Problem) -> tuple[str, str]:
    return problem["kind"], problem.get("subject", "")


def describe(problems: list[Problem]) -> str:
    return "\n".join(f"{one['kind']}, {one.get('subject')}: {one.get('evidence')}. {one.get('advice')}" for one in problems)
