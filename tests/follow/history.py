"""What the clients have seen, and the check that one store could have shown it to them.

The ledger of the watch names the order of all writes, and each response names its place in that order. The
history is therefore linearizable if each response fits the ledger at its revision, and the revisions respect
real time. No search is needed. Each written value is unique.
"""

import bisect
import enum
import itertools
import math
from dataclasses import dataclass, field


class Outcome(enum.Enum):
    UNKNOWN = enum.auto()  # A write may take effect at any later time.
    REFUSED = enum.auto()  # by a side that is not the primary
    WRITTEN = enum.auto()
    READ = enum.auto()  # also a compare-and-swap whose comparison has failed


@dataclass(frozen=True)
class Version:
    """The default stands for a missing key."""

    value: str | None = None
    mod_revision: int = 0
    create_revision: int = 0
    version: int = 0
    lease: int = 0


@dataclass
class Operation:
    key: str
    value: str | None  # None for a read
    expected: int | None  # the mod_revision that a compare-and-swap requires
    lease: int
    began: float
    ended: float = math.inf
    outcome: Outcome = Outcome.UNKNOWN
    revision: int = 0
    found: Version = Version()


@dataclass(frozen=True)
class Event:
    revision: int
    key: str
    after: Version
    seen: float


@dataclass(frozen=True)
class Hold:
    """A client has relied on its lock: until it began to release it, or until its last renewal ran out."""

    key: str
    revision: int
    began: float
    ended: float


@dataclass
class History:
    operations: list[Operation] = field(default_factory=list)
    ledger: list[Event] = field(default_factory=list)
    holds: list[Hold] = field(default_factory=list)

    def last_revision(self) -> int:
        return self.ledger[-1].revision if self.ledger else 1

    def add_event(self, event: Event) -> None:
        """Each revision of these clients changes one key."""
        assert event.revision == self.last_revision() + 1, f"after revision {self.last_revision()}, the watch got {event}"
        self.ledger.append(event)


class Checker:
    """REQUIRES: the clients have ended, and the ledger is complete."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.events: dict[str, list[Event]] = {}
        for event in history.ledger:
            self.events.setdefault(event.key, []).append(event)
        self.written = {event.after.value: event for event in history.ledger if event.after.value is not None}

    def check(self, revision: int, final: dict[str, Version]) -> None:
        """`final` has all keys of the last primary at `revision`."""
        self.check_ledger()
        self.check_responses()
        self.check_real_time()
        self.check_locks()
        replayed = {key: found for key in self.events if (found := self.version_at(key, revision)) != Version()}
        assert final == replayed, f"the last primary has {final}, and the watch leads to {replayed}"

    def version_at(self, key: str, revision: int) -> Version:
        events = self.events.get(key, [])
        count = bisect.bisect_right(events, revision, key=lambda event: event.revision)
        return events[count - 1].after if count else Version()

    def check_ledger(self) -> None:
        writes = {one.value: one for one in self.history.operations if one.value is not None}
        for event in self.history.ledger:
            before = self.version_at(event.key, event.revision - 1)
            if event.after.value is None:
                assert before.lease, f"no client has asked for the deletion {event}"
                continue
            write = writes.pop(event.after.value, None)
            assert write and write.key == event.key, f"{event} was applied twice, or never sent"
            assert write.outcome in (Outcome.WRITTEN, Outcome.UNKNOWN), f"{write} has had an effect: {event}"
            assert write.expected in (None, before.mod_revision), f"{write} has replaced {before}"
            due = Version(write.value, event.revision, before.create_revision or event.revision, before.version + 1, write.lease)
            assert event.after == due, f"{event} should have made {due}"

    def check_responses(self) -> None:
        for one in self.history.operations:
            assert one.revision <= self.history.last_revision(), f"the revision of {one} is lost"
            due = self.version_at(one.key, one.revision)
            if one.outcome is Outcome.WRITTEN:
                assert (due.value, due.mod_revision) == (one.value, one.revision), f"{one} is lost: the ledger has {due}"
            elif one.outcome is Outcome.READ:
                assert one.found == due, f"{one} should have found {due}"
                assert one.expected != due.mod_revision, f"{one} should have succeeded"

    def check_real_time(self) -> None:
        """No operation takes effect before a revision that a response or an event had shown when it began."""
        shown = sorted([(one.ended, one.revision) for one in self.history.operations if one.revision]
                       + [(event.seen, event.revision) for event in self.history.ledger])
        newest = [0, *itertools.accumulate((revision for _, revision in shown), max)]
        for one in self.history.operations:
            known = newest[bisect.bisect_left(shown, (one.began, 0))]
            if one.outcome is Outcome.READ:
                assert one.revision >= known, f"{one} is stale: revision {known} was known before it began"
            elif one.value is not None and (event := self.written.get(one.value)):
                assert event.revision > known, f"{one} made {event}, but revision {known} was known before it began"

    def check_locks(self) -> None:
        holds = sorted(self.history.holds, key=lambda hold: (hold.key, hold.revision))
        for first, second in itertools.pairwise(holds):
            assert first.key != second.key or first.ended <= second.began, f"the lock had two holders: {first}, {second}"
        for hold in holds:
            end = next((event for event in self.events[hold.key] if event.revision > hold.revision), None)
            assert not end or end.seen >= hold.ended, f"{end} has ended {hold} too early"
