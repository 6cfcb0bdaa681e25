"""Scheduled jobs, stored events and webhooks."""

import json
from typing import Any

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.machine import python_module
from lab.project import Project

JOBS = """\
  tick:
    <<: *base
    command: sh -c "echo tick >>/data/runs; wc -l </data/runs"
    volumes: ["runs:/data"]
    x-schedule: "@every 10s"
  broken:
    <<: *base
    command: sh -c "echo no such table; exit 7"
    x-schedule: {cron: 0 3 29 feb *, timezone: Europe/Berlin}
  slow:
    <<: *base
    command: sh -c "echo begun; exec sleep 1000"
    x-schedule: {cron: "@yearly", timeout: 15s}
volumes: {runs: {}}
"""


@check("jobs", "jobs run on their schedule, keep their results and logs, and failures reach a webhook")
def jobs(lab: Lab, _: int) -> str:
    url = f"http://{lab.user.address}:8000/record"
    require(lab.kvctl("webhook", "add", "ops", stdin=url, check=False).returncode == 1, "a closed port passes the test")
    lab.user.start("receiver", *python_module("echo_server"))
    project = Project(lab, "nightly", JOBS)
    project.up()
    lab.kvctl("webhook", "test", "ops")

    def runs(service: str) -> list[dict[str, Any]]:
        return list(lab.json("jobs", "-p", "nightly", service)["jobs"][0]["runs"])

    project.kvctl("jobs run", "--detach", "slow")
    require("do not overlap" in project.kvctl("jobs run", "slow", check=False).stderr, "two runs overlap")
    require(project.kvctl("jobs run", "broken", check=False).returncode == 1, "a failed run exits with 0")
    wait_until("the slow run is ended", lambda: runs("slow")[0]["state"] == "timed out", 60, 1)
    wait_until("two runs succeed", lambda: [one["state"] for one in runs("tick")][:2] == ["succeeded"] * 2, 60, 1)
    for name, output in (("broken", "no such table\n"), ("slow", "begun\n"), (runs("tick")[1]["name"], "2\n")):
        require(project.kvctl("jobs logs", name).stdout == output, f"the log of {name} is not {output!r}")
    require(runs("broken")[0]["exit_code"] == 7, str(runs("broken")))
    wait_until("the webhook has both failures", lambda: {"job nightly/broken", "job nightly/slow"} <= {
        json.loads(line)["subject"] for line in lab.user.news("receiver").splitlines()}, 60)
    project.kvctl("rm", project.kvctl("jobs run", "--detach", "slow").stdout.strip())
    project.kvctl("stop", "tick")
    wait_until("`rm` cancels a run, and `stop` suspends a schedule", lambda: runs("slow")[1]["state"] == "cancelled"
               and "next" not in lab.json("jobs", "-p", "nightly", "tick")["jobs"][0], 30)
    project.kvctl("down", "--volumes")
    events = lab.kvctl("events", "-p", "nightly", "--since", "10m").stdout
    require("release 1: ready" in events and "[alert job-failed]" in events, events)
    require("/record" not in lab.kvctl("get", "--prefix", "/keelson/").stdout, "the URL is stored in the clear")
    lab.kvctl("webhook", "rm", "ops")
    lab.user.kill("receiver")
    return ""
