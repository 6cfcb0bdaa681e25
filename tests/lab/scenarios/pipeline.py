"""The recipe of docs/applications/ci.md, as printed."""

import re
from pathlib import Path

from lab.check import scenario
from lab.cluster import Lab
from lab.commands import REPOSITORY, require
from lab.demo import make_images
from lab.project import Project


@scenario("pipeline", "a pipeline deploys from fresh runners with one token, also after a host is removed")
def pipeline(programs: Path) -> str:
    preparation, job = re.findall(r"(?s)```sh\n(.*?)```", (REPOSITORY / "docs/applications/ci.md").read_text())
    with Lab(programs) as lab:
        make_images(lab)
        lab.kvctl("user", "add", "root", "--no-password")
        lab.kvctl("auth", "enable")
        token = lab.user.run("sh", "-ec", f"cd /tmp\n{preparation}cat ci.token").stdout.split()[-1]
        members = ",".join(f"https://{host.address}:2379" for host in lab.hosts)
        shop = Project(lab, "shop", '  web: {<<: *base, environment: {RUN: "$RUN"}}\n', RUN="")

        def deploy(number: int, check: bool = True) -> int:
            done = lab.user.run("env", "-i", f"--chdir={shop.directory}", "PATH=/usr/local/sbin:/usr/bin",
                                f"HOME=/tmp/runner{number}", f"RUN={number}", f"KEELSON_TOKEN={token}",
                                f"KEELSON_MEMBERS={members}", "sh", "-ec", job, check=check, timeout=300)
            return done.returncode

        deploy(1)
        idle = next(host for host in lab.hosts if host.name != shop.the("web")["host"])
        idle.kill("kvagent")
        lab.kvctl("node", "rm", idle.name, "--force")
        deploy(2)
        lab.kvctl("identity", "revoke", "ci")
        require(deploy(3, check=False) != 0, "a revoked pipeline still deploys")
        require("RUN=2" in shop.inspect(shop.the("web"))["Config"]["Env"], "the second release does not run")
        return ""
