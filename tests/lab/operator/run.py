"""Draws the steps of a run, and applies the rules after each one."""

import itertools
import random
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from lab.commands import Failure, require, say
from lab.operator import application_tasks, data_tasks, edge_tasks, host_tasks, store_tasks  # noqa: F401 (They declare tasks.)
from lab.operator.applications import Application
from lab.operator.doctor import Doctor
from lab.operator.faults import BRIEF, FAULTS, full_disk
from lab.operator.ledgers import Span, clock
from lab.operator.tasks import TASKS, Task, Turn
from lab.operator.typist import Typist
from lab.operator.wear import Wear
from lab.operator.world import OPERATORS, World, eventually

FAULT_SECONDS = (5, 15, 15, 40, 40, 130)
# Two operators type one of these each, in the same project.
CLASHING = ("up", "up --force-recreate", "scale web=3", "restart db", "stop db", "down", "rollout undo --yes",
            "volume backup", "volume move {volume} {host}", "node drain {host} --wait", "rebalance --with-data")


class Run:
    """A quick run leaves out the tasks and the faults that take minutes."""

    def __init__(self, world: World, seed: int, quick: bool) -> None:
        self._world = world
        self._seed = seed
        self._quick = quick
        self.doctor = Doctor(world)
        self.wear = Wear(world)
        self.steps: list[str] = []
        self.failures: list[str] = []
        self.outages = 0

    def step(self, number: int) -> None:
        """Each step has its own random source, so the state of the cluster does not shift the later draws."""
        chance = random.Random(f"{self._seed}/{number}")
        (kind,) = chance.choices([self._task, self._two_tasks, self._clash, self._fault], [5, 1.5, 1, 4])
        if not self._attempt(number, lambda: kind(chance, f"{self._seed}-{number}")):
            self._tidy_up(number)
        self._settle(number)

    def _attempt(self, number: int, action: Callable[[], object]) -> bool:
        try:
            action()
        except Exception as error:  # Later steps may find other faults.
            text = str(error) if isinstance(error, Failure) else traceback.format_exc()
            self.failures.append(f"step {number}: {text}")
            say(f"{clock(time.time_ns())} FAILED: {self.failures[-1]}")
            return False
        return True

    def _note(self, label: str, text: str) -> None:
        self.steps.append(f"{clock(time.time_ns())} step {label.partition('-')[2]}: {text}")
        say(self.steps[-1])

    def _draw_task(self, chance: random.Random, fits: Callable[[Task], bool] = lambda _: True) -> Task:
        tasks = [one for _, one in sorted(TASKS.items()) if fits(one) and not (self._quick and one.slow)]
        return chance.choices(tasks, [one.weight for one in tasks])[0]

    def _prepare(self, chance: random.Random, label: str, task: Task, application: Application,
                 profile: str = OPERATORS[0]) -> Callable[[], None]:
        careless = chance.random() < 0.4
        self._note(label, f"{task.name} in {application.name}{', carelessly' if careless else ''}")
        typist = Typist(Turn(self._world, random.Random(chance.random()), application, label), profile, careless)
        return lambda: typist.perform(task)

    def _task(self, chance: random.Random, label: str) -> None:
        self._prepare(chance, label, self._draw_task(chance), chance.choice(self._world.applications))()

    def _two_tasks(self, chance: random.Random, label: str) -> None:
        together([self._prepare(chance, label + profile[0], self._draw_task(chance, lambda one: not one.alone),
                                application, profile)
                  for application, profile in zip(chance.sample(self._world.applications, 2), OPERATORS)])

    def _clash(self, chance: random.Random, label: str) -> None:
        """Either command may fail or be undone by the other one. Afterwards, `up` has to succeed."""
        turn = Turn(self._world, chance, chance.choice(self._world.applications), label)
        lines = [chance.choice(CLASHING).format(volume=turn.application.volume, host=turn.any_host()) for _ in OPERATORS]
        self._note(label, f"at once in {turn.application.name}: {' and '.join(lines)}")
        turn.application.release = turn.application.db_release = label
        turn.application.save()
        first, second = (Typist(turn, profile, False) for profile in OPERATORS)
        delay = chance.uniform(0, 2)
        with self._world.planned_outage(turn.application):
            together([lambda: first.type(lines[0]), delayed(delay, lambda: second.type(lines[1]))])
            self._restore([turn.application])
            application_tasks.serves(turn)

    def _fault(self, chance: random.Random, label: str) -> None:
        """The first task begins shortly before the fault, or after it. Further ones follow while it lasts."""
        (fault,) = chance.choices(list(FAULTS), list(FAULTS.values()))
        seconds = 10 if fault in BRIEF else chance.choice(FAULT_SECONDS[:3] if self._quick else FAULT_SECONDS)
        head_start = chance.uniform(0, 4) if chance.random() < 0.6 else -chance.uniform(0, min(seconds, 40))
        steps, end = fault(self._world, random.Random(chance.random())), time.monotonic() + seconds

        def fits(task: Task) -> bool:
            # As the manual says, the trash keeps nothing on a full disk.
            return not task.is_a_fault and not (fault is full_disk and task.steps is data_tasks.delete_by_mistake)

        def work() -> None:
            for count in itertools.takewhile(lambda count: count == 1 or time.monotonic() < end, itertools.count(1)):
                self._prepare(chance, f"{label}-{count}", self._draw_task(chance, fits),
                              chance.choice(self._world.applications))()

        self._world.disturbance.announce()
        together([delayed(head_start, lambda: self._disturb(label, steps, seconds)), delayed(-head_start, work)])

    def _disturb(self, label: str, fault: Iterator[str], seconds: int) -> None:
        disturbance, began = self._world.disturbance, time.time_ns()
        try:
            self._note(label, f"{next(fault)}, for {seconds} s")
            disturbance.begin()
            time.sleep(seconds)
            disturbance.end()
            if not any(host.is_on for host in self._world.hosts):
                self._world.blackouts.append(Span(began, time.time_ns()))
            next(fault, None)
            self.doctor.heal_machines()
        finally:
            disturbance.recover()
            say(f"{clock(time.time_ns())}   the machines have recovered")

    def _restore(self, applications: Sequence[Application]) -> None:
        for host in self._world.hosts:
            self._world.ask("node", "uncordon", host.name)
        for application in applications:
            application.save()
            eventually(lambda: self._world.site.up(application.directory), 120)

    def _tidy_up(self, number: int) -> None:
        """A failed task has stopped halfway."""
        require(not self._world.disturbance.affected, "the failed task has left machines lost")
        self._attempt(number, lambda: self._restore(self._world.applications))

    def _settle(self, number: int) -> None:
        """Raises if the cluster does not recover, because no later step would mean anything."""
        world = self._world
        self._attempt(number, self.wear.require_no_crash)
        self.doctor.heal()
        self._remove_outdated_copies()
        world.ledgers.await_writes(30)
        self._attempt(number, lambda: world.ledgers.require_whole(world.hosts[number % 3].address))
        self._attempt(number, self._judge_outages)
        world.sync_disks()
        self._attempt(number, self.wear.sample)

    def _remove_outdated_copies(self) -> None:
        """A move keeps the old copy if its service does not become ready, and later tasks expect only one copy."""
        for one in self._world.json("volume", "ls")["volumes"]:
            if one["state"] == "outdated":
                done = self._world.kvctl("volume", "rm", one["volume"], "--host", one["host"])
                say(f"    kvctl volume rm {one['volume']} --host {one['host']}: exit code {done.returncode}")

    def _judge_outages(self) -> None:
        self.outages += self.doctor.require_reports()


def delayed(seconds: float, action: Callable[[], object]) -> Callable[[], None]:
    def later() -> None:
        time.sleep(max(seconds, 0))
        action()
    return later


def together(actions: Sequence[Callable[[], object]]) -> None:
    with ThreadPoolExecutor(len(actions)) as pool:
        for future in [pool.submit(action) for action in actions]:
            future.result()
