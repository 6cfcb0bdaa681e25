"""Every command of docs/applications/containers.md, typed as printed."""

import shlex
import subprocess

from lab.check import check
from lab.cluster import Lab
from lab.commands import REPOSITORY, require, run, wait_until
from lab.project import Project
from manual import Page

SHOP = """
  web:
    <<: *base
    command: sh -c "mkdir -p /var/log; echo visited | tee /var/log/web; exec sleep 100000"
  db:
    <<: *base
    command: sh -c "printf '#!/bin/sh\\\\necho rows' > /bin/psql; chmod +x /bin/psql; exec sleep 100000"
"""


def typed(project: Project, line: str) -> list[str]:
    """Returns the command that runs `line` in the directory of the project."""
    return project.lab.user.inside("env", f"--chdir={project.directory}", "sh", "-c", f"exec {line}")


def follow(project: Project, line: str, expected: str, *meanwhile: str) -> None:
    """Runs a command that does not end by itself, until it has printed `expected`."""
    output = project.directory.with_suffix(".out")
    with open(output, "wb") as out, subprocess.Popen(typed(project, line), stdout=out) as process:
        try:
            for other in meanwhile:
                run(*typed(project, other))
            wait_until(f"'{line}' prints {expected}", lambda: expected in output.read_text(), 30)
        finally:
            process.kill()


def join_again(lab: Lab, page: Page, shop: Project) -> None:
    """Starts an agent by the page's line, with a token that the user has copied to the host."""
    run(*typed(shop, page.line("kvctl token create")))
    line = page.line("kvagent --join").replace("host.token", "/root/host.token")
    for number, member in enumerate(lab.hosts, 1):
        line = line.replace(f"10.0.0.{number}", member.address)
    host = lab["h3"]
    host.write("/root/host.token", (shop.directory / "host.token").read_text(), 0o600)
    host.kill("kvagent")
    host.start_agent(*shlex.split(line)[1:])
    wait_until("the agent answers", lambda: host.run(
        "curl", "-sf", "http://127.0.0.1:7601/metrics", check=False).returncode == 0, 30)
    wait_until("the host is ready", lambda: host.name in lab.ready_hosts(), 30)
    require(host.name in run(*typed(shop, page.line("kvctl node ls"))).stdout, "the host is not listed")


@check("manual",
       "the commands of the manual work as printed")
def the_manual_works(lab: Lab, _: int) -> str:
    page = Page(str(REPOSITORY / "docs/applications/containers.md"))
    shop = Project(lab, "printed", SHOP)
    join_again(lab, page, shop)
    for command, expected in {"plan": "web", "up": "", "ps": "db", "why": "h1", "exec": "rows", "cp": "",
                              "stats": "web"}.items():
        said = run(*typed(shop, page.line(f"kvctl {command}"))).stdout
        require(expected in said, f"kvctl {command} says {said!r}")
    require((shop.directory / "log/web").read_text() == "visited\n", "the copy differs")
    follow(shop, page.line("kvctl logs -f"), "visited")
    follow(shop, page.line("kvctl events"), "web", page.line("kvctl scale"))
    shop.write("compose.yaml", (shop.directory / "compose.yaml").read_text().replace("visited", "newer"))
    for command in ("up", "logs --previous", "rebalance", "rollout undo", "down"):
        run(*typed(shop, page.line(f"kvctl {command}")), timeout=120)
    page.require_all_taken()
    return f"{len(page.taken)} commands"
