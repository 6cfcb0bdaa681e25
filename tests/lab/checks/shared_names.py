"""Names that several networks of a container have."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require
from lab.project import Project, on

# The name of the shared network sorts before that of any project's own.
OTHER = """
  db: {<<: *base, networks: {shared: {aliases: [sql]}}}
  peers: {<<: *base, networks: [shared]}
  only: {<<: *base, networks: [shared]}
networks:
  shared: {name: a-commons}
"""
OWN = f"""
  web: {{<<: *base, networks: [default, shared], {on("h1")}}}
  db: {{<<: *base, networks: {{default: {{aliases: [sql]}}}}}}
  peers: {{<<: *base, deploy: {{endpoint_mode: dnsrr}}}}
networks:
  shared: {{name: a-commons, external: true}}
"""


def addresses_of(project: Project, name: str, service: str = "web") -> set[str]:
    said = project.kvctl("exec", service, "nslookup", "-type=a", name + ".", check=False).stdout
    return {line.split()[1] for line in said.partition("Name:")[2].splitlines() if line.startswith("Address")}


@check("own-name-first", "`db` is the application's own, also while it is down, if a shared network has another", calm=True)
def own_network_answers(lab: Lab, _: int) -> str:
    other, own = Project(lab, "neighbour", OTHER), Project(lab, "resident", OWN)
    other.up()
    own.up()
    names = ("db", "sql", "tasks.db", "peers")
    for name in names:
        found, right = addresses_of(own, name), addresses_of(own, f"{name}.resident_default")
        require(len(right) == 1 and found == right, f"{name} leads to {found}, not to {right}")
    for name in ("only", "db.a-commons"):
        require(len(addresses_of(own, name)) == 1, f"{name} does not resolve")
    own.kvctl("stop", "db")
    own.kvctl("scale", "peers=0")
    for name in names:
        found = addresses_of(own, name)
        require(not found & addresses_of(own, f"{name}.a-commons"), f"while it is down, {name} leads to {found}")
    for project in (own, other):
        project.kvctl("down")
    return ""
