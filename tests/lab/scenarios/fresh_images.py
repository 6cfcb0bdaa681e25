"""Power losses soon after a pull. Docker leaves the files of new layers in the page cache."""

import contextlib
from pathlib import Path

from lab.check import scenario
from lab.commands import wait_until
from lab.host import REGISTRY
from lab.operator.machines import MachineWithDisk, Site
from lab.operator.world import eventually
from lab.registry import start_registry


def write_project(site: Site, name: str, image: str, command: str) -> Path:
    directory = site.directory / name
    directory.mkdir()
    (directory / "compose.yaml").write_text(
        f'services:\n  app: {{image: "{REGISTRY}/library/{image}", command: {command}, restart: always}}\n')
    return directory


def lose_power(host: MachineWithDisk) -> None:
    host.lose_power()
    host.power_on()


def await_success(site: Site, project: Path, *probe: str) -> None:
    wait_until(f"{project.name} runs after the power loss",
               lambda: site.run(project, "exec", "app", *probe, check=False).returncode == 0, 120, 2)


@scenario("init-fresh-images", "services return after a power loss that follows the pull of their image")
def fresh_images(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup, programs)
        host = site.rent()
        start_registry(site.user)
        site.kvctl("init", host.login)
        host.run("sync", "-f", "/var/lib/docker", timeout=300)  # The lab's dpkg syncs nothing.

        started = write_project(site, "started", "redis:7", "redis-server")
        site.up(started)
        lose_power(host)
        await_success(site, started, "redis-cli", "ping")

        # The image is complete, but the agent is stopped before it can flush it.
        pulled = write_project(site, "pulled", "python:3.11", "python -m http.server")
        host.run("systemd-run", "sh", "-c", "docker events --filter event=pull | "
                 "{ read -r _; systemctl kill --signal=STOP kvagent; touch /run/pulled; }")
        site.user.start("up", "env", f"--chdir={pulled}", "kvctl", "up")
        wait_until("the image is pulled", lambda: host.sh("test -e /run/pulled", check=False).returncode == 0, 120)
        site.user.kill("up")
        lose_power(host)
        eventually(lambda: site.up(pulled), 60)
        await_success(site, pulled, "python", "-c", "import json")

        # The files that link a new container to its image are not flushed either.
        layer = host.docker("inspect", "--format", "{{.GraphDriver.Data.UpperDir}}", "started-app-1").strip()
        host.run("truncate", "--size=0", Path(layer).with_name("lower"))
        host.run("sync", "-f", "/var/lib/docker")
        lose_power(host)
        await_success(site, started, "redis-cli", "ping")

        # Earlier versions did not flush an image, so its record may not show that it is damaged.
        lower = host.docker("inspect", "--format", "{{.GraphDriver.Data.LowerDir}}", "pulled-app-1").strip()
        host.run("truncate", "--size=0", Path(lower.split(":")[-1]).with_name("link"))
        host.docker("rm", "--force", "pulled-app-1")
        await_success(site, pulled, "python", "-c", "import json")
        return ""
