"""Causes faults in rounds, and follows their problems from the beginning to the end."""

import re
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from lab.cluster import Lab
from lab.commands import require, say
from lab.problems.reports import PLACES, Report, Reports

ADVISED_COMMAND = re.compile(r"\b[Rr]un `(kvctl [^`]+)`")
TIMEOUT = 100  # in seconds; alerts begin and end after at most 60
POLL = 4

Steps = Callable[[Lab, "Advice"], Iterator[None]]


@dataclass(frozen=True)
class Fault:
    steps: Steps  # causes the fault, yields, and repairs it
    problems: dict[str, str]  # by kind: a name that the report must contain
    advice_runs: bool


def fault(problems: dict[str, str], advice_runs: bool = True) -> Callable[[Steps], Fault]:
    return lambda steps: Fault(steps, problems, advice_runs)


class Advice:
    """The advice of `doctor` that has not been followed yet."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self.by_kind: dict[str, str] = {}

    def follow(self, kind: str, **placeholders: str) -> None:
        """Runs the first advised command as it is printed, outside of any project."""
        text = self.by_kind.pop(kind, "")
        commands = ADVISED_COMMAND.findall(text)
        require(commands, f"the advice for {kind} has no command to run: {text!r}")
        words = [placeholders.get(word, word) for word in commands[0].split(" ")]
        self._lab.user.run("sh", "-c", " ".join(words), timeout=120)

    def finish(self, kind: str) -> None:
        """Requires that no repair is left. A command that only shows details must print some."""
        text = self.by_kind.pop(kind, "")
        require(not ADVISED_COMMAND.search(text), f"the advice for {kind} was not followed: {text}")
        for command in re.findall(r"`(kvctl [^`]+)` (?:shows|lists|and)", text):
            done = self._lab.user.sh(command.replace("kvctl top", "kvctl top --once"), check=False)
            require(done.returncode == 0 or done.stdout, f"`{command}` fails: {done.stderr}")


class Walk:
    """A failure is printed with its evidence and added to `failures`, and the walk continues."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self._begin = time.monotonic()
        self._advice = Advice(lab)
        self._reports = Reports(lab)
        self.failures: list[str] = []

    def begin(self, walked: set[str]) -> None:
        self._await_health(PLACES, "at the beginning")
        if differing := walked ^ self._reports.known_kinds:
            self._fail(f"only the product or only the walk has the kinds {sorted(differing)}")

    def run_round(self, name: str, faults: Sequence[Fault]) -> None:
        """Causes all faults, and repairs them in the reverse order."""
        caused = []
        for one in faults:
            steps = one.steps(self._lab, self._advice)
            if self._attempt(f"causing {one.steps.__name__}", lambda: next(steps)):
                caused.append((one, steps))
        self._await_problems({kind: text for one, _ in caused for kind, text in one.problems.items()})
        for one, steps in reversed(caused):
            self._attempt(f"repairing {one.steps.__name__}", lambda: self._repair(one, steps))
        # The alerts end during the next round.
        self._await_health(("doctor", "console", "metric"), f"after the round {name}")

    def end(self) -> None:
        self._await_health(("alert",), "at the end")

    def _repair(self, one: Fault, steps: Iterator[None]) -> None:
        next(steps, None)
        if one.advice_runs:
            for kind in one.problems:
                self._advice.finish(kind)

    def _await_problems(self, problems: dict[str, str]) -> None:
        """Alerts take longest, and cost nothing to poll. The other places must still agree afterwards."""
        def missing(report: Report) -> list[str]:
            return [kind for kind, name in problems.items() if not report.find(kind, name)]

        for place, seconds in (("alert", TIMEOUT), ("doctor", 20), ("console", 20), ("metric", 20)):
            report = self._poll(place, time.monotonic() + seconds, lambda one: not missing(one))
            if missing(report):
                self._fail(f"{place} lacks {', '.join(missing(report))}", str(report))
            if place == "doctor":
                self._say(str(report))
                self._advice.by_kind = {kind: (report.find(kind, name) or {}).get("advice", "")
                                        for kind, name in problems.items()}

    def _await_health(self, places: Sequence[str], when: str) -> None:
        deadline = time.monotonic() + TIMEOUT
        for place in places:
            report = self._poll(place, deadline, self._reports.is_healthy)
            if not self._reports.is_healthy(report):
                kinds = ", ".join(sorted({one["kind"] for one in report.entries}))
                self._fail(f"{place} has {kinds or 'an error'} {when}", str(report))

    def _poll(self, place: str, deadline: float, suffices: Callable[[Report], bool]) -> Report:
        while not suffices(report := self._reports.read(place)) and time.monotonic() < deadline:
            time.sleep(POLL)
        return report

    def _attempt(self, what: str, action: Callable[[], object]) -> bool:
        self._say(what)
        try:
            action()
        except Exception:  # Even a mistake in one fault's code must not hide the other results.
            self._fail(what, traceback.format_exc())
            return False
        return True

    def _fail(self, what: str, evidence: str = "") -> None:
        self.failures.append(what)
        self._say(f"FAILED: {what}\n{evidence}")

    def _say(self, text: str) -> None:
        say(f"problems, {time.monotonic() - self._begin:.0f} s: {text}")
