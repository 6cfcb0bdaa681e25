"""A completed container stays on its host when its volume moves, and when that host is removed."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project

MIGRATED = """
  migrate: {<<: *base, command: "true", restart: "no", volumes: ["/scratch"]}
  web: {<<: *base, depends_on: {migrate: {condition: service_completed_successfully}}}
"""


@check("moved-one-off", "after the volume of a completed service has moved, the plan and the advice are right")
def advice_frees_the_copy(lab: Lab, _: int) -> str:
    project = Project(lab, "once", MIGRATED)
    project.up()
    volume = "once_migrate_1_scratch"

    def holders() -> set[str]:
        return {name for name in ("h1", "h2", "h3") if volume in lab[name].docker("volume", "ls", "--quiet").split()}

    (source,) = holders()
    target = "h2" if source == "h1" else "h1"
    lab.kvctl("volume", "move", volume, target)
    plan = project.kvctl("plan")
    require(f"data of migrate: only on {target}" in plan.stdout + plan.stderr, f"the plan names another host: {plan}")
    refused = lab.kvctl("volume", "rm", volume, "--host", source, check=False)
    require("`kvctl restart -p once migrate`" in refused.stderr, f"the removal gives other advice: {refused}")
    lab.kvctl("restart", "-p", "once", "migrate")
    wait_until("the old container is removed",
               lambda: not lab[source].docker("ps", "--all", "--quiet", "--filter", f"volume={volume}").strip(), 20)
    lab.kvctl("volume", "rm", volume, "--host", source)
    require(holders() == {target}, f"these hosts have the volume: {holders()}")
    project.kvctl("down", "--volumes")
    return ""


@check("lost-one-off", "the plan says that the volume of a completed service was on a removed host", spoils=True)
def plan_names_the_removed_host(lab: Lab, _: int) -> str:
    project = Project(lab, "once", MIGRATED)
    project.up()
    host = project.the("migrate")["host"]
    lab[host].kill("kvagent")
    lab.kvctl("node", "rm", host, "--force")
    plan = project.kvctl("plan")
    said = plan.stdout + plan.stderr
    require(f"once_migrate_1_scratch was on {host}, which has left the cluster" in said and "only on" not in said,
            f"the plan counts on the removed host: {plan}")
    return ""
