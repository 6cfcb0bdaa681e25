"""The verdicts of the runner, and its cleanups. These tests start no lab."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.check import Alone, Check, KnownFault
from lab.commands import Failure, require
from lab.progress import Progress
from lab.runner import Runner

FAULT = KnownFault("the agent ignores events", symptom="no event")


def verdict(*functions: Alone, fault: KnownFault | None = None) -> tuple[bool, str]:
    """Returns whether the run succeeds, and its output."""
    checks = [Check("sample", "a sample", alone=function, known_fault=fault) for function in functions]
    with contextlib.redirect_stdout(io.StringIO()) as output:
        return Runner(Path(), [], brief=True).run(checks), output.getvalue()


def failing(message: str) -> Alone:
    def function(_: Path) -> str:
        raise Failure(message)
    return function


class RunnerTest(unittest.TestCase):
    def test_a_check_that_would_pass_the_second_time_fails(self) -> None:
        calls = []

        def flaky(programs: Path) -> str:
            calls.append(programs)
            require(len(calls) > 1, "not yet")
            return ""

        self.assertFalse(verdict(flaky)[0])
        self.assertEqual(len(calls), 1)

    def test_the_next_check_runs_after_an_exception(self) -> None:
        succeeds, output = verdict(lambda _: str(int("x")), lambda _: "42 requests")
        self.assertFalse(succeeds)
        self.assertIn("42 requests", output)

    def test_the_output_ends_with_the_cause_of_a_failure(self) -> None:
        _, output = verdict(failing("up exited with 1:\nno host is ready"), lambda _: "42 requests")
        self.assertRegex(output.rpartition("42 requests")[2], "up exited with 1:(?s:.*)sample +FAILED")

    def test_a_known_fault_is_printed_and_does_not_fail_the_run(self) -> None:
        succeeds, output = verdict(failing("no event came"), fault=FAULT)
        self.assertTrue(succeeds)
        self.assertRegex(output, "known fault .* the agent ignores events")

    def test_a_known_fault_does_not_hide_another_failure(self) -> None:
        self.assertFalse(verdict(failing("the engine exited"), fault=FAULT)[0])

    def test_a_check_with_a_known_fault_fails_once_it_passes(self) -> None:
        succeeds, output = verdict(lambda _: "", fault=FAULT)
        self.assertFalse(succeeds)
        self.assertIn("remove its known fault", output)

    def test_a_resumed_run_repeats_no_check_that_has_ended_and_keeps_its_failures(self) -> None:
        calls = []

        def sample(name: str) -> Check:
            def function(_: Path) -> str:
                calls.append(name)
                require(name != "bad", "it is broken")
                return ""
            return Check(name, "a sample", alone=function)

        with tempfile.TemporaryDirectory() as directory, contextlib.redirect_stdout(io.StringIO()):
            progress = Progress(Path(directory, "passed"), Path(directory, "failed"))
            verdicts = [Runner(Path(), [], True, progress).run([sample(name) for name in names])
                        for names in (["good", "bad"], ["good", "bad", "later"], ["good", "later"])]
        self.assertEqual(calls, ["good", "bad", "later"])
        self.assertEqual(verdicts, [False, False, True])

    def test_the_containers_of_many_calm_checks_do_not_pile_up(self) -> None:
        left_behind: list[object] = []
        at_cleanups = []

        def leave_a_container(lab: object, _: int) -> str:
            left_behind.append(lab)
            return ""

        def clean() -> None:
            at_cleanups.append(len(left_behind))
            left_behind.clear()

        checks = [Check(f"calm-{number}", "a sample", in_lab=leave_a_container, calm=True)
                  for number in range(80)]
        with mock.patch("lab.runner.Lab") as lab, mock.patch("lab.runner.make_images"), \
                contextlib.redirect_stdout(io.StringIO()):
            lab.return_value.__enter__.return_value.clean = clean
            self.assertTrue(Runner(Path(), [], brief=True).run(checks))
        self.assertEqual(sum(at_cleanups), 80)
        self.assertLessEqual(max(at_cleanups), 20)
