"""Moves, backups, restores and the trash."""

import time
from collections.abc import Iterator

from lab.commands import Failure, require
from lab.operator.application_tasks import is_down, serves, up
from lab.operator.ledgers import Span
from lab.operator.tasks import Request, Turn, task


def host_of_data(turn: Turn) -> str:
    return str(next(one["host"] for one in turn.world.json("ps", "-p", turn.application.name)["containers"]
                    if one["service"] == "db"))


def runs_on(turn: Turn, host: str) -> None:
    found = list(turn.world.containers(turn.application, "db").values())
    require(found == [host], f"the database runs on {found}, not on {host}")
    serves(turn)


def newest_backup(turn: Turn) -> str:
    listed = turn.world.json("volume", "backups", "-p", turn.application.name)["backups"]
    return str(max((one["backup"] for one in listed), default=""))


@task(3)
def move(turn: Turn) -> Iterator[Request]:
    target = turn.any_host(but=host_of_data(turn))
    yield Request(f"volume move {turn.application.volume} {target}", lambda: runs_on(turn, target))


@task(2)
def cancel_a_move(turn: Turn) -> Iterator[Request]:
    """The move may end first, and then keeps both copies."""
    world, volume = turn.world, turn.application.volume
    yield Request(f"volume move {volume} {turn.any_host(but=host_of_data(turn))} --detach --keep-old", may_fail=True)
    time.sleep(turn.random.uniform(0, 5))
    for attempt in range(20):  # After an interrupted `cancel`, the move would stop the database after `up`.
        if attempt == 10:
            world.disturbance.await_calm()
        yield Request(f"volume cancel {volume}", may_fail=True)
        if not any(volume in one["volumes"] and one["state"] in ("copying", "stopping")
                   for one in world.json("volume", "moves")["moves"]):
            break
    else:
        raise Failure(f"`volume cancel {volume}` does not end the move")
    yield up(turn)
    for host in [one["host"] for one in world.json("volume", "ls")["volumes"]
                 if one["volume"] == volume and one["state"] == "outdated"]:
        yield Request(f"volume rm {volume} --host {host}", lambda: serves(turn))


@task(0.5, slow=True, alone=True)
def second_target(turn: Turn) -> Iterator[Request]:
    location, *flags = turn.world.sftp

    def is_listed(expected: bool) -> None:
        require(("second" in turn.world.ask("backup-target", "ls").stdout) == expected, "`backup-target ls` disagrees")

    yield Request(f"backup-target add second {location}/second {' '.join(flags)}", lambda: is_listed(True))
    yield Request("backup-target rm second", lambda: is_listed(False))


@task(2, slow=True)
def back_up_and_restore(turn: Turn) -> Iterator[Request]:
    """The writes from the beginning of the backup to the end of the restore may be lost, and no others."""
    name, ledger = turn.application.name, turn.world.ledgers[turn.application.name]
    began = time.time_ns()
    yield Request("volume backup")
    backup, saved = newest_backup(turn), time.time_ns()
    target = turn.any_host()
    ledger.given_up.append(open_end := Span(began, 2**63))
    restoring = time.time_ns()

    def restored() -> None:
        runs_on(turn, target)
        kept = [one for one in turn.world.ledgers.stored(turn.world.usable_hosts()[0].address, name)[name]
                if saved < one < restoring]
        require(not kept, f"the volume has {len(kept)} writes that are newer than the backup")

    try:
        yield Request(f"volume restore {turn.application.volume} --backup {backup} --host {target}", restored)
    finally:
        ledger.given_up[ledger.given_up.index(open_end)] = Span(began, time.time_ns())


@task(slow=True)
def drill(turn: Turn) -> Iterator[Request]:
    yield Request("volume drill", lambda: serves(turn))


@task(slow=True, alone=True)
def back_up_the_cluster(turn: Turn) -> Iterator[Request]:
    former = newest_backup(turn)
    yield Request("cluster backup", lambda: require(newest_backup(turn) > former, "the target has no new backup"))
    yield Request("backup-target test nas")


@task(2)
def delete_by_mistake(turn: Turn) -> Iterator[Request]:
    def listed() -> bool:
        return any(one["volume"] == turn.application.volume and one["state"] == "valid"
                   for one in turn.world.json("volume", "ls")["volumes"])

    def is_deleted() -> None:
        is_down(turn)
        require(not listed(), "the volume is still listed")

    with turn.world.planned_outage(turn.application):
        yield Request("down --volumes", is_deleted)
        yield Request(f"volume undelete {turn.application.volume}", lambda: require(listed(), "the volume is missing"))
        yield up(turn)


@task()
def delete_a_volume_in_use(turn: Turn) -> Iterator[Request]:
    yield Request(f"volume rm --purge {turn.application.volume}", lambda: serves(turn), refused=True)
