"""Releases, mistaken files, and the commands for containers."""

import time
from collections.abc import Iterator

from lab.commands import require
from lab.host import REGISTRY
from lab.operator.applications import REPLICAS
from lab.operator.tasks import Request, Turn, task


def serves(turn: Turn, replicas: int = REPLICAS) -> None:
    """Every host serves the release of the file from all replicas, and reaches the database."""
    application = turn.application
    for host in turn.world.usable_hosts():
        found = turn.world.request(host, application.domain, f"/about?[1-{4 * replicas}]")
        releases, names = {one["release"] for one in found}, {one["hostname"] for one in found}
        require(releases == {application.release}, f"{host.name} serves {releases}, not {application.release}")
        require(len(names) == replicas, f"{host.name} leads to {len(names)} replicas, not to {replicas}")
        turn.world.request(host, application.domain, "/ticks")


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
def another_domain(turn: Turn) -> Iterator[Request]:
    application, domain = turn.application, f"www{turn.random.randrange(3)}.{turn.application.domain}"
    turn.world.point(domain)
    application.further_domains = [domain]
    application.save()
    yield Request("up", lambda: [turn.world.request(host, domain, "/about") for host in turn.world.usable_hosts()])
    application.further_domains = []
    yield up(turn)


@task()
def renew_a_certificate(turn: Turn) -> Iterator[Request]:
    def serials() -> set[str]:
        return {turn.world.user.sh(f"openssl s_client -connect {host.address}:443 -servername {turn.application.domain}"
                                   " </dev/null | openssl x509 -noout -serial", check=False).stdout
                for host in turn.world.usable_hosts()}

    former = serials() - {""}
    yield Request(f"cert renew {turn.application.domain}",
                  lambda: require(not former & serials(), "a host still serves the former certificate"))


@task()
def register_a_service(turn: Turn) -> Iterator[Request]:
    name, address = f"outside-{turn.label}", turn.world.user.address

    def resolves(expected: list[str]) -> None:
        found = turn.world.request(turn.world.usable_hosts()[0], turn.application.domain,
                                   f"/resolve/{name}.service.keelson?[1-{REPLICAS}]")
        require(found == [expected] * REPLICAS, f"the containers resolve {name} to {found}")

    yield Request(f"service register {name} {address}:8000", lambda: resolves([address]))
    yield Request(f"service deregister {name} {address}:8000", lambda: resolves([]))
