"""A writer and a watch of one resource of Kubernetes, and the comparison of what they have seen."""

import itertools
import json
import threading
import time
from typing import Any, NamedTuple

from harness import expect, until
from kube_api import Link

# These pauses limit the load. The second one is also part of the measured wait.
SECONDS_BETWEEN_WRITES, SECONDS_BEFORE_RETRY = 0.05, 0.05
EVENT_TYPES = {"POST": "ADDED", "PATCH": "MODIFIED", "DELETE": "DELETED"}
# With these statuses, an earlier attempt has had its effect although it has failed.
ALREADY_DONE = {"POST": 409, "DELETE": 404}


class Write(NamedTuple):
    type: str
    name: str
    revision: int | None  # None if the response does not name it
    began: float  # the time of the first attempt
    acknowledged: float
    failed_attempts: int


class Event(NamedTuple):
    type: str
    name: str
    revision: int
    arrived: float


class Ledger:
    """Creates and changes one object after the other, and deletes every second one. One watch, which is never
    opened again, must show all of that."""

    def __init__(self, port: int, resource: str) -> None:
        self.port, self.resource, self.path = port, resource, f"/api/v1/namespaces/default/{resource}"
        self.writes: list[Write] = []
        self.events: list[Event] = []
        self.failure: str | None = None
        self.stopped = threading.Event()
        self.link = Link(port)
        start = self.link.call("GET", self.path)[1]["metadata"]["resourceVersion"]
        self.stream = Link(port, None).begin("GET", f"{self.path}?watch=1&labelSelector=step&resourceVersion={start}")
        self.writer = threading.Thread(target=self._run, args=(self._write_all,), daemon=True)
        self.writer.start()
        threading.Thread(target=self._run, args=(self._watch,), daemon=True).start()

    def _run(self, work: Any) -> None:
        try:
            work()
        except Exception as error:  # noqa: BLE001: the main thread reports it
            self.failure = self.failure or f"{type(error).__name__}: {error}"

    def _watch(self) -> None:
        for line in self.stream:
            event = json.loads(line)
            expect("the watch shows no error", event["type"] != "ERROR", event["object"])
            metadata = event["object"]["metadata"]
            self.events.append(Event(event["type"], metadata["name"], int(metadata["resourceVersion"]), time.monotonic()))
        raise AssertionError("the watch has ended")

    def _write_all(self) -> None:
        for number in itertools.count():
            name = f"object-{number}"
            body: dict[str, Any] = {"metadata": {"name": name, "labels": {"step": "created"}}}
            if self.resource == "events":
                body["involvedObject"] = {"namespace": "default"}
            self._write("POST", name, body)
            self._write("PATCH", name, {"metadata": {"labels": {"step": "changed"}}})
            if number % 2:
                self._write("DELETE", name, None)
            if self.stopped.is_set():
                return

    def _write(self, method: str, name: str, body: Any) -> None:
        """Repeats the request after an error of the server, as a controller does."""
        began = time.monotonic()
        for failures in itertools.count():
            status, response = self.link.call(method, self.path if method == "POST" else f"{self.path}/{name}", body)
            if status < 500:
                break
            time.sleep(SECONDS_BEFORE_RETRY)
        expect(f"{method} {name}", status < 300 or failures and status == ALREADY_DONE.get(method), response)
        revision = response["metadata"].get("resourceVersion")
        self.writes.append(Write(EVENT_TYPES[method], name, revision and int(revision), began, time.monotonic(), failures))
        time.sleep(SECONDS_BETWEEN_WRITES)

    def _until(self, what: str, condition: Any, seconds: float = 60) -> None:
        until(f"{self.resource}: {what}", seconds, lambda: self.failure or condition())
        expect(self.resource, not self.failure, self.failure)

    def await_writes(self, count: int) -> None:
        """Returns when `count` more writes have been acknowledged, and the watch has shown them."""
        total = len(self.writes) + count
        self._until(f"{count} writes are acknowledged", lambda: len(self.writes) >= total)
        revision = max(write.revision or 0 for write in self.writes[:total])
        self._until(f"the watch shows revision {revision}", lambda: self.events and self.events[-1].revision >= revision)

    def waits_since(self, moment: float) -> tuple[float, float, int]:
        """Returns the longest wait of the writer, the longest delay of the watch, and the number of failed attempts."""
        writes = [write for write in self.writes[:] if write.acknowledged >= moment]
        arrivals = {event.revision: event.arrived for event in self.events[:]}
        return (max(write.acknowledged - write.began for write in writes),
                max(arrivals[write.revision] - write.acknowledged for write in writes if write.revision in arrivals),
                sum(write.failed_attempts for write in writes))

    def finish(self) -> None:
        self.stopped.set()
        self._until("the writer ends", lambda: not self.writer.is_alive())

    def kept(self) -> set[str]:
        """Returns the objects that the writer has not deleted."""
        return {write.name for write in self.writes} - {write.name for write in self.writes if write.type == "DELETED"}

    def await_expiry(self, ttl: float) -> None:
        """The lease of each kept object must end, but not before its TTL."""
        kept = self.kept()
        self._until("all leases end", lambda: len(self.events) >= len(self.writes) + len(kept), ttl + 60)
        changed = {write.name: write.began for write in self.writes if write.type == "MODIFIED"}
        early = [event for event in self.events
                 if event.type == "DELETED" and event.name in kept and event.arrived < changed[event.name] + ttl]
        expect("no lease ends early", not early, early[:3])

    def compare(self, expired: set[str]) -> None:
        """Compares the writes with the watch and with a list."""
        self._until("the watch shows all writes", lambda: len(self.events) >= len(self.writes))
        revisions = [event.revision for event in self.events]
        expect(f"{self.resource}: revisions grow", revisions == sorted(revisions))
        shown = [event for event in self.events if event.type != "DELETED" or event.name not in expired]
        for write, event in itertools.zip_longest(self.writes, shown):
            is_same = write and event and write[:2] == event[:2] and write.revision in (None, event.revision)
            expect(f"{self.resource}: the watch shows each write once, in order", is_same, f"{write}, but {event}")
        items = Link(self.port).call("GET", f"{self.path}?labelSelector=step")[1]["items"]
        listed = {item["metadata"]["name"]: int(item["metadata"]["resourceVersion"]) for item in items}
        kept = self.kept() - expired
        written = {write.name: write.revision for write in self.writes if write.name in kept}
        expect(f"{self.resource}: the list has the last writes", listed == written, set(listed.items()) ^ set(written.items()))
