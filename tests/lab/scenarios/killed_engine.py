"""A crash of dockerd. Its successor ends the containers, but leaves their devices to the kernel."""

import contextlib
from pathlib import Path

from lab.check import scenario
from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.operator.machines import Site
from lab.registry import start_registry

COMPOSE = f"""\
services:
  db: {{image: "{REGISTRY}/library/redis:7", command: redis-server --protected-mode no, restart: always}}
  client: {{image: "{REGISTRY}/library/redis:7", command: redis-cli -h db -r -1 -i 1 ping, restart: always}}
"""


@scenario("init-killed-engine", "a container with open connections is reachable soon after a crash of dockerd")
def killed_engine(programs: Path) -> str:
    with contextlib.ExitStack() as cleanup:
        site = Site(cleanup, programs)
        host = site.rent()
        start_registry(site.user)
        site.kvctl("init", host.login)
        project = site.directory / "cache"
        project.mkdir()
        (project / "compose.yaml").write_text(COMPOSE)
        site.up(project)

        def started() -> str:
            return host.sh("docker inspect --format '{{.State.Running}} {{.State.Pid}}' cache-db-1", check=False).stdout

        def responds() -> bool:
            return "PONG" in site.run(project, "exec", "-T", "client", "timeout", "2", "redis-cli", "-h", "db", "ping",
                                      check=False).stdout

        wait_until("the client has connected", lambda: "PONG" in host.docker("logs", "cache-client-1"), 60)
        before = started()
        # The kernel keeps the namespace while it waits for the acknowledgement of a FIN, as from a lost host.
        host.run("nsenter", "--net", "--target", before.split()[1],
                 "nft", "add table ip lost; add chain ip lost input { type filter hook input priority 0; policy drop; }")
        host.run("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "docker")
        wait_until("the database has restarted", lambda: (now := started()) != before and now.startswith("true"), 120)
        wait_until("the database responds", responds, 30)
        require("deleted the device" in host.sh("journalctl --no-pager --unit 'kvagent*'").stdout,
                "the engine has left no device, so this scenario tests nothing")
        return ""
