"""Kills members and `kvctl follow`, and starts them again as a supervisor would."""

import contextlib
import random
import signal
import threading
import time
from collections.abc import Callable
from typing import Any

from clients import Client, Failed
from history import History
from sides import until

UNAVAILABLE = 4
Log = Callable[[str], None]


def ask(member: Any, path: str, **body: object) -> dict[str, Any]:
    """Returns nothing if the request fails."""
    with contextlib.suppress(Failed), contextlib.closing(Client(member.endpoint, History())) as client:
        return client.call(path, **body)
    return {}


def check_no_crash(side: Any) -> None:
    for member in side.members:
        code = member.process.poll()
        assert code in (None, -signal.SIGKILL), f"the member at {member.endpoint} has ended with {code}:\n{member.log_tail()}"


def serves(side: Any, member: Any) -> bool:
    check_no_crash(side)
    # The /health of a fenced etcd fails.
    return bool(ask(member, "kv/range", key="AA==") if side.is_etcd else member.healthy())


class MemberKiller:
    """Keeps at most one member of a side down. One thread calls it."""

    def __init__(self, side: Any) -> None:
        self.side = side
        self.victim = side.members[0]
        self.restart: threading.Timer | None = None

    def aim(self, dice: random.Random) -> None:
        """Waits until all members serve. Prefers the leader, and the first member, to which kvctl talks."""
        self.await_all()
        statuses = [(member, ask(member, "maintenance/status")) for member in self.side.members]
        leaders = [member for member, status in statuses if status and status.get("leader") == status["header"]["member_id"]]
        self.victim = dice.choice([*self.side.members, self.side.members[0], *(leaders[:1] or self.side.members[:1]) * 2])

    def kill(self, downtime: float) -> None:
        if not self.restart:
            self.victim.kill()
            self.restart = threading.Timer(downtime, self.victim.start)
            self.restart.start()

    def await_restart(self) -> None:
        if self.restart:
            self.restart.join()
            self.restart = None

    def await_all(self) -> None:
        self.await_restart()
        until("all members serve", lambda: all(serves(self.side, member) for member in self.side.members))


class Supervisor:
    """Starts the `kvctl follow` of a pair again after a kill, or if a side did not respond at its start."""

    def __init__(self, pair: Any, log: Log) -> None:
        self.pair, self.log = pair, log
        self.earlier_output = ""
        self.restart_at = 0.0
        self.stopped = threading.Event()
        self.mutex = threading.Lock()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self) -> None:
        while not self.stopped.wait(0.05):
            with self.mutex:
                if self.pair.process.poll() in (-signal.SIGKILL, UNAVAILABLE) and time.monotonic() >= self.restart_at:
                    self.log(f"kvctl follow is started again after {self.pair.process.returncode}")
                    self.earlier_output += self.pair.log()
                    self.pair.follow()

    def kill(self, downtime: float) -> None:
        with self.mutex:
            self.restart_at = time.monotonic() + downtime
            self.pair.kill()

    def output(self) -> str:
        with self.mutex:
            return self.earlier_output + str(self.pair.log())

    def final_code(self) -> int | None:
        """The exit code, if `kvctl follow` has ended and will not be started again."""
        with self.mutex:
            code = self.pair.process.poll()
        return None if code in (-signal.SIGKILL, UNAVAILABLE) else code

    def stop(self) -> None:
        self.stopped.set()
        self.thread.join()
