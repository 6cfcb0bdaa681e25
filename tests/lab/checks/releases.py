"""How an application comes, changes and goes back."""

import os
import time
from pathlib import Path

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, run, wait_until
from lab.project import Project, ids, on

ORDER = f"""
  db:
    <<: *base
    command: sh -c "sleep $BEGIN; touch /tmp/good; exec sleep 100000"
    healthcheck: {{test: "test -e /tmp/good", interval: 1s, retries: 100}}
    {on("h1")}
  migrate:
    <<: *base
    command: sh -c "$MIGRATION"
    depends_on: {{db: {{condition: service_healthy}}}}
    {on("h2")}
  web:
    <<: *base
    depends_on: {{migrate: {{condition: service_completed_successfully}}}}
    {on("h3")}
"""


@check("start-order",
       "services start in the order of depends_on, whichever hosts they are on",
       full=8, brief=2, unit="s until the database is healthy", calm=True)
def order_holds(lab: Lab, count: int) -> str:
    shop = Project(lab, "order", ORDER, BEGIN=str(count), MIGRATION="true")
    shop.up()
    db, migrate, web = (shop.the(name) for name in ("db", "migrate", "web"))
    waited = shop.time_of(migrate, "StartedAt") - shop.time_of(db, "StartedAt")
    require(waited.total_seconds() >= count, f"the migration began {waited} after the database")
    after = shop.time_of(web, "StartedAt") - shop.time_of(migrate, "FinishedAt")
    require(after.total_seconds() > 0, f"web began {-after} before the migration's end")
    bad = Project(lab, "disorder", ORDER, BEGIN="0", MIGRATION="exit 3")
    done = bad.up(check=False)
    require(done.returncode == 1 and "migrate" in done.stderr,
            f"a failed migration: up exits with {done.returncode}: {done.stderr}")
    require(not bad.containers("web"), "web runs after a failed migration")
    return f"web began {after.total_seconds():.1f} s after the migration's end"


FILES = f"""
  prometheus:
    <<: *base
    volumes: ["./prometheus.yml:/etc/prometheus.yml:ro"]
    {on("h3")}
  other:
    <<: *base
"""


@check("files-travel",
       "files beside the compose file travel; a changed one renews its service alone", calm=True)
def files_travel(lab: Lab, count: int) -> str:
    shop = Project(lab, "files", FILES)
    before: set[str] = set()
    others: set[str] = set()
    for text in ("scrape_interval: 10s\n", "scrape_interval: 20s\n"):
        shop.write("prometheus.yml", text)
        shop.up()
        there = shop.kvctl("exec", "prometheus", "cat", "/etc/prometheus.yml").stdout
        require(there == text, f"the container has {there!r}, not {text!r}")
        after = ids(shop.containers("prometheus"))
        require(not before & after, "a changed file does not renew its service")
        require(others in (set(), ids(shop.containers("other"))), "another service was renewed")
        before, others = after, ids(shop.containers("other"))
    return ""


RELEASES = """
  first:
    <<: *base
    environment: {VERSION: $VERSION}
    volumes: ["./first.conf:/etc/first.conf:ro"]
  second:
    <<: *base
    command: $COMMAND
    environment: {VERSION: $VERSION}
"""


def versions(shop: Project) -> list[str]:
    """What each service runs with: its variable, and of the first its file."""
    found = [shop.kvctl("exec", name, "sh", "-c", "echo $VERSION").stdout.strip()
             for name in ("first", "second")]
    return [*found, shop.kvctl("exec", "first", "cat", "/etc/first.conf").stdout.strip()]


def release(shop: Project, version: int, command: str = "sleep 100000") -> int:
    shop.write("first.conf", f"{version}\n")
    shop.set(VERSION=str(version), COMMAND=command)
    return shop.up(check=False).returncode


@check("rollback",
       "a release that fails is undone, all services of it; one can go back by ten",
       full=10, brief=2, unit="releases back", calm=True)
def releases_go_back(lab: Lab, count: int) -> str:
    shop = Project(lab, "back", RELEASES)
    require(release(shop, 1) == 0, "the first release fails")
    require(release(shop, 2, "false") == 1, "a release that fails: up does not exit with 1")
    require(versions(shop) == ["1", "1", "1"], f"after the failure runs {versions(shop)}")
    for version in range(2, count + 1):
        require(release(shop, version) == 0, f"release {version} fails")
    stored = shop.status()["rollout"]["release"]
    shop.kvctl("rollout undo", "--to", str(stored - count))
    require(versions(shop) == ["1", "1", "1"], f"{count} releases back runs {versions(shop)}")
    return f"{count} releases back"


# What to run, the exit code of `up`, and what it has to say.
ENDS = {
    "good": ("command: sleep 100000", 0, ""),
    "crashing": ('command: sh -c "echo no such table; exit 3"\n    restart: always', 1,
                 "no such table"),
    "unhealthy": ('healthcheck: {test: "echo out of rows; false", interval: 1s, retries: 2}', 1,
                  "out of rows"),
    "once": ("command: echo done", 0, ""),
}
DEADLINE = 60  # s, on a slow machine


@check("exit-codes",
       "`up` waits, exits with 0 only if all is well, and shows the last lines of what is not",
       calm=True)
def exit_codes_are_true(lab: Lab, count: int) -> str:
    took, wrong = [], []
    for name, (what, code, said) in ENDS.items():
        begin = time.monotonic()
        done = Project(lab, name, f"  it:\n    <<: *base\n    {what}\n").up(check=False)
        seconds = time.monotonic() - begin
        took.append(f"{name} {seconds:.1f} s")
        if done.returncode != code:
            wrong.append(f"{name}: up exits with {done.returncode}, not {code}: {done.stderr}")
        if said not in done.stderr + done.stdout:
            wrong.append(f"{name}: up does not show \"{said}\", which the container said")
        if seconds > DEADLINE:
            wrong.append(f"{name}: up takes {seconds:.0f} s")
    require(not wrong, "\n".join(wrong))
    return ", ".join(took)


SECRETS = """
  user:
    <<: *base
    secrets: [password]
  other:
    <<: *base
secrets:
  password: {file: ./password.txt}
"""


@check("secret-change",
       "an edited secret renews who uses it, and stands in no `docker inspect`", calm=True)
def secrets_change(lab: Lab, count: int) -> str:
    shop = Project(lab, "secrets", SECRETS)
    runs: list[set[str]] = []
    for secret in ("open sesame", "open barley"):
        shop.write("password.txt", secret)
        shop.up()
        there = shop.kvctl("exec", "user", "cat", "/run/secrets/password").stdout
        require(there == secret, f"the container has the secret {there!r}, not {secret!r}")
        require(secret not in str(shop.inspect(shop.the("user"))), "docker inspect shows it")
        runs.append(ids(shop.containers()))
    require(len(runs[0] & runs[1]) == 1, "not only the user of the secret was renewed")
    return ""


SEALED = f"""
  user:
    <<: *base
    secrets: [{{source: password, mode: 0400}}]
    configs: [open]
    {on("h1")}
  other:
    <<: *base
    {on("h2")}
secrets:
  password: {{file: ./password.txt}}
configs:
  open: {{file: ./open.txt}}
"""


def files_with(text: str, *where: str | Path) -> list[str]:
    return run("grep", "--recursive", "--files-with-matches", "--fixed-strings", "--devices=skip",
               text, *where, check=False).stdout.split()


@check("sealed-secrets",
       "a secret lies on no disk, and only in the memory of the hosts that use it", calm=True)
def secrets_are_sealed(lab: Lab, count: int) -> str:
    shop = Project(lab, "sealed", SEALED)
    memories = [host.path("/run/kvagent") for host in lab.hosts]
    disks = [host.directory for host in lab.hosts]  # with the logs
    former, others = "", ids([])
    secrets = [os.urandom(16).hex() for _ in range(2)]
    for secret in secrets:
        config = os.urandom(16).hex()
        shop.write("password.txt", secret)
        shop.write("open.txt", config)
        shop.up()
        there = shop.kvctl("exec", "user", "cat", "/run/secrets/password").stdout
        require(there == secret, f"the container has the secret {there!r}, not {secret!r}")
        require(secret not in str(shop.inspect(shop.the("user"))), "docker inspect shows it")
        require(files_with(config, *disks), "a config is not found on any disk, so nothing would be")
        found = files_with(secret, *disks)
        require(not found, f"a secret lies on a disk: {found}")
        found = files_with(secret, *memories)
        require(len(found) == 1 and Path(found[0]).is_relative_to(memories[0] / "secrets"),
                f"a secret lies in the memory of other hosts, or of none: {found}")
        now = ids(shop.containers("other"))
        require(others in (set(), now), "who does not use the secret was renewed")
        others = now
        if former:
            wait_until("the former secret leaves the memory",
                       lambda: not files_with(former, *memories), 30)
        former = secret
    shop.kvctl("rollout undo")
    there = shop.kvctl("exec", "user", "cat", "/run/secrets/password").stdout
    require(there == secrets[0], f"undone, the container has the secret {there!r}")
    return ""
