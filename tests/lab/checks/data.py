"""No container starts on empty or older data unless a user has asked for that."""

from lab.check import check
from lab.checks.host_changes import join_again
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on

DATABASE = """
  db:
    <<: *base
    restart: always
    volumes: ["rows:/rows"]
volumes:
  rows: {}
"""


def row_of(project: Project, service: str = "db") -> str:
    return project.kvctl("exec", service, "cat", "/rows/row", check=False).stdout.strip()


def write_row(project: Project, text: str) -> None:
    project.kvctl("exec", "db", "sh", "-c", f"echo {text} > /rows/row")


def states_of(lab: Lab, volume: str) -> dict[str, str]:
    return {one["host"]: one["state"] for one in lab.json("volume", "ls")["volumes"]
            if one["volume"] == volume}


def ready_host(project: Project) -> str | None:
    return next((one["host"] for one in project.containers("db") if one["ready"]), None)


@check("volume-gone", "a host that boots without its engine's disk does not start a database empty")
def lost_disk_is_waited_for(lab: Lab, _: int) -> str:
    shop = Project(lab, "gone", DATABASE)
    shop.up()
    write_row(shop, "42")
    home = lab[shop.the("db")["host"]]

    def boot_after(script: str) -> None:
        home.power_off()
        home.boot()
        home.sh(script)
        home.start_daemons()

    boot_after("mv /var/lib/docker /var/lib/docker.away")
    try:
        wait_until("`ps` names the missing data", lambda: "no longer has" in shop.kvctl("ps").stdout, 60)
        failed = shop.up(check=False)
        require(failed.returncode == 1 and "--new-volume gone_rows" in failed.stderr,
                f"`up` exits with {failed.returncode}: {failed.stderr}")
        require(states_of(lab, "gone_rows") == {home.name: "missing"}, "`volume ls` does not say so")
    finally:
        boot_after("rm -rf /var/lib/docker; mv /var/lib/docker.away /var/lib/docker")
    wait_until("it runs on its data again", lambda: ready_host(shop) and row_of(shop) == "42", 90)
    return ""


@check("disk-not-mounted", "a database does not stay on the empty mount point of its disk")
def unmounted_disk_is_waited_for(lab: Lab, _: int) -> str:
    home = lab["h2"]
    mount = "mkdir -p /srv/disk /srv/mounted; mount --bind /srv/disk /srv/mounted"
    home.sh(mount)
    shop = Project(lab, "mounted", '  db: {<<: *base, restart: always, volumes: ["/srv/mounted:/rows"]}\n')
    shop.up()
    write_row(shop, "42")
    home.power_off()
    home.power_on()
    wait_until("`ps` names the missing data", lambda: "no longer has" in shop.kvctl("ps").stdout, 60)
    wait_until("its container is stopped", lambda: not home.docker("ps", "--quiet"), 30)
    home.sh(mount)
    wait_until("it runs on its data again", lambda: ready_host(shop) and row_of(shop) == "42", 90)
    return ""


@check("new-volume", "--new-volume counts once, and the abandoned copy comes back only on request")
def abandoned_copy_stays_unused(lab: Lab, _: int) -> str:
    shop = Project(lab, "once", DATABASE)
    everywhere = Project(lab, "images", "  all: {<<: *base, deploy: {mode: global}}\n")
    everywhere.up()
    shop.up()
    write_row(shop, "abandoned")
    old = shop.the("db")["host"]
    lab[old].power_off()
    try:
        wait_until("it waits for its data", lambda: f"is on {old}" in shop.kvctl("ps").stdout, 60)
        shop.up("--new-volume", "once_rows")
        write_row(shop, "current")
    finally:
        lab[old].power_on()
    lab.wait_until_ready()
    home = ready_host(shop) or ""
    lab.kvctl("node", "drain", home, "--without-data")
    wait_until("it stays on the drained host", lambda: f"is on {home}" in shop.kvctl("ps").stdout, 30)
    lab.kvctl("node", "uncordon", home)
    for words in (["restart"], ["down"], ["up"]):
        shop.kvctl(*words)
    require(row_of(shop) == "current", f"the database has {row_of(shop)!r}")
    states = states_of(lab, "once_rows")
    require(states == {old: "outdated", home: "valid"}, f"`volume ls` has {states}")
    lab.kvctl("volume", "use", "once_rows", old)
    wait_until("it returns to the former copy on request", lambda: row_of(shop) == "abandoned", 60)
    return ""


@check("removed-host", "`node rm` does not start the database of that host empty", spoils=True)
def removed_host_keeps_its_data(lab: Lab, _: int) -> str:
    shop = Project(lab, "orphan", DATABASE.replace("restart: always", on("h3")))
    shop.up()
    shop = Project(lab, "orphan", DATABASE)
    shop.up()
    lab["h3"].power_off()
    require("orphan_rows" in lab.kvctl("node", "rm", "--force", "h3").stderr, "no warning names the volume")
    wait_until("`ps` says why it waits", lambda: "has left the cluster" in shop.kvctl("ps").stdout, 30)
    require(not shop.containers("db"), "the database has a container")
    require("orphan_rows is missing" in lab.kvctl("doctor", check=False).stdout, "doctor omits the volume")
    lab.kvctl("volume", "rm", "orphan_rows")
    wait_until("it starts once the volume is given up", lambda: ready_host(shop), 60)
    return ""


@check("removed-host-returns", "a removed host that joins again brings its volume back", spoils=True)
def removed_host_returns(lab: Lab, _: int) -> str:
    shop = Project(lab, "returning", DATABASE.replace("restart: always", on("h3")))
    shop.up()
    lab["h3"].sh("echo kept > $(docker volume inspect -f '{{.Mountpoint}}' returning_rows)/mark")
    join_again(lab, lab["h3"])
    wait_until("the database runs again", lambda: ready_host(shop) == "h3", 60)
    found = lab["h3"].sh("cat $(docker volume inspect -f '{{.Mountpoint}}' returning_rows)/mark").stdout
    require(found == "kept\n", f"the volume has {found!r}")
    return ""


@check("external-volume", "an external volume is looked for, and neither created nor removed", calm=True)
def external_volumes_are_found(lab: Lab, _: int) -> str:
    lab["h3"].docker("volume", "create", "precious")
    lab["h3"].write("/var/lib/docker/volumes/precious/_data/row", "42\n")
    text = '  db: {<<: *base, volumes: ["rows:/rows"]}\nvolumes:\n  rows: {external: true, name: "${NAME}"}\n'
    shop = Project(lab, "outer", text, NAME="precious")
    shop.up()
    require(row_of(shop) == "42", "the database does not have the external volume's data")
    shop.kvctl("down", "--volumes")
    require("precious" in lab["h3"].docker("volume", "ls", "-q"), "`down --volumes` has removed it")
    shop.set(NAME="mistyped")
    failed = shop.up(check=False)
    require(failed.returncode == 1 and "no host has the external volume mistyped" in failed.stderr,
            f"`up` exits with {failed.returncode}: {failed.stderr}")
    require(not any("mistyped" in host.docker("volume", "ls", "-q") for host in lab.hosts), "it was created")
    return ""


@check("down-volumes", "`down --volumes` leaves another project's volume with a similar name", calm=True)
def similar_volumes_stay(lab: Lab, _: int) -> str:
    other = Project(lab, "till_db", '  x: {<<: *base, volumes: ["2024:/rows"]}\nvolumes: {"2024": {}}\n')
    shop = Project(lab, "till", DATABASE)
    for project in (other, shop):
        project.up()
    other.kvctl("down")
    shop.kvctl("down", "--volumes")
    require(not states_of(lab, "till_rows"), "its own volume is left")
    require(len(states_of(lab, "till_db_2024")) == 1, "the other project's volume is gone")
    return ""


# After SIGTERM, the program writes for two more seconds.
WRITER = """
  {name}:
    <<: *base
    command: [sh, -c, "trap left=20 TERM; left=-1; while [ $$left != 0 ]; do echo {name} >> /rows/row; sleep 0.1; left=$$((left-1)); done"]
    volumes: ["rows:/rows"]
volumes:
  rows: {{}}
"""


@check("renamed-service", "a renamed service does not write to its volume beside the old one", calm=True)
def renamed_service_waits(lab: Lab, _: int) -> str:
    for name in ("db", "postgres"):
        shop = Project(lab, "rename", WRITER.format(name=name))
        shop.up()
    wait_until("the old container is gone", lambda: len(shop.status()["containers"]) == 1, 30)
    lines = row_of(shop, "postgres").split()
    require("db" in lines and lines == sorted(lines), "the old container wrote after the new one began")
    return ""


@check("host-path-found", "a service goes to the host that has its path, also in a take-over", calm=True)
def host_paths_are_found(lab: Lab, _: int) -> str:
    lab["h3"].write("/srv/photos/row", "photo\n")
    gallery = Project(lab, "gallery", '  db: {<<: *base, volumes: ["/srv/photos:/rows"]}\n')
    gallery.up()
    require(row_of(gallery) == "photo", "the service runs on an empty directory")
    for host in lab.hosts:
        host.sh("mkdir /srv/far")
    lab["h1"].docker("run", "--detach", "--name", "far-db-1", "--network", "none", "--init", "--volume",
                     "/srv/far:/rows", "--label", "com.docker.compose.project=far", "demo:1",
                     "sh", "-c", "echo composed > /rows/row; exec sleep 100000")
    far = Project(lab, "far", '  a: *base\n  db: {<<: *base, volumes: ["/srv/far:/rows"]}\n')
    far.up("--take-over")
    require(row_of(far) == "composed", "the service has left the data of Docker Compose behind")
    return ""


@check("port-owner", "a second application does not get a port that another one publishes", calm=True)
def ports_have_one_owner(lab: Lab, _: int) -> str:
    text = '  site: {<<: *base, command: serve, ports: ["18083:80"]}\n'
    staging, live = Project(lab, "staging", text), Project(lab, "live", text)
    staging.up()
    for command in ("plan", "up"):
        done = live.kvctl(command, check=False)
        require(done.returncode == 1 and "already published by staging/site" in done.stdout + done.stderr,
                f"`{command}` exits with {done.returncode}: {done.stdout}{done.stderr}")
    require(not live.containers("site"), "the second application has a container")
    staging.kvctl("down")
    live.up()
    return ""


@check("interrupted", "an interrupted `up` or `down` reports no success, and removes no volume", calm=True)
def interruptions_are_no_success(lab: Lab, _: int) -> str:
    shop = Project(lab, "slow", DATABASE.replace(
        "restart: always", "init: false\n    stop_grace_period: 30s\n    healthcheck: {test: 'false', interval: 1h}"))
    for words in (["up"], ["down", "--volumes"]):
        # Without --foreground, timeout sends a second signal to the group, which ends kvctl at once.
        done = lab.user.run("timeout", "--foreground", "--preserve-status", "8", "kvctl", *words, "--file",
                            shop.directory / "compose.yaml", check=False)
        require(done.returncode == 5 and "continues in the background" in done.stderr and not done.stdout,
                f"`{words[0]}` exits with {done.returncode}: {done.stdout}{done.stderr}")
    require(len(states_of(lab, "slow_rows")) == 1, "the volume is gone")
    return ""
