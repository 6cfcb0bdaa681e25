"""The store without a majority of its members."""

import re
import time

from lab.check import check
from lab.cluster import Lab
from lab.commands import Failure, require, wait_until
from lab.project import Project

WEB = """
  web:
    <<: *base
    command: sh -c "echo hello; exec serve"
    restart: always
    ports: ["8080:80"]
    deploy: {mode: global}
"""


def still_works(lab: Lab, shop: Project, container: str) -> list[str]:
    """What of all that should work without a majority does not. `container` is on h1."""
    h1 = lab["h1"]
    wrong = []
    if "Address" not in h1.docker("exec", container, "nslookup", "web", check=False):
        wrong.append("names")
    if any(lab.get(page) is None for page in lab.pages(8080)):
        wrong.append("published ports")
    if shop.kvctl("logs", check=False).stdout.count("hello") != 3:
        wrong.append("logs")
    if shop.kvctl("exec", "web", "true", check=False).returncode != 0:
        wrong.append("exec")
    done = h1.run("docker", "exec", container, "kill", "-9", "-1", check=False)
    # The end of the container may kill this command, too.
    require(done.returncode in (0, 137), f"the processes were not killed: {done.stderr}")
    try:
        wait_until("a container that ends starts again",
                   lambda: lab.get(lab.pages(8080)[0]) is not None, 20)
    except Failure:
        wrong.append("restarts")
    return wrong


@check("majority-lost",
       "without a majority of stores all that runs is served, and the way back is told",
       spoils=True)
def majority_may_be_lost(lab: Lab, count: int) -> str:
    shop = Project(lab, "frozen", WEB)
    shop.up()
    container = next(one for one in shop.containers() if one["host"] == "h1")
    for name in ("h2", "h3"):
        lab[name].kill("kvd")
    wrong = [f"{what} do not work" for what in
             still_works(lab, shop, container["state"]["container"])]
    begin = time.monotonic()
    done = shop.up(check=False)
    seconds = time.monotonic() - begin
    if done.returncode == 0 or seconds > 8:
        wrong.append(f"up ends with {done.returncode} after {seconds:.0f} s")
    if not re.search(r"h2|10\.99\.0\.12", done.stderr) or "h3" not in done.stderr:
        wrong.append(f"up does not name the stores that are missing: {done.stderr}")
    if "--force-new-cluster" not in done.stderr:
        wrong.append("up does not tell the way back")
    h1 = lab["h1"]
    h1.kill("kvd")
    h1.start_member("--force-new-cluster")
    back = wait_until("an update works again",
                      lambda: shop.up(check=False).returncode == 0, 60)
    require(not wrong, "; ".join(wrong))
    return f"up gives up after {seconds:.1f} s; works again {back:.1f} s after the command"
