"""Declares scenarios. A scenario returns the figures that it measured, and raises on a failure."""

import statistics
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from machines.cluster import Cluster
from machines.pair import Pair

OnPair = Callable[[Pair, int], str]
OnCluster = Callable[[Cluster, int], str]


@dataclass(frozen=True)
class Scenario:
    """Scenarios of one kind share their guests, so each must leave them on and connected."""

    name: str
    what: str
    rounds: int | None  # the usual number, if the scenario repeats its steps
    on_pair: OnPair | None = None
    on_cluster: OnCluster | None = None


SCENARIOS: dict[str, Scenario] = {}


def on_pair(name: str, what: str, rounds: int | None = None) -> Callable[[OnPair], OnPair]:
    def add(function: OnPair) -> OnPair:
        SCENARIOS[name] = Scenario(name, what, rounds, on_pair=function)
        return function
    return add


def on_cluster(name: str, what: str, rounds: int | None = None) -> Callable[[OnCluster], OnCluster]:
    def add(function: OnCluster) -> OnCluster:
        SCENARIOS[name] = Scenario(name, what, rounds, on_cluster=function)
        return function
    return add


def spread(seconds: Sequence[float]) -> str:
    return f"{statistics.median(seconds):.1f} s ({min(seconds):.1f} to {max(seconds):.1f})"
