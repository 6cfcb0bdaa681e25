"""What the clients have seen: acknowledged writes, outages and latencies. Times are in nanoseconds since 1970."""

import json
import statistics
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass, field

from lab.commands import Failure, require, wait_until
from lab.machine import Machine, python_module
from lab.operator.clients import CLIENTS

SECOND = 10**9


@dataclass(frozen=True)
class Span:
    begin: int
    end: int

    @property
    def seconds(self) -> float:
        return (self.end - self.begin) / SECOND

    def overlaps(self, other: "Span") -> bool:
        return self.begin <= other.end and other.begin <= self.end

    def __str__(self) -> str:
        return f"{clock(self.begin)} to {clock(self.end)}"


def clock(moment: int) -> str:
    return time.strftime("%H:%M:%S", time.localtime(moment / SECOND))


@dataclass
class Ledger:
    writes: list[Span] = field(default_factory=list)  # The acknowledged ones. `begin` is the number.
    outages: list[tuple[Span, str]] = field(default_factory=list)  # those that have ended, with their last error
    given_up: list[Span] = field(default_factory=list)  # A restore may drop the writes of these times.
    error: str | None = None  # of the last attempt

    def add(self, attempt: Span, error: str | None) -> None:
        if error is None:
            if self.error and self.writes:
                self.outages.append((Span(self.writes[-1].end, attempt.begin), self.error))
            self.writes.append(attempt)
        self.error = error


class Ledgers:
    def __init__(self, user: Machine, addresses: Sequence[str]) -> None:
        self._user = user
        self._lock = threading.Lock()
        self._read_bytes = 0
        self._ledgers = {name: Ledger() for name in CLIENTS}
        user.start("clients", *python_module("operator.clients"), "write", *addresses, GRPC_VERBOSITY="NONE")

    def __getitem__(self, name: str) -> Ledger:
        return self._ledgers[name]

    def refresh(self) -> None:
        require(self._user.runs("clients"), f"the clients have exited:\n{self._user.log_tail('clients')}")
        with self._lock, open(self._user.directory / "clients.log", "rb") as log:
            log.seek(self._read_bytes)
            for line in log.read().split(b"\n")[:-1]:
                self._read_bytes += len(line) + 1
                if line.startswith(b'["'):
                    name, begin, end, error = json.loads(line)
                    self[name].add(Span(begin, end), error)

    def await_writes(self, seconds: float) -> None:
        """Waits until every client has a new acknowledged write."""
        now = time.time_ns()

        def failing() -> dict[str, str | None]:
            self.refresh()
            return {name: one.error for name, one in self._ledgers.items() if not one.writes or one.writes[-1].begin < now}

        try:
            wait_until("all clients can write", lambda: not failing(), seconds, 0.5)
        except Failure as late:
            raise Failure(f"{late}: {failing()}") from None

    def stored(self, address: str, *names: str) -> dict[str, set[int]]:
        lines = self._user.run(*python_module("operator.clients"), "read", address, *names).stdout.splitlines()
        return {name: set(json.loads(line)) for name, line in zip(names, lines, strict=True)}

    def require_whole(self, address: str) -> None:
        self.refresh()
        acknowledged = {name: list(one.writes) for name, one in self._ledgers.items()}
        losses = []
        for name, stored in self.stored(address, *CLIENTS).items():
            given_up = self[name].given_up
            if lost := [one for one in acknowledged[name]
                        if one.begin not in stored and not any(map(one.overlaps, given_up))]:
                given_up.append(Span(lost[0].begin, lost[-1].end))  # Later steps are not blamed for it.
                losses.append(f"LOST: {name} lacks {len(lost)} acknowledged writes from {given_up[-1]}")
        require(not losses, "\n".join(losses))

    def median_latency(self, name: str, span: Span) -> float:
        return statistics.median(one.seconds for one in self[name].writes if span.overlaps(one))

    def count(self) -> int:
        return sum(len(one.writes) for one in self._ledgers.values())
