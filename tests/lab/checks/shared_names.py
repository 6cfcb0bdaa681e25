"""Names that several networks of a container have."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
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


STRANGER = f"""
  one: {{<<: *base, hostname: store, {on("h1")}}}
  two: {{<<: *base, hostname: cache, container_name: stranger-two, {on("h1")}}}
"""
IN_BOTH = f"""
  web: {{<<: *base, networks: [default, lan], {on("h1")}}}
  store: {{<<: *base, networks: {{lan: {{ipv4_address: 172.31.8.10}}}}}}
  cache: {{<<: *base}}
networks:
  lan: {{ipam: {{config: [{{subnet: 172.31.8.0/24}}]}}}}
"""
JOINER = """
  app: {<<: *base, command: serve, ports: ["8155:80"], networks: {default: {}, lan: {ipv4_address: 172.31.8.11}}}
networks:
  lan: {external: true, name: twofold_lan}
"""


@check("names-beside-subnet", "a container that is also in a network with a subnet sees no name of another project")
def engine_names_stay_apart(lab: Lab, _: int) -> str:
    host, stranger, own = lab["h1"], Project(lab, "stranger", STRANGER), Project(lab, "twofold", IN_BOTH)
    stranger.up()
    own.up()
    wait_until("the engine's name server is out of the way", lambda: not addresses_of(own, "stranger-two"), 30)
    require(addresses_of(own, "store") == {"172.31.8.10"}, f"store leads to {addresses_of(own, 'store')}")
    cache = addresses_of(own, "cache")
    require(len(cache) == 1 and cache == addresses_of(own, "cache.twofold_default"), f"cache leads to {cache}")
    network = host.docker("network", "ls", "--quiet", "--filter", "label=keelson.network=twofold_lan").strip()
    host.docker("run", "--detach", "--init", "--name", "by-hand", "--network", network, "demo:1", "sleep", "1000")
    wait_until("a container that was started by hand has its name", lambda: addresses_of(own, "by-hand"), 30)
    host.docker("rm", "--force", "by-hand")
    joiner = Project(lab, "joiner", JOINER)
    joiner.up()
    require(addresses_of(own, "app") == {"172.31.8.11"}, f"app leads to {addresses_of(own, 'app')}")
    own.kvctl("exec", "store", "wget", "-qO-", f"http://{host.address}:8155/index.html")
    for project in (joiner, own, stranger):
        project.kvctl("down")
    return ""
