"""`up --take-over` for a service that runs on every host."""

from lab.check import check
from lab.checks.project_data import with_files
from lab.cluster import Lab
from lab.commands import require
from lab.host import Host
from lab.platforms import compose_program
from lab.project import BASE, Project, ids

SERVICES = """
  watch:
    <<: *base
    image: watch:1
    network_mode: none
    volumes: ["named:/named", "/anonymous", "./conf:/conf"]
    deploy: {mode: global, placement: {constraints: ["node.hostname != ${NOT_ON:-none}"]}}
volumes: {named: {}}
"""
FILES = "/named/row /anonymous/row /conf/row"


def run_under_compose(host: Host) -> None:
    """Starts the project, and writes the name of the host into each mount."""
    host.write("/srv/everywhere/compose.yaml", BASE + SERVICES)
    compose = ("env", "--chdir=/srv/everywhere", compose_program())
    host.run(*compose, "up", "--detach")
    host.run(*compose, "exec", "-T", "watch", "sh", "-c", f"echo {host.name} | tee {FILES}")


def rows_by_host(project: Project) -> dict[str, list[str]]:
    return {one["host"]: project.lab[one["host"]].docker(
        "exec", one["state"]["container"], "sh", "-c", f"cat {FILES}; true").split()
        for one in project.containers()}


@check("take-over-global", "each host keeps its data of a global service, also one that is taken over later",
       calm=True)
def global_service_is_taken_over(lab: Lab, _: int) -> str:
    project = with_files(Project(lab, "everywhere", SERVICES, NOT_ON="h3"), {"conf/row": "project\n"})
    for host in lab.hosts:
        lab.give_image("watch:1", lab.directory / "image", "ENV PATH=/bin", to=host)
    run_under_compose(lab["h2"])
    project.up("--take-over")
    expected = {"h1": ["project"], "h2": ["h2"] * 3}
    require(rows_by_host(project) == expected, f"the containers see {rows_by_host(project)}")
    before = ids(project.containers())
    project.up()
    require(ids(project.containers()) == before, "the second `up` has replaced a container")
    run_under_compose(lab["h3"])
    project.set(NOT_ON="none")
    project.up("--take-over")
    expected["h3"] = ["h3"] * 3
    require(rows_by_host(project) == expected, f"the containers see {rows_by_host(project)}")
    writers = lab["h3"].docker("ps", "--quiet", "--filter", "volume=everywhere_named").split()
    require(len(writers) == 1, f"{len(writers)} containers write to the volume on h3")
    return "2 hosts"
