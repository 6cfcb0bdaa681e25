"""A service with data that the newest release has deployed, after an upgrade and after the way back."""

from pathlib import Path

from lab import backup_targets
from lab.check import scenario
from lab.checks.volume_backups import other_than, sh, volume
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.demo import make_images
from lab.project import Project, ids
from lab.released import PREVIOUS, released_programs
from lab.scenarios.recovery import make_default

SERVICES = '  db: {<<: *base, restart: always, volumes: ["queues:/db"]}\nvolumes: {queues: {}}\n'


def install(app: Project, programs: Path) -> None:
    before = ids(app.containers())
    for host in app.lab.hosts:
        host.programs = programs
        host.restart_member()
        host.restart_agent()
    app.lab.user.install(programs / "kvctl")
    app.lab.wait_until_ready()
    app.up()
    require(ids(app.containers()) == before, f"installing {programs} has replaced the container")


def keeps_hostname(app: Project) -> None:
    def verify(step: str) -> None:
        names = sh(app, "cat /db/name; hostname").split()
        require(names[0] == names[1], f"{step} has changed the host name: {names}")

    app.lab.kvctl("volume", "move", "broker_queues", other_than(app.the("db")["host"]))
    verify("a move")
    app.lab.kvctl("up", "--force-recreate", "--file", app.directory / "compose.yaml",
                  programs=released_programs(PREVIOUS))
    verify("an update")
    make_default(backup_targets.directory(app.lab))
    volume(app, "backup")
    app.kvctl("down", "--volumes")
    app.lab.kvctl("volume", "undelete", "broker_queues")
    app.up()
    verify("the trash")
    copy = Project(app.lab, "copy", SERVICES)
    copy.up()
    volume(copy, "restore", "--all", "--from", "broker")
    require(sh(copy, "hostname") == sh(app, "hostname"), "a restore has not brought the host name along")


@scenario("upgraded-data", f"a slot of {PREVIOUS} keeps its host name, and starts in a reboot after the way back")
def upgraded_data(programs: Path) -> str:
    previous = released_programs(PREVIOUS)
    with Lab(previous) as lab:
        make_images(lab)
        app = Project(lab, "broker", SERVICES)
        app.up()
        sh(app, "hostname > /db/name")
        install(app, programs)
        keeps_hostname(app)
        install(app, previous)
        container = app.the("db")
        lab[container["host"]].power_off()
        lab.power_on()
        wait_until("the same container runs after a reboot", lambda: app.inspect(container)["State"]["Running"], 60)
    return ""
