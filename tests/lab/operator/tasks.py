"""A task is what an operator sets out to do: some commands, after which the cluster is complete again."""

import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from lab.operator.applications import Application
from lab.operator.world import World


@dataclass(frozen=True)
class Request:
    line: str  # the arguments of kvctl
    holds: Callable[[], object] = lambda: None  # checks the effect from outside, and raises Failure
    refused: bool = False  # The command must fail. `holds` then checks that it has done no harm.
    stdin: str = ""
    may_fail: bool = False  # It races with the cluster's own work.


@dataclass(frozen=True)
class Turn:
    """What one operator has for one task."""

    world: World
    random: random.Random
    application: Application  # The commands run in its directory.
    label: str  # No other turn has it.

    def any_host(self, but: str = "") -> str:
        return self.random.choice([host.name for host in self.world.hosts if host.name != but])


Steps = Callable[[Turn], Iterator[Request]]


@dataclass(frozen=True)
class Task:
    steps: Steps
    weight: float
    alone: bool  # It concerns all applications, so the checks of a second task would not hold beside it.
    slow: bool  # It takes minutes.
    is_a_fault: bool  # No other fault is added to it.

    @property
    def name(self) -> str:
        return self.steps.__name__


TASKS: dict[str, Task] = {}


def task(weight: float = 1, alone: bool = False, slow: bool = False, is_a_fault: bool = False) -> Callable[[Steps], Steps]:
    def add(steps: Steps) -> Steps:
        TASKS[steps.__name__] = Task(steps, weight, alone, slow, is_a_fault)
        return steps
    return add
