"""A command that is interrupted while it waits does not report success."""

import select
import signal
import subprocess
from collections.abc import Callable

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project

# A new container is not ready until it has /ready, and none ends on SIGTERM.
RELUCTANT = """
  web:
    <<: *base
    init: false
    healthcheck: {test: "test -e /ready", interval: 200ms, start_period: 1h}
    stop_grace_period: 1h
    deploy: {replicas: 3}
"""


def interrupt(lab: Lab, line: str, has_begun: Callable[[], object] | None, code: int) -> None:
    """Sends Ctrl-C to `kvctl LINE` once its change is under way, or else once it has printed its progress."""
    process = subprocess.Popen(lab.user.inside("env", "--default-signal=INT", "kvctl", *line.split()),
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    pipe = process.stdout
    assert pipe is not None
    is_waiting = has_begun or (lambda: select.select([pipe], [], [], 0)[0])
    try:
        wait_until(f"`{line}` has begun", lambda: process.poll() is not None or is_waiting(), 60)
    finally:
        process.send_signal(signal.SIGINT)
    output = process.communicate(timeout=60)[0]
    require(process.returncode == code, f"`{line}` exits with {process.returncode}, not {code}: {output!r}")


def kill_containers(lab: Lab) -> bool:
    """Returns whether the hosts had none."""
    found = {host: host.docker("ps", "--quiet", "--filter", "name=reluctant").split() for host in lab.hosts}
    for host, containers in found.items():
        if containers:
            host.docker("kill", *containers, check=False)
    return not any(found.values())


def deploy_on_first_host(lab: Lab) -> Project:
    project = Project(lab, "reluctant", RELUCTANT)
    for host in ("h2", "h3"):
        lab.kvctl("node", "cordon", host)
    project.up("-d")
    for index in ("1", "2", "3"):
        project.kvctl("exec", "--index", index, "web", "touch", "/ready")
    project.kvctl("rollout status", "--wait")
    for host in ("h2", "h3"):
        lab.kvctl("node", "uncordon", host)
    return project


@check("interrupted-waits", "Ctrl-C ends `rebalance`, `node drain`, `compose down` and `down` with an error")
def interrupted_waits_fail(lab: Lab, _: int) -> str:
    project = deploy_on_first_host(lab)
    interrupt(lab, "rebalance", lambda: any("state" in one and one["host"] != "h1" for one in project.containers()), 5)
    interrupt(lab, "node drain h1 --wait", None, 5)  # The host is drained well before the command waits.
    require("drain" in lab.kvctl("node", "ls").stdout, "the drain has ended with its command")
    interrupt(lab, "compose -p reluctant down", lambda: project.status()["rollout"]["step"] == "stopped", 130)
    interrupt(lab, "down -p reluctant", lambda: not project.containers(), 5)
    wait_until("the containers are gone", lambda: kill_containers(lab), 30)
    return ""
