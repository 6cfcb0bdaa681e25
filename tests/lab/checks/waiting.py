"""What a command that waits downloads, and which faults it outlasts."""

import json
from concurrent.futures import ThreadPoolExecutor

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on

SHOP = """\
  web: {<<: *base, environment: [VERSION=$VERSION], ports: ["$PORT:80"], command: httpd -f}
  db: {<<: *base, volumes: ["rows:/rows"]}
volumes: {rows: {}}
"""
IDLE = "".join(f"  {name}: {{<<: *base, deploy: {{replicas: 0}}}}\n" for name in ("web", "worker", "cache"))


def received_bytes(lab: Lab) -> int:
    lines = lab.user.run("cat", "/proc/net/dev").stdout.splitlines()[2:]
    return sum(int(line.split(":")[1].split()[0]) for line in lines)


def downloads(lab: Lab, name: str, port: int) -> list[int]:
    """The bytes of a first `up` and of an update."""
    counts = []
    for version in "12":
        before = received_bytes(lab)
        Project(lab, name, SHOP, VERSION=version, PORT=str(port)).up()
        counts.append(received_bytes(lab) - before)
    return counts


def add_idle_applications(lab: Lab) -> None:
    """Copies the records of one application, which is faster than 200 deployments."""
    Project(lab, "pattern", IDLE).up()
    lines = lab.kvctl("get", "--prefix", "/keelson/apps/pattern/").stdout.splitlines()
    puts = "".join(f"put {key} {json.dumps(value)}\n" for key, value in zip(lines[::2], lines[1::2])
                   if "/releases/" in key or key.endswith("/wanted"))
    for first in range(0, 200, 50):
        batch = "".join(puts.replace("pattern", f"idle{number}") for number in range(first, first + 50))
        lab.kvctl("txn", stdin=f"\n{batch}\n\n")
    claims = ("get", "--prefix", "--keys-only", "/keelson/places/_/claims/idle")
    wait_until("the scheduler has admitted all", lambda: len(lab.kvctl(*claims).stdout.split()) == 200, 60, 1)


def add_foreign_volumes(lab: Lab) -> None:
    """Gives each of the three hosts 17 volumes."""
    names = [f"rows{number}" for number in range(17)]
    mounts = json.dumps([f"{name}:/{name}" for name in names])
    volumes = json.dumps({name: {} for name in names})
    for host in lab.hosts:
        services = f"  db: {{<<: *base, volumes: {mounts}, {on(host.name)}}}\nvolumes: {volumes}\n"
        Project(lab, f"data{host.name}", services).up()


@check("download-bound", "beside 200 applications and 51 volumes, `up` downloads at most twice as much", spoils=True)
def download_bound(lab: Lab, _: int) -> str:
    alone = downloads(lab, "shop", 8080)
    add_idle_applications(lab)
    beside = downloads(lab, "blog", 8081)
    add_foreign_volumes(lab)
    with_volumes = downloads(lab, "wiki", 8082)
    result = f"bytes of a first up and an update: {alone} alone, {beside} beside others, {with_volumes} with volumes"
    require(all(many <= 2 * few for few, many in zip(alone, beside)), result)
    require(all(many <= 2 * few for few, many in zip(alone, with_volumes)), result)
    return result


@check("foreground-outage", "an `up` in the foreground outlasts a lost quorum, and returns the exit code", spoils=True)
def foreground_outage(lab: Lab, _: int) -> str:
    project = Project(lab, "suite", f"  test: {{<<: *base, command: sh -c 'sleep 50; exit 7', {on('h1')}}}\n")
    with ThreadPoolExecutor() as pool:
        up = pool.submit(project.up, "--exit-code-from", "test", check=False)
        wait_until("the container runs", lambda: "suite" in lab["h1"].docker("ps"), 60, 1)
        for name in ("h2", "h3"):
            lab[name].kill("kvd")
        wait_until("the container exits", lambda: "suite" not in lab["h1"].docker("ps"), 90, 2)
        for name in ("h2", "h3"):
            lab[name].start_member()
        require(up.result().returncode == 7, up.result().stderr)
    return ""
