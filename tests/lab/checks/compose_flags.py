"""The effect of Docker Compose's rarer flags, and of its commands after a failure or a `down`."""

from lab.check import check
from lab.checks.retries import compose
from lab.cluster import Lab
from lab.commands import require
from lab.project import Project, on

# Nothing listens on this port of the user's machine.
ABSENT_IMAGE = "10.99.0.1:1/absent:1"

FLAGS = f"""
  web: {{<<: *base, {on("h1")}, networks: {{default: {{aliases: [front]}}}}}}
  needy: {{<<: *base, profiles: [pulls], depends_on: [absent]}}
  absent: {{image: "{ABSENT_IMAGE}", profiles: [pulls]}}
  built: {{image: "{ABSENT_IMAGE}", build: ., profiles: [builds]}}
"""

KEEPING = f"""
  db: {{<<: *base, {on("h1")}, volumes: ["rows:/rows", "/scratch"]}}
  tool: {{<<: *base, {on("h1")}, profiles: [tools], volumes: ["notes:/notes"]}}
volumes: {{rows: {{}}, notes: {{}}}}
"""

UPDATED = """
  web:
    <<: *base
    command: sh -c 'test ${VERSION} = 1 || exit 4; exec sleep 100000'
    healthcheck: {test: "test ${VERSION} = 1", interval: 1s}
"""


def output_of(project: Project, line: str, code: int = 0) -> str:
    done = compose(project, line)
    require(done.returncode == code, f"`{line}` does not exit with {code}: {done}")
    return done.stdout


def volumes_like(lab: Lab, prefix: str) -> set[str]:
    return {name for name in lab["h1"].docker("volume", "ls", "--quiet").split() if name.startswith(prefix)}


@check("compose-flags", "the flags of `run`, `cp` and `pull` have their effect", calm=True)
def rare_flags_take_effect(lab: Lab, _: int) -> str:
    project = Project(lab, "flags", FLAGS)
    job = output_of(project, "run -d --use-aliases --cap-add NET_ADMIN --cap-drop CHOWN -l a=1 -l a=2 web").strip()
    facts = project.inspect(project.the(job))
    capabilities = [[name.removeprefix("CAP_") for name in facts["HostConfig"][key]] for key in ("CapAdd", "CapDrop")]
    require(capabilities == [["NET_ADMIN"], ["CHOWN"]], f"the capabilities are {capabilities}")
    require(facts["Config"]["Labels"]["a"] == "2", f"the labels are {facts['Config']['Labels']}")
    output_of(project, "run --rm web sh -c 'for i in $(seq 50); do ping -c1 -W1 front && ping -c1 -W1 web && exit;"
                       " sleep 0.1; done; false'")

    output_of(project, "up -d")
    output_of(project, "exec web sh -c 'touch /tmp/owned; chown 12:34 /tmp/owned'")
    owners = output_of(project, "cp web:/tmp/owned plain && kvctl compose cp -a web:/tmp/owned kept && "
                                "kvctl compose cp -a kept web:/tmp/back && stat -c %u:%g plain kept && "
                                "kvctl compose exec web stat -c %u:%g /tmp/back").split()
    require(owners == ["0:0", "12:34", "12:34"], f"the copies belong to {owners}")

    output_of(project, "pull --policy missing needy")
    output_of(project, "pull --policy missing --include-deps needy", 1)
    pulled = output_of(project, "pull --policy missing --ignore-pull-failures absent needy 2>&1")
    require("needy: " in pulled, f"a failure has ended the pull: {pulled!r}")
    require(output_of(project, "pull --policy missing -q needy 2>&1") == "", "a quiet pull prints")
    output_of(project, "pull built", 1)
    output_of(project, "pull --ignore-buildable built")
    return ""


@check("second-down", "`down -v` removes the volumes of the compose file, also after a `down`, and no others",
       calm=True)
def down_follows_the_file(lab: Lab, _: int) -> str:
    project = Project(lab, "keeping", KEEPING)
    output_of(project, "up -d && kvctl compose run --rm -v keeping-backup:/b tool true")
    Project(lab, "keeping", KEEPING.replace("rows: {}", "rows: {name: keeping_rows, external: true}"))
    output_of(project, "down -v db")
    require("keeping_rows" in volumes_like(lab, "keeping"), "a volume that has become external is gone")
    Project(lab, "keeping", KEEPING)
    output_of(project, "down -v")
    left = volumes_like(lab, "keeping")
    require(left == {"keeping_notes", "keeping-backup"}, f"`compose down -v` has left {left}")
    project.up()
    project.kvctl("down")
    nameless = lab.kvctl("down", "-v", "-p", "keeping")
    require("keeping_rows" in nameless.stderr, f"`down -v` without the file does not name the volume: {nameless}")
    project.kvctl("down", "-v")
    left = volumes_like(lab, "keeping")
    require(left == {"keeping_notes", "keeping-backup"}, f"`down -v` after `down` has left {left}")
    return ""


@check("failed-update", "after a failed update, `restart` does not end the container that still serves", calm=True)
def old_container_keeps_serving(lab: Lab, _: int) -> str:
    project = Project(lab, "updated", UPDATED, VERSION="1")
    output_of(project, "up -d --wait")
    serving = output_of(project, "ps -q")
    project.set(VERSION="2")
    output_of(project, "up -d --wait", 1)
    names = output_of(project, "ps -a --format '{{.Name}} {{.State}}'").splitlines()
    require(names == ["updated-web-1 exited", f"{serving[:12]}_updated-web-1 running"], f"`ps -a` lists {names}")
    output_of(project, "wait web", 4)
    output_of(project, "restart", 1)
    require(output_of(project, "ps -q") == serving, "the old container has ended")
    return ""


@check("plan-withheld", "`plan` predicts which edits `up` withholds, and delivers none", calm=True)
def plan_knows_withheld_edits(lab: Lab, _: int) -> str:
    project = Project(lab, "withheld", '  web: {<<: *base, volumes: ["./files:/files"]}\n')
    (project.directory / "files").mkdir()
    project.write("files/log", "old")
    project.up()
    project.kvctl("exec", "web", "sh", "-c", "printf theirs > /files/log")
    project.write("files/log", "mine")
    plan = project.kvctl("plan", "-o", "json")
    require('"what":"keep"' in plan.stdout and "./files/log" in plan.stderr, f"a withheld edit: {plan}")
    project.write("files/log", "old")
    project.write("files/new", "new")
    plan = project.kvctl("plan", "-o", "json")
    require('"what":"replace"' in plan.stdout, f"an edit that can be delivered: {plan}")
    require(project.kvctl("exec", "web", "ls", "/files").stdout == "log\n", "`plan` has delivered a file")
    return ""
