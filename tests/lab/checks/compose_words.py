"""What scripts for Docker Compose look for: its lines for containers, its messages, and its objects."""

from lab.check import check
from lab.checks.compose_flags import ABSENT_IMAGE
from lab.checks.retries import compose
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.engines import UNSTABLE
from lab.project import Project, on

PAIR = """
  db: {<<: *base, healthcheck: {test: "true", interval: 1s}}
  web: {<<: *base, depends_on: {db: {condition: service_healthy}}, labels: {version: "${VERSION}"}}
"""

HOOKS = """
  first: {<<: *base, command: sleep 1, depends_on: [saver]}
  saver: {<<: *base, pre_stop: [{command: "sh -c 'echo saved; exit ${CODE}'"}]}
"""

OBJECTS = f"""
  db: {{<<: *base, {on("h1")}, network_mode: bridge, volumes: ["rows:/rows"], image: "${{IMAGE:-demo:1}}"}}
  web: {{<<: *base, {on("h2")}, network_mode: bridge, links: ["db:database"]}}
volumes: {{rows: {{labels: {{kind: "${{KIND}}"}}}}}}
"""

DOCKER_28 = """
  web:
    <<: *base
    networks: {default: {interface_name: lan}}
    volumes: [{type: image, source: "demo:${VERSION}", target: /other, image: {subpath: etc}}]
"""


def expect(project: Project, line: str, *texts: str, code: int = 0) -> str:
    """Returns all that the command prints, which must contain the texts."""
    done = compose(project, line)
    printed = done.stdout + done.stderr
    require(done.returncode == code and all(text in printed for text in texts),
            f"`{line}` does not exit with {code} and print {texts}: {done}")
    return printed


@check("compose-lines", "each verb of Compose names the containers that it has changed", calm=True)
def verbs_name_their_containers(lab: Lab, _: int) -> str:
    project = Project(lab, "worded", PAIR, VERSION="1")
    db, web = " Container worded-db-1 ", " Container worded-web-1 "
    expect(project, "create", db + "Created", web + "Created")
    require(expect(project, "ps -a --format {{.State}}").split() == ["created"] * 2, "`create` has created nothing")
    expect(project, "start", db + "Healthy", web + "Started")
    project.set(VERSION="2")
    expect(project, "up -d", db + "Running", web + "Recreated")
    require(sum(len(host.docker("ps", "-aq", "--filter", "name=worded-web").split()) for host in lab.hosts) == 1,
            "`up -d` has returned before the replaced container was gone")
    require("Container" not in expect(project, "--progress quiet up -d"), "quiet progress has lines")
    expect(project, "pause web", web + "Paused")
    expect(project, "pause web", "already paused", code=1)
    expect(project, "up -d", "worded-web-1, which is paused", code=1)
    expect(project, "unpause web", web + "Unpaused")
    project.write("config.json", '{"psFormat": "{{.Service}}!"}')
    expect(project, "version; DOCKER_CONFIG=. kvctl compose ps web", "web!")
    expect(project, "stop web", web + "Stopped")
    expect(project, "stop absent", "no such service: absent", code=1)
    expect(project, "down", db + "Removed", web + "Removed")
    return "9 verbs"


@check("compose-unpause", "a container that waits for its first health check after a pause has not failed", calm=True)
def unpaused_container_has_not_failed(lab: Lab, _: int) -> str:
    project = Project(lab, "resumed", '  web: {<<: *base, healthcheck: {test: "true", interval: 3s}}\n')
    project.up()
    before = project.inspect(project.the("web"))["Id"]
    expect(project, "pause")
    project.kvctl("up", "--detach")
    expect(project, "unpause")
    project.kvctl("rollout status", "--wait")
    require(project.inspect(project.the("web"))["Id"] == before, "the container was replaced")
    return ""


@check("compose-hooks", "the output of a `pre_stop` hook is shown, and its failure fails `down`", calm=True)
def stop_hooks_are_reported(lab: Lab, _: int) -> str:
    project = Project(lab, "hooked", HOOKS, CODE="0")
    expect(project, "up --abort-on-container-exit", "Attaching to first-1, saver-1", "saver-1 -> saved")
    project.set(CODE="5")
    expect(project, "up -d saver")
    expect(project, "down", "saver hook exited with status 5: saved", code=1)
    expect(project, "down", "Removed")
    return "the second `down` removes the stopped containers"


@check("compose-follows", "`logs -f` includes a service that is deployed later", calm=True)
def logs_follow_later_services(lab: Lab, _: int) -> str:
    project = Project(lab, "joining", "  early: {<<: *base}\n  late: {<<: *base, command: echo joined}\n")
    expect(project, "up -d early; timeout 100 kvctl compose -p joining logs -f > log & follower=$!; "
                    "kvctl compose exec early sh -c 'echo here > /proc/1/fd/1'; "
                    "until grep -q here log; do sleep 0.1; done; kvctl compose up -d; "
                    "timeout 15 sh -c 'until grep joined log; do sleep 0.1; done'; kill $follower", "| joined")
    return "without a compose file, too"


@check("compose-objects", "links over the bridge, orphans of `run`, and a volume that `up -y` recreates", calm=True)
def objects_behave_as_under_compose(lab: Lab, _: int) -> str:
    project = Project(lab, "linked", OBJECTS, KIND="old")
    expect(project, "up -d")
    wait_until("the link resolves", lambda: compose(project, "exec web ping -c1 -W1 database").returncode == 0, 20)
    reader = compose(project, "run -d web cat").stdout.strip()
    expect(project, "run db touch /rows/old")
    expect(project, f"exec {reader} ps", "cat")
    project.kvctl("rm", reader)
    expect(project, "run -d --rm db true", "orphan containers")
    project.set(KIND="new")
    expect(project, "up -d --remove-orphans")
    wait_until("the jobs are gone", lambda: "-run-" not in expect(project, "ps -a"), 20)
    expect(project, "exec db ls /rows", "old")
    project.set(KIND="newer", IMAGE=ABSENT_IMAGE)
    expect(project, "up -d -y", code=1)
    expect(project, "exec db ls /rows", "old")
    project.set(IMAGE="demo:1")
    expect(project, "up -d -y", "trash")
    require("old" not in expect(project, "exec db ls /rows"), "the volume was not recreated")
    require("newer" in lab["h1"].docker("volume", "inspect", "linked_rows"), "the volume lacks its label")
    expect(project, "down -v")
    return "the volume changes only with -y"


@check("image-mounts", "a service mounts an image that one host has, and names its interface", engines=(UNSTABLE,) * 3)
def images_are_mounted(lab: Lab, _: int) -> str:
    project = Project(lab, "mounting", DOCKER_28 + f"    {on('h2')}\n")
    for version in ("1", "2"):
        project.set(VERSION=version)
        expect(project, "up -d")
        mounted = compose(project, "exec web cat /other/version").stdout
        require(mounted == version + "\n", f"demo:{version} is not mounted")
    expect(project, "run --rm web ip link show lan", "lan@")
    return "a new image replaces the container"
