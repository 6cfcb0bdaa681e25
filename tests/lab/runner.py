"""Runs each check once, and prints a table of the results."""

import enum
import re
import time
import traceback
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lab.check import Check
from lab.cluster import Lab
from lab.commands import Failure, say
from lab.demo import make_images
from lab.engines import Engine
from lab.progress import Progress

CALM_CHECKS_AT_ONCE = 4
# The containers that checks leave behind keep running, and the health checks of a hundred saturate two cores.
CALM_CHECKS_PER_CLEANUP = 16
LINES_OF_A_CAUSE = 25


class Outcome(enum.Enum):
    PASSED = "passed"
    FAILED = "FAILED"
    KNOWN_FAULT = "known fault"


@dataclass(frozen=True)
class Result:
    name: str
    outcome: Outcome
    seconds: float
    detail: str

    def __str__(self) -> str:
        last_line = (self.detail.strip().splitlines() or [""])[-1]
        return f"{self.name:<28} {self.outcome.value:<11} {self.seconds:>6.1f} s  {last_line[:200]}"


def attempt(check: Check, action: Callable[[], str]) -> Result:
    """Runs the action once, and compares what happens with what the check expects."""
    begin = time.monotonic()
    fault = check.known_fault
    try:
        outcome, detail = Outcome.PASSED, action()
        if fault:
            outcome = Outcome.FAILED
            detail = f"the check passes now; remove its known fault: {fault.description}"
    except Failure as failure:
        outcome, detail = Outcome.FAILED, str(failure)
        if fault and re.search(fault.symptom, detail):
            outcome, detail = Outcome.KNOWN_FAULT, fault.description
    except Exception:  # The remaining checks still run.
        outcome, detail = Outcome.FAILED, traceback.format_exc()
    return Result(check.name, outcome, time.monotonic() - begin, detail)


class Runner:
    """The checks share one lab. A check that fails or spoils the lab is followed by a new one."""

    def __init__(self, programs: Path, engines: Sequence[Engine], brief: bool,
                 progress: Progress = Progress()) -> None:
        self._programs = programs
        self._engines = engines
        self._brief = brief
        self._lab: Lab | None = None
        self._results: list[Result] = []
        self._progress = progress

    def run(self, checks: Sequence[Check]) -> bool:
        """Returns whether no check failed."""
        has_passed_so_far = self._progress.report_earlier_results([check.name for check in checks])
        checks = [check for check in checks if self._progress.is_open(check.name)]
        try:
            for check in checks:
                if check.alone:
                    self._run_alone(check)
            shared = [check for check in checks if check.in_lab]
            for engines in dict.fromkeys(self._engines_of(check) for check in shared):
                self._run_group([check for check in shared if self._engines_of(check) == engines])
        finally:
            self._drop_lab()
        failed = [result for result in self._results if result.outcome == Outcome.FAILED]
        print("", *(result for result in self._results if result not in failed), sep="\n", flush=True)
        for result in failed:  # Failures come last, because often only the end of a log is kept.
            print("", *result.detail.splitlines()[:LINES_OF_A_CAUSE], result, sep="\n", flush=True)
        return has_passed_so_far and not failed

    def _engines_of(self, check: Check) -> tuple[Engine, ...]:
        return check.engines or tuple(self._engines)

    def _run_group(self, checks: Sequence[Check]) -> None:
        """Runs checks that need the same engines."""
        calm = [check for check in checks if check.calm]
        for first in range(0, len(calm), CALM_CHECKS_PER_CLEANUP):
            self._run_together(calm[first:first + CALM_CHECKS_PER_CLEANUP])
        for check in sorted(checks, key=lambda one: one.spoils):
            if not check.calm:
                self._run_together([check])
        self._drop_lab()

    def _run_alone(self, check: Check) -> None:
        function = check.alone
        assert function is not None
        say(f"{check.name}: {check.what}")
        self._report(attempt(check, lambda: function(self._programs)))

    def _run_together(self, checks: Sequence[Check]) -> None:
        lab = self._lab or self._start_lab(self._engines_of(checks[0]))
        if len(checks) == 1:  # in this thread, so that Ctrl-C interrupts it
            results = [self._run_in(lab, checks[0])]
        else:
            with ThreadPoolExecutor(CALM_CHECKS_AT_ONCE) as pool:
                results = list(pool.map(lambda check: self._run_in(lab, check), checks))
        if any(check.spoils for check in checks) or any(
                result.outcome == Outcome.FAILED for result in results):
            self._drop_lab()
            return
        try:
            lab.clean()
        except Failure as failure:
            self._report(Result(checks[-1].name, Outcome.FAILED, 0, f"in the cleanup: {failure}"), lab)
            self._drop_lab()

    def _run_in(self, lab: Lab, check: Check) -> Result:
        function = check.in_lab
        assert function is not None
        count = check.brief if self._brief else check.full
        say(f"{check.name}: {check.what}" + (f" ({count} {check.unit})" if check.unit else ""))
        result = attempt(check, lambda: function(lab, count))
        self._report(result, lab)
        return result

    def _report(self, result: Result, lab: Lab | None = None) -> None:
        self._results.append(result)
        self._progress.record(result.name, result.outcome != Outcome.FAILED, str(result))
        if result.outcome == Outcome.FAILED:
            print(result.detail, lab.last_words(8) if lab else "", sep="\n")
        print(result, flush=True)

    def _start_lab(self, engines: Sequence[Engine]) -> Lab:
        say(f"starting three hosts with these engines: {', '.join(one.name for one in engines)}")
        self._lab = Lab(self._programs, engines).__enter__()
        make_images(self._lab)
        return self._lab

    def _drop_lab(self) -> None:
        lab, self._lab = self._lab, None
        if lab is not None:
            lab.stop()
