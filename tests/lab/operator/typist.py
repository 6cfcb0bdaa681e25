"""Types the commands of a task, with mistakes, and checks what each exit code claims."""

import re
import shlex
import time

from lab.commands import Done, Failure, require, say
from lab.operator.ledgers import clock
from lab.operator.tasks import Request, Task, Turn
from lab.operator.world import eventually

RECOVERY = 240  # seconds after the end of a fault, within which a command has to succeed
NOT_FOUND = 3
SIGNALLED = 128
INTERRUPTED = (130, 143)
# The messages of a command whose work an earlier attempt has done.
DONE_BEFORE = re.compile("already|exists|not found|does not exist|no such|not granted|is not (?!a live)|has no (?!space)|"
                         "no application|has a quorum, so nothing was changed|has been compacted", re.I)
ALWAYS_REPEATABLE = ("volume backup", "volume drill", "cluster backup", "backup-target test", "pull", "jobs run")
READY_CLAIMS = ("up", "start")


class Typist:
    def __init__(self, turn: Turn, profile: str, careless: bool) -> None:
        self._turn = turn
        self._world = turn.world
        self._profile = profile
        self._careless = careless
        self._task_began = time.monotonic()

    def perform(self, task: Task) -> None:
        self._task_began = time.monotonic()
        for request in task.steps(self._turn):
            mistake = self._turn.random.choice(["ctrl-c", "twice", ""]) if self._careless else ""
            self._request(request, mistake, self._turn.random.choice([0.1, 0.3, 1, 2, 4]))

    def type(self, line: str, stdin: str = "", interrupt_after: float | None = None) -> Done:
        began = time.monotonic()
        done = self._world.kvctl("--context", self._profile, *shlex.split(line), stdin=stdin,
                                 directory=self._turn.application.directory, interrupt_after=interrupt_after)
        last_line = ("".join(done.stderr.strip().splitlines()[-1:])[:300]) if done.returncode else ""
        say(f"{clock(time.time_ns())}   {self._profile} in {self._turn.application.name}: {line}"
            f"{f', Ctrl-C after {interrupt_after} s' if interrupt_after else ''}: "
            f"exit code {done.returncode} after {time.monotonic() - began:.0f} s  {last_line}")
        require(0 <= done.returncode < SIGNALLED or (interrupt_after and done.returncode in INTERRUPTED)
                or line.startswith(("run ", "exec ", "lock ")), f"CRASH or hang of {report(line, done)}")
        return done

    def _type_as_advised(self, request: Request, interrupt_after: float | None = None) -> Done:
        done = self.type(request.line, request.stdin, interrupt_after)
        if "The certificate is renewed now. Run the command again." in done.stderr:  # After `--distrust-former`.
            done = self.type(request.line, request.stdin)
        deadline = time.monotonic() + 30  # A scheduled run of the job takes at most 10 s once it has started.
        while "runs do not overlap" in done.stderr and time.monotonic() < deadline:
            time.sleep(2)
            done = self.type(request.line, request.stdin)
        return done

    def _request(self, request: Request, mistake: str, seconds: float) -> None:
        began = time.monotonic()
        done = self._type_as_advised(request, seconds if mistake == "ctrl-c" else None)
        if request.may_fail:
            return
        if request.refused:
            require(done.returncode != 0, f"FALSE SUCCESS of {report(request.line, done)}")
        elif done.returncode != 0:
            require(mistake == "ctrl-c" or self._has_met_a_fault(), f"a healthy cluster fails {report(request.line, done)}")
            done = self._repeat(request)
        self._verify(request, done, began)
        if mistake == "twice":
            began = time.monotonic()
            done = self._type_as_advised(request)
            if done.returncode != 0 and not request.refused and not was_done_before(request, done):
                require(self._has_met_a_fault(), f"a second time fails {report(request.line, done)}")
                done = self._repeat(request)
            self._verify(request, done, began)

    def _has_met_a_fault(self) -> bool:
        """The services may need longer than the machines, so a fault also affects the later commands of a task."""
        return self._world.disturbance.has_disturbed(self._task_began)

    def _repeat(self, request: Request) -> Done:
        """The manual says of every command that it can be run again."""
        self._world.disturbance.await_calm()
        deadline = time.monotonic() + RECOVERY
        while (done := self.type(request.line, request.stdin)).returncode != 0:
            if was_done_before(request, done) and holds(request):
                break
            require(time.monotonic() < deadline, f"no repetition helps {report(request.line, done)}")
            time.sleep(10)
        return done

    def _verify(self, request: Request, done: Done, began: float) -> None:
        disturbance = self._world.disturbance
        try:
            request.holds()
        except Failure as failure:
            # A fault may undo what a command has achieved, but a fault that it has found cannot.
            is_excused = self._has_met_a_fault() and not (
                request.line in READY_CLAIMS and done.returncode == 0 and disturbance.is_steady_since(began))
            require(is_excused, f"FALSE SUCCESS: {failure}\nafter {report(request.line, done)}")
            disturbance.await_calm()
            try:
                eventually(request.holds, RECOVERY)
            except Failure as late:
                raise Failure(f"after the fault: {late}\nafter {report(request.line, done)}") from None


def was_done_before(request: Request, done: Done) -> bool:
    if request.line.startswith(ALWAYS_REPEATABLE):
        return False
    return done.returncode == NOT_FOUND or bool(DONE_BEFORE.search(done.stderr))


def holds(request: Request) -> bool:
    try:
        request.holds()
    except Failure:
        return False
    return True


def report(line: str, done: Done) -> str:
    return f"`kvctl {line}`, with the exit code {done.returncode}:\n{done.stdout[-1500:]}{done.stderr[-2500:]}"
