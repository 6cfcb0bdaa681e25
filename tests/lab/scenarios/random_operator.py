"""A year of operation in an hour (operator/README.md).

KEELSON_SEED and KEELSON_MINUTES replace the seed and the length of a run.
"""

import contextlib
import itertools
import os
import random
import time
from pathlib import Path

from lab.check import scenario
from lab.commands import REPOSITORY, Failure, say
from lab.operator.machines import Site
from lab.operator.run import Run
from lab.operator.world import World


def operate(name: str, programs: Path, seed: int, minutes: float, quick: bool) -> str:
    seed, minutes = int(os.environ.get("KEELSON_SEED", seed)), float(os.environ.get("KEELSON_MINUTES", minutes))
    command = f"KEELSON_SEED={seed} KEELSON_MINUTES={minutes:g} ./dev containers --checks {name}"
    say(command)
    with contextlib.ExitStack() as cleanup:
        world = World(Site(cleanup, programs), programs)
        run = Run(world, seed, quick)
        cleanup.callback(run.doctor.close)
        deadline = time.monotonic() + 60 * minutes
        try:
            for number in itertools.takewhile(lambda _: time.monotonic() < deadline, itertools.count(1)):
                run.step(number)
            run.wear.require_flat()
        except Failure as failure:
            run.failures.append(f"the end of the run: {failure}")
        if run.failures:
            logs = world.save_logs(REPOSITORY / "build" / "lab" / f"operator-{seed}")
            raise Failure("\n".join([*run.failures, *run.steps, f"{logs} has the logs. To repeat it: {command}"]))
        return f"seed {seed}: {number} steps, {run.outages} reported outages, {world.ledgers.count()} writes"


@scenario("init-operator-brief", "a random operator breaks no rule in three minutes")
def brief(programs: Path) -> str:
    return operate("init-operator-brief", programs, 1, 3, quick=True)


@scenario("init-operator", "a random operator breaks no rule in an hour of commands, mistakes and faults")
def hour(programs: Path) -> str:
    return operate("init-operator", programs, random.randrange(10**6), 60, quick=False)
