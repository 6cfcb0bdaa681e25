"""A program needs its backends to finish its work and to close its connections after SIGTERM."""

from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.platforms import Platform, on_both_platforms

# The pause stands for the work that the program finishes before it exits.
PROJECT = f"""\
services:
  store:
    image: {REGISTRY}/library/redis:7
    volumes: ["data:/data"]
  client:
    image: {REGISTRY}/library/redis:7
    environment: [VERSION]
    command:
      - sh
      - -c
      - |
        trap 'sleep 2; timeout 5 redis-cli -h store set stopped $$VERSION; exit' TERM
        sleep 100000 & wait
    depends_on: [store]
volumes:
  data:
"""


@on_both_platforms("graceful-stop", "a replaced container reaches other services until it exits")
def graceful_stop(platform: Platform) -> str:
    project = platform.directory / "graceful"
    project.mkdir()
    (project / "compose.yaml").write_text(PROJECT)
    for version in (1, 2):
        (project / ".env").write_text(f"VERSION={version}\n")
        platform.up(project)
    wait_until("the replaced container is removed", lambda: len(platform.containers()) == 2, 60)
    stopped = platform.run(project, "exec", "-T", "store", "redis-cli", "get", "stopped").stdout
    require(stopped == "1\n", "the replaced container did not reach the store after SIGTERM")
    return ""
