"""One switch under faults, by an operator who does what docs/migrate/following.md says."""

import collections
import contextlib
import queue
import random
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from balancer import Balancer
from clients import Client, Clients
from faults import Log, MemberKiller, Supervisor, check_no_crash
from history import Outcome
from sides import until

PERHAPS_NEITHER = 5
MAX_COMMANDS = 8
# The line that begins each step, and about how long the step lasts. The balancer reports the last one.
STEPS = {"start": ("", 0.1), "comparing": ("Comparing all keys", 0.1), "fenced": ("The source is fenced", 0.03),
         "moving": ("Moving the clients", 0.02), "moved": ("The balancer is repointed", 0.015)}
VICTIMS = ("command", "follow", "source", "target")


def ports_of(side: Any) -> list[int]:
    return [member.client_port for member in side.members]


@dataclass(frozen=True)
class Kill:
    victim: str
    step: str
    delay: float
    downtime: float


def draw_kills(dice: random.Random, steps: list[str]) -> list[Kill]:
    kills = []
    for victim, chance in zip(VICTIMS, (0.6, 0.2, 0.35, 0.35), strict=True):
        step = dice.choice(steps)
        kill = Kill(victim, step, dice.uniform(0, STEPS[step][1]), dice.uniform(0, 0.5 if victim == "follow" else 1.5))
        if dice.random() < chance:
            kills.append(kill)
    return kills


class Handover:
    """REQUIRES: `kvctl follow` has been started, and both sides are up."""

    def __init__(self, pair: Any, balancer: Balancer, clients: Clients, dice: random.Random, log: Log) -> None:
        self.pair, self.balancer, self.clients, self.dice, self.log = pair, balancer, clients, dice, log
        self.killers = {"source": MemberKiller(pair.source), "target": MemberKiller(pair.target)}
        self.supervisor = Supervisor(pair, log)
        self.counts: collections.Counter[str] = collections.Counter()

    def close(self) -> None:
        self.supervisor.stop()
        self.pair.kill()
        for killer in self.killers.values():
            killer.await_restart()

    def run(self) -> None:
        """REQUIRES: await_following has returned."""
        faulty = self.dice.choice((0, 1, 1, 2, 3))
        primary: str | None = "source"
        for number in range(MAX_COMMANDS):
            is_abort = primary is None and self.dice.random() < 0.4
            primary = self.command(is_abort, has_faults=number < faulty)
            if primary:
                self.balancer.point_at(ports_of(getattr(self.pair, primary)))
                self.await_writes(is_following=primary == "source")
            if primary == "target":
                self.await_end_of_following()
                return
        raise AssertionError(f"the target is not the primary after {MAX_COMMANDS} commands, of which {faulty} had faults")

    def until(self, what: str, condition: Callable[[], object], is_following: bool = True) -> None:
        def holds() -> object:
            self.clients.raise_failure()
            check_no_crash(self.pair.source)
            check_no_crash(self.pair.target)
            code = self.supervisor.final_code()
            assert code is None or not is_following, f"kvctl follow has ended with {code} before: {what}"
            return condition()
        until(what, holds)

    def await_writes(self, is_following: bool) -> None:
        goal = self.clients.writes + 5
        self.until("the clients write", lambda: self.clients.writes >= goal, is_following)

    def await_end_of_following(self) -> None:
        self.supervisor.stop()
        code = self.pair.process.wait(30)
        assert code in (0, -signal.SIGKILL) or "has caught up" not in self.pair.log(), f"kvctl follow has ended with {code} after the switch"
        for killer in self.killers.values():
            killer.await_all()

    def aim(self, kills: list[Kill]) -> None:
        for name, killer in self.killers.items():
            dice = random.Random(self.dice.random())
            if any(kill.victim == name for kill in kills):
                killer.aim(dice)

    def strike(self, kill: Kill, process: "subprocess.Popen[str] | None" = None) -> None:
        if process and process.poll() is not None:
            return
        if kill.victim in self.killers:
            self.killers[kill.victim].kill(kill.downtime)
        elif kill.victim == "follow":
            self.supervisor.kill(kill.downtime)
        elif process:
            process.kill()
        self.log(f"killed: {kill.victim}, in the step {kill.step}")
        self.counts[f"kills of {kill.victim}"] += 1
        self.counts["kills in the pause"] += kill.step in ("fenced", "moving", "moved")

    def await_following(self) -> None:
        kills = [kill for kill in draw_kills(self.dice, ["start"]) if kill.victim != "command"]
        self.aim(kills)
        for kill in kills:
            time.sleep(kill.delay)  # the random moment
            self.strike(kill)
        self.until("the target has caught up", lambda: "has caught up" in self.supervisor.output())
        self.await_writes(is_following=True)

    def switch_flags(self, has_faults: bool) -> list[str]:
        move, is_impatient = self.balancer.command, self.dice.random() < 0.25
        if self.dice.random() < 0.15 and has_faults:
            move += "; false"
        return ["--move-clients", move, *(["--max-pause", "1s"] if is_impatient and has_faults else []),
                *(["--client-endpoints", self.balancer.endpoint] if self.pair.source.is_etcd else [])]

    def command(self, is_abort: bool, has_faults: bool) -> str | None:
        """Runs a switch or an abort. Returns the side that its result names as the primary."""
        kills = draw_kills(self.dice, ["start"] if is_abort else [*STEPS, "fenced"]) if has_faults else []
        self.aim(kills)
        flags = ["--abort"] if is_abort else self.switch_flags(has_faults)
        self.log("kvctl follow switch " + " ".join(flags).replace(self.balancer.command, "REPOINT"))
        code, output = self.execute(self.pair.command("switch", *flags), kills)
        self.log(f"exit code {code}")
        self.counts[f"{'aborts' if is_abort else 'switches'} with exit code {code}"] += 1
        claimed = claimed_primary(code, output, is_abort)
        # A write to an etcd that may still follow would spoil it.
        may_probe = not self.pair.target.is_etcd or claimed == "target"
        writable = [name for name in ("target", "source") if (may_probe or name == "source") and self.accepts_writes(name)]
        assert len(writable) <= 1, "both sides accept writes"
        assert not claimed or writable == [claimed], f"exit code {code} means that the {claimed} accepts writes; these do: {writable}"
        self.counts["interrupted pauses"] += not writable
        return claimed

    def execute(self, command: list[str], kills: list[Kill]) -> tuple[int, str]:
        lines: queue.Queue[str | None] = queue.Queue()

        def repoint() -> None:
            self.balancer.point_at(ports_of(self.pair.target))
            lines.put(STEPS["moved"][0])

        def read() -> None:
            for line in process.stdout or ():
                lines.put(line.rstrip())
            lines.put(None)

        self.balancer.on_command = repoint
        output = []
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            threading.Thread(target=read, daemon=True).start()
            try:
                line: str | None = ""
                while line is not None:
                    due = sorted((kill for kill in kills if line.startswith(STEPS[kill.step][0])), key=lambda kill: kill.delay)
                    kills, began = [kill for kill in kills if kill not in due], time.monotonic()
                    for kill in due:
                        time.sleep(max(began + kill.delay - time.monotonic(), 0))  # the random moment
                        self.strike(kill, process)
                    if line := lines.get(timeout=120):
                        self.log(f"  {line}")
                        output.append(line)
                return process.wait(), "\n".join(output)
            finally:
                process.kill()

    def accepts_writes(self, name: str) -> bool:
        """Writes until a member accepts or refuses. The writes are part of the history."""
        def probe() -> Outcome | None:
            member = random.choice(getattr(self.pair, name).members)
            with contextlib.closing(Client(member.endpoint, self.clients.history)) as client:
                outcome = client.write("probe").outcome
            return None if outcome is Outcome.UNKNOWN else outcome
        return until(f"the {name} accepts or refuses a write", probe) is Outcome.WRITTEN


def claimed_primary(code: int, output: str, is_abort: bool) -> str | None:
    """The manual's table of exit codes."""
    if code in (-signal.SIGKILL, PERHAPS_NEITHER):
        return None
    if code == 0:
        return "source" if is_abort else "target"
    assert code in (1, 2, 4), f"the manual has no exit code {code}"
    if "The target is the primary" in output:
        return "target"
    assert "The source accepts writes" in output or "has not changed which side" in output, "the message names no side"
    return "source"
