"""The record of the orders that a client has placed, kept apart from the shop that must not lose them."""

import contextlib
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from lab.commands import Failure, require, wait_until
from lab.machine import Machine


@dataclass(frozen=True)
class Order:
    id: str
    item: str
    quantity: int


@dataclass(frozen=True)
class Entry:
    url: str
    order: Order
    error: str | None  # None if the shop acknowledged the order


class Ledger:
    def __init__(self, file: Path, client: Machine, urls: Sequence[str]) -> None:
        """REQUIRES: the client's machine sees `file` at the same path."""
        self._file = file
        self._client = client
        self._urls = urls
        file.touch()

    @contextlib.contextmanager
    def ordering(self) -> Iterator[None]:
        """Places orders at every URL while the block runs."""
        client = self._client.start_module("order_client", str(self._file), *self._urls)
        try:
            yield
            require(client.poll() is None, "the client that places orders has exited")
        finally:
            client.terminate()
            client.communicate(timeout=60)

    def entries(self) -> list[Entry]:
        lines = self._file.read_text().split("\n")[:-1]  # The last line may be incomplete.
        return [Entry(entry["url"], Order(**entry["order"]), entry["error"])
                for entry in map(json.loads, lines)]

    def acknowledged(self) -> list[Order]:
        return [entry.order for entry in self.entries() if entry.error is None]

    def errors(self) -> list[str]:
        return [f"{entry.url}: {entry.error}" for entry in self.entries() if entry.error is not None]

    def wait_for_orders(self, count: int = 5, seconds: float = 120) -> float:
        """Waits until every URL has acknowledged `count` further orders in a row."""
        known = len(self.entries())

        def all_acknowledge() -> bool:
            new = self.entries()[known:]
            return all([entry.error for entry in new if entry.url == url][-count:] == [None] * count
                       for url in self._urls)

        try:
            return wait_until("the shop acknowledges orders on every host", all_acknowledge, seconds)
        except Failure as late:
            raise Failure(f"{late}; the last errors: {self.errors()[-3:]}") from late

    def require_no_errors(self) -> None:
        errors = self.errors()
        require(not errors, f"{len(errors)} of {len(self.entries())} orders failed: {errors[:5]}")

    def require_whole(self, stored: Mapping[str, Order]) -> None:
        """An order without an acknowledgement may be stored or not."""
        lost = [order for order in self.acknowledged() if stored.get(order.id) != order]
        require(not lost, f"{len(lost)} acknowledged orders are lost or changed: {lost[:5]}")
