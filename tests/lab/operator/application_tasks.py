"""Releases, mistaken files, and the commands for containers."""

import time
from collections.abc import Iterator

from lab.commands import require
from lab.host import REGISTRY
from lab.operator.applications import REPLICAS
from lab.operator.tasks import Request, Turn, task
from lab.operator.world import eventually


def serves(turn: Turn, replicas: int = REPLICAS) -> None:
    """Every host serves only the release of the file, reaches the database, and soon uses all replicas."""
    application = turn.application
    for host in turn.world.usable_hosts():
        def sample(field: str) -> set[str]:
            return {one[field] for one in turn.world.request(host, application.domain, f"/about?[1-{4 * replicas}]")}

        releases = sample("release")
        require(releases == {application.release}, f"{host.name} serves {releases}, not {application.release}")
        turn.world.request(host, application.domain, "/ticks")
        eventually(lambda: require(len(sample("hostname")) == replicas, f"{host.name} does not use {replicas} replicas"), 5)


def has(turn: Turn, service: str, count: int, state: str = "running") -> None:
    found = turn.world.containers(turn.application, service, state)
    require(len(found) == count, f"{service} has these {state} containers, and not {count}: {found}")


def is_down(turn: Turn) -> None:
    has(turn, "web", 0)
    has(turn, "db", 0)


def up(turn: Turn) -> Request:
    turn.application.save()
    return Request("up", lambda: serves(turn))


@task(4)
def release(turn: Turn) -> Iterator[Request]:
    turn.application.release = turn.label
    if turn.random.random() < 0.4:
        turn.application.db_release = turn.label
    yield up(turn)


@task(2)
def release_and_undo(turn: Turn) -> Iterator[Request]:
    application, former = turn.application, turn.application.release
    number = turn.world.json("ps", "-p", application.name)["rollout"]["release"]
    application.release = turn.label
    yield up(turn)
    application.release = former
    application.save()
    yield Request(f"rollout undo --to {number}", lambda: serves(turn))


@task()
def paused_release(turn: Turn) -> Iterator[Request]:
    turn.application.release = turn.label
    turn.application.save()
    yield Request("up --detach")
    yield Request("rollout pause")
    yield Request("rollout resume")
    yield Request("rollout status --wait", lambda: serves(turn))


@task(2)
def bad_release(turn: Turn) -> Iterator[Request]:
    text, good = turn.application.text(), turn.application.release
    (turn.application.directory / "compose.yaml").write_text(turn.random.choice([
        text.replace(f'RELEASE: "{good}"', f'RELEASE: "bad-{turn.label}"'),
        text.replace(f'web: {{image: "{REGISTRY}/library/python:3.11"', f'web: {{image: "{REGISTRY}/library/python:0"'),
        text.replace("  web:", " web:")]))
    yield Request("up", refused=True)
    yield up(turn)


@task()
def file_of_another_project(turn: Turn) -> Iterator[Request]:
    other = turn.random.choice([one for one in turn.world.applications if one is not turn.application])
    yield Request(f"up -p {turn.application.name} -f ../{other.name}/compose.yaml", lambda: serves(turn), refused=True)


@task(2)
def scale(turn: Turn) -> Iterator[Request]:
    replicas = turn.random.choice([1, 3, 4])
    yield Request(f"scale web={replicas}", lambda: serves(turn, replicas))
    yield up(turn)


@task(2)
def restart(turn: Turn) -> Iterator[Request]:
    service = turn.random.choice(["web", "db"])
    former = set(turn.world.containers(turn.application, service))

    def replaced() -> None:
        serves(turn)
        require(not former & set(turn.world.containers(turn.application, service)), f"{service} was not replaced")

    yield Request(f"restart {service}", replaced)


@task(3)
def stop_and_start(turn: Turn) -> Iterator[Request]:
    service = turn.random.choice(["web", "db"])
    stop, start = turn.random.choice([("stop", "start"), ("stop", "up"), ("kill", "start"), ("down", "up")])
    with turn.world.planned_outage(turn.application):
        yield Request(f"{stop} {service}", lambda: has(turn, service, 0))
        yield Request(start, lambda: serves(turn))


@task()
def pause(turn: Turn) -> Iterator[Request]:
    with turn.world.planned_outage(turn.application):
        yield Request("pause db", lambda: has(turn, "db", 0))
        yield Request("unpause db", lambda: has(turn, "db", 0, "paused"))


@task()
def down_and_up(turn: Turn) -> Iterator[Request]:
    with turn.world.planned_outage(turn.application):
        yield Request("down", lambda: is_down(turn))
        yield up(turn)


@task()
def run_once(turn: Turn) -> Iterator[Request]:
    began, tick = time.time_ns(), "timeout 10 wget -qO- --post-data= http://web:8000/ticks"

    def ticked() -> None:
        (ticks,) = turn.world.request(turn.world.usable_hosts()[0], turn.application.domain, "/ticks")
        require(max(ticks, default=0) > began, "the command has not run")

    yield Request(turn.random.choice(["jobs run tick", f"run -T web {tick}", f"exec -T db {tick}"]), ticked)


@task()
def copy_a_file(turn: Turn) -> Iterator[Request]:
    file = turn.world.site.directory / turn.label
    file.write_text(turn.label)
    yield Request(f"volume cp {file} {turn.application.volume}:note")
    yield Request(f"volume cp {turn.application.volume}:note {file}.back",
                  lambda: require(file.with_suffix(".back").read_text() == turn.label, "the file differs"))


@task()
def copy_into_a_container(turn: Turn) -> Iterator[Request]:
    file = turn.world.site.directory / turn.label
    file.write_text(turn.label)
    yield Request(f"cp {file} db:/tmp/note")


@task()
def background_job(turn: Turn) -> Iterator[Request]:
    """The container of `run` mounts the volume, and stays while the database is replaced."""
    name = f"job-{turn.label}"
    yield Request(f"run --detach --name {name} --entrypoint sleep db 600", may_fail=True)
    turn.application.db_release = turn.label
    yield up(turn)
    for one in turn.world.json("ps", "-p", turn.application.name)["containers"]:
        if one["service"].startswith("db-run-"):
            yield Request(f"rm {one['service']}")


@task()
def pull_and_create(turn: Turn) -> Iterator[Request]:
    turn.application.release = turn.label
    turn.application.save()
    yield Request("pull")
    with turn.world.planned_outage(turn.application):
        yield Request("create")
        yield Request("start", lambda: serves(turn))
