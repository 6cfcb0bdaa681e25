"""Declares checks and scenarios. Both return the figure that they measured, and raise on a failure.

    @check("update-under-load", "an update loses no request", full=20, brief=2, unit="updates")
    def updates_lose_nothing(lab: Lab, count: int) -> str: ...

    @scenario("smoke", "the reference application survives a power loss")
    def smoke(programs: Path) -> str: ...

A check gets a running lab with the images of demo.py, and the number of repetitions. It may leave
behind what Lab.clean() removes. A scenario gets the directory of the programs and starts its own labs.
"""

import importlib
import pkgutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from lab.cluster import Lab
from lab.engines import Engine

InLab = Callable[[Lab, int], str]
Alone = Callable[[Path], str]


@dataclass(frozen=True)
class KnownFault:
    """A fault of the product that makes a check fail. The check must fail, and in this way."""

    description: str
    symptom: str  # a regular expression that the message of the failure contains


@dataclass(frozen=True)
class Check:
    name: str
    what: str  # the behaviour that a user relies on
    in_lab: InLab | None = None
    alone: Alone | None = None
    full: int = 1  # the usual number of repetitions
    brief: int = 1  # the number with --brief
    unit: str = ""  # of both numbers
    calm: bool = False  # The check leaves hosts and agents alone, so others run beside it.
    spoils: bool = False  # The lab cannot be used afterwards.
    known_fault: KnownFault | None = None
    engines: tuple[Engine, ...] | None = None  # of the three hosts, if the check depends on them


_ALL: dict[str, Check] = {}


def _add(new: Check) -> None:
    assert new.name not in _ALL, f"two checks are named {new.name}"
    _ALL[new.name] = new


def check(name: str, what: str, full: int = 1, brief: int = 1, unit: str = "", calm: bool = False,
          spoils: bool = False, known_fault: KnownFault | None = None,
          engines: tuple[Engine, ...] | None = None) -> Callable[[InLab], InLab]:
    def add(function: InLab) -> InLab:
        _add(Check(name, what, in_lab=function, full=full, brief=brief, unit=unit, calm=calm,
                   spoils=spoils, known_fault=known_fault, engines=engines))
        return function
    return add


def scenario(name: str, what: str, known_fault: KnownFault | None = None) -> Callable[[Alone], Alone]:
    def add(function: Alone) -> Alone:
        _add(Check(name, what, alone=function, known_fault=known_fault))
        return function
    return add


def all_checks() -> dict[str, Check]:
    for folder in ("scenarios", "checks"):
        for module in pkgutil.iter_modules([str(Path(__file__).parent / folder)]):
            importlib.import_module(f"lab.{folder}.{module.name}")
    return dict(_ALL)
