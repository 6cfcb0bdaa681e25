"""Rollouts while the scheduler leader alternates between the previous release and this version."""

import base64
from pathlib import Path

from lab import demo
from lab.check import scenario
from lab.checks.rollbacks import version_of
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, ids
from lab.registry import start_registry
from lab.released import PREVIOUS, released_programs
from lab.web import echo_project, require_page

SERVICES = """\
  db: {<<: *base, image: "demo:$DB", volumes: ["rows:/rows"]}
  migrate: {<<: *base, command: sh -c 'echo $DB >> /rows/migrations', volumes: ["rows:/rows"], depends_on: [db]}
  web:
    <<: *base
    command: sh -c '[ $WEB != bad ] && exec sleep 9999'
    healthcheck: {test: "[ $WEB != bad ]", interval: 1s}
    depends_on: {migrate: {condition: service_completed_successfully}}
  side:
    <<: *base
    volumes: ["state:/state"]
    healthcheck: {test: "test ! -e /state/sick", interval: 1s, retries: 2}
    deploy: {update_config: {failure_action: rollback}}
volumes: {rows: {}, state: {}}
"""


def lead_with(project: Project, programs: Path) -> None:
    """Replaces the agent of each scheduler leader, until the leader runs `programs`."""
    lab, before = project.lab, ids(project.containers())

    def term() -> object:
        # Between two leaders the key is absent, which fails a `get` without --prefix.
        found = lab.json("get", "/keelson/scheduler", "--prefix").get("kvs", [])
        return [pair for pair in found if pair["key"] == base64.b64encode(b"/keelson/scheduler").decode()]

    def leads() -> bool:
        name = lab.json("node", "ls").get("scheduler")
        if name and lab[name].programs != programs:
            lab[name].programs = programs
            former = term()
            lab[name].restart_agent()
            wait_until("the lease of the former leader has ended", lambda: term() != former, 60)
            return False
        return bool(name)

    wait_until("the scheduler leader has the other version", leads, 120)
    lab.wait_until_ready()
    require(ids(project.containers()) == before, "the new leader has replaced containers")


@scenario("mixed-rollouts", f"commands end and rollbacks hold while the leader alternates with {PREVIOUS}")
def mixed_rollouts(programs: Path) -> str:
    previous, today = released_programs(PREVIOUS), programs.resolve()
    with Lab(previous) as lab:
        demo.make_images(lab)
        project = Project(lab, "mixed", SERVICES, DB="1", WEB="1")

        def run(kvctl: Path, line: str, code: int = 0, **variables: str) -> None:
            project.set(**variables)
            done = lab.kvctl(*line.split(), "--file", project.directory / "compose.yaml", programs=kvctl, check=False)
            require(done.returncode == code, f"`{line}` of {kvctl} exits with {done.returncode}: {done.stderr}")

        run(previous, "up")
        first = ids(project.containers("side"))
        run(today, "restart web")
        run(today, "up", 1, WEB="bad")
        run(today, "scale web=1")
        lead_with(project, today)
        run(previous, "up", 1, DB="2")
        converted = ids(project.containers("db"))
        lead_with(project, previous)
        run(previous, "scale web=1", 1)  # That kvctl tries the failed release again.
        run(today, "scale web=1")
        lead_with(project, today)
        run(today, "up", WEB="2")
        require(ids(project.containers("side")) == first, "an unchanged service was replaced")
        project.kvctl("exec", "side", "touch", "/state/sick")
        wait_until("the service fails", lambda: project.the("side")["state"].get("failing"), 60)
        run(today, "up", 1, WEB="3")
        lead_with(project, previous)
        project.kvctl("exec", "side", "rm", "/state/sick")
        run(today, "up", WEB="4")
        require(ids(project.containers("db")) == converted and version_of(project, "db") == "2", "db was replaced")
        runs = project.kvctl("exec", "db", "cat", "/rows/migrations").stdout.split()
        require(runs == ["1", "2"], f"the migrations were {runs}")
        run(today, "down")
    return ""


@scenario("mixed-routes", f"`up` awaits a route while agents are upgraded from {PREVIOUS}, and after their rollback")
def mixed_routes(programs: Path) -> str:
    previous, today = released_programs(PREVIOUS), programs.resolve()
    with Lab(previous) as lab:
        start_registry(lab.user)
        shop = echo_project(lab, "shop", {
            "web": 'environment: {NAME: "$NAME"}, x-ports: ["shop.test:8000/http"], deploy: {mode: global}'})
        for name, agent, kvctl in (("mixed", today, today), ("old", today, previous), ("back", previous, today)):
            lab["h2"].programs = agent
            lab["h2"].restart_agent()
            shop.set(NAME=name)
            lab.kvctl("up", "--file", shop.directory / "compose.yaml", programs=kvctl, timeout=300)
            require_page(lab, "http://shop.test/", {"name": name})
    return ""
