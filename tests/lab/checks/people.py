"""People who may do some things with some applications."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from lab.check import check
from lab.checks.project_data import volume_of, with_files
from lab.cluster import Lab
from lab.commands import require
from lab.host import AGENT_DATA
from lab.project import Project, on

SHOP = """
  web:
    <<: *base
    command: sh -c "echo hello; exec sleep 100000"
    secrets: [door]
    volumes: ["data:/data"]
volumes:
  data: {}
secrets:
  door: {file: ./door.txt}
"""
LEVELS = {"lea": "look", "dan": "deploy", "eve": "exec"}


class Person:
    """A user with a certificate of their own."""

    def __init__(self, lab: Lab, name: str) -> None:
        self.lab = lab
        self.config = f"XDG_CONFIG_HOME={lab.directory}/config-{name}"
        token = lab.directory / f"{name}.token"
        token.write_text(lab.kvctl("token", "create", "--role", f"user:{name}").stdout)
        self.kvctl("login", "--token-file", token, check=True)
        # A second login with the same token, as of a parallel CI job, must leave the first one valid.
        self.kvctl("login", "--token-file", token, "--name", name, "--directory",
                   lab.directory / f"parallel-{name}", check=True)

    def kvctl(self, *words: object, check: bool = False) -> subprocess.CompletedProcess[str]:
        return self.lab.user.run("env", self.config, "kvctl", *map(str, words), check=check,
                                 timeout=120)

    def does(self, shop: Project, *words: str) -> bool:
        """Whether they may. Whatever else goes wrong ends the check."""
        done = self.kvctl(words[0], "--file", shop.directory / "compose.yaml", *words[1:])
        refused = "permission denied" in done.stderr or "has no right" in done.stderr
        require(refused or done.returncode == 0,
                f"{' '.join(words)} ended with {done.returncode}: {done.stderr}")
        return not refused


@contextmanager
def authentication(lab: Lab, app: str) -> Iterator[dict[str, Person]]:
    """Switched on, with a user for each level of rights to `app`."""
    lab.kvctl("user", "add", "root", "--no-password")
    for name, level in LEVELS.items():
        lab.kvctl("user", "add", name, "--no-password")
        lab.kvctl("role", "add", f"{name}s")
        granted = lab.kvctl("role", "grant-app", f"{name}s", app, level)
        require("kvctl auth enable" in granted.stderr, f"no warning that the grant protects nothing: {granted}")
        lab.kvctl("user", "grant-role", name, f"{name}s")
    people = {name: Person(lab, name) for name in LEVELS}
    lab.kvctl("auth", "enable")
    try:
        yield people
    finally:
        lab.kvctl("auth", "disable")
        for name in LEVELS:
            lab.kvctl("user", "delete", name)
            lab.kvctl("role", "delete", f"{name}s")
        lab.kvctl("user", "delete", "root")


@check("permissions",
       "a user may look at an application, change it or run programs in it, as their role says")
def rights_count(lab: Lab, count: int) -> str:
    shop, other = Project(lab, "rights", SHOP), Project(lab, "foreign", SHOP)
    shop.write("door.txt", "open sesame")
    other.write("door.txt", "another one")
    other.up()
    expected = {"up": "dan", "ps": "lea dan eve", "logs": "lea dan eve", "exec": "eve",
                "scale": "dan", "cp": "eve"}
    words = {"up": ["up"], "ps": ["ps"], "logs": ["logs"], "scale": ["scale", "web=2"],
             "exec": ["exec", "web", "true"], "cp": ["cp", "web:/etc/hosts", "-"]}
    with authentication(lab, "rights") as people:
        for what, who in expected.items():
            may = [name for name, person in people.items() if person.does(shop, *words[what])]
            require(may == who.split(), f"{what}: {' and '.join(may) or 'nobody'} may, not {who}")
        for what in expected:
            may = [name for name, person in people.items() if person.does(other, *words[what])]
            require(not may, f"{what} in an application of others: {' and '.join(may)} may")
        listed = people["lea"].kvctl("ls", check=True).stdout
        require("rights" in listed and "foreign" not in listed, f"`ls` shows lea: {listed}")
        read = people["eve"].kvctl("exec", "--file", shop.directory / "compose.yaml", "web", "cat",
                                   "/run/secrets/door")
        require(read.stdout == "open sesame", f"the secret of the user who deployed: {read}")
        require(people["dan"].does(shop, "down", "--volumes"), "who deploys can't remove it")
        kept = people["lea"].kvctl("logs", "--previous", "-p", "rights")
        require("hello" in kept.stdout, f"lea cannot read the logs of removed containers: {kept}")
        require(not people["lea"].does(other, "logs", "--previous"), "lea may read the kept logs of others")
        left = [one["application"] for one in lab.json("ls")["applications"]]
        require(left == ["foreign"], f"there are {left}")
    return f"{len(expected) * len(people) * 2} attempts"


@check("directory-permissions", "the data directories of an application are open to its users, and only to them")
def directories_have_owners(lab: Lab, _: int) -> str:
    services = '  web: {<<: *base, volumes: ["./rows:/rows"]}\n'
    shop, other = (with_files(Project(lab, name, services), {"rows/row": name}) for name in ("own", "own_eu"))
    shop.up()
    other.up()
    mine, theirs = volume_of(lab, "own_rows"), volume_of(lab, "own_eu_rows")
    with authentication(lab, "own") as people:
        copies = [name for name, person in people.items() for volume in (mine, theirs) if person.kvctl(
            "volume", "cp", f"{volume}:row", lab.directory / f"{name}-{volume}").returncode == 0]
        require(copies == ["eve"], f"these users have copied a file: {copies}")
        require((lab.directory / f"eve-{mine}").read_text() == "own", "eve has copied another file")
        shop.write("rows/row", "edited")
        require(people["dan"].does(shop, "up"), "dan cannot deliver an edit")
        host = lab[shop.the("web")["host"]]
        for purge in ([], ["--purge"]):
            removed = people["dan"].kvctl("volume", "rm", *purge, mine)
            require(host.path(f"{AGENT_DATA}/data/{mine}/row").exists() and "own/web" in removed.stderr,
                    f"dan's `volume rm` of a directory in use ended with {removed.returncode}: {removed.stderr}")
        listed = people["dan"].kvctl("volume", "ls", check=True).stdout
        require("own/web" in listed, f"`volume ls` shows dan no user: {listed}")
        require(people["dan"].does(shop, "down"), "dan cannot remove the application")
        people["dan"].kvctl("volume", "rm", mine, check=True)
        require(not host.path(f"{AGENT_DATA}/data/{mine}").exists(), "`volume rm` has left the directory")
    return ""


@check("deployer-view", "a user who may only deploy sees the mounts and hooks of their containers")
def deployer_sees_specs(lab: Lab, _: int) -> str:
    shop = Project(lab, "seen", """
  web: {<<: *base, volumes: ["data:/data"]}
  side: {<<: *base, volumes: ["data:/data"]}
  hook: {<<: *base, pre_stop: [{command: "false"}]}
volumes:
  data: {}
""")
    shop.up()
    with authentication(lab, "seen") as people:
        def compose(*words: str) -> subprocess.CompletedProcess[str]:
            return people["dan"].kvctl("compose", "--file", shop.directory / "compose.yaml", *words)

        stopped = compose("stop", "hook")
        require(stopped.returncode != 0 and "hook failed" in stopped.stderr,
                f"`stop` with a failing hook ended with {stopped.returncode}: {stopped.stderr}")
        removed = compose("down", "side", "--volumes")
        require(removed.returncode == 0 and volume_of(lab, "seen_data") == "seen_data",
                f"`down --volumes` of one of two users ended with {removed.returncode}: {removed.stderr}")
    return ""


@check("plain-host", "a host that may read only its own allocations starts new services with all their settings",
       spoils=True)
def plain_host_runs_whole_services(lab: Lab, count: int) -> str:
    h3 = lab["h3"]
    h3.kill("kvagent")
    lab.kvctl("node", "rm", "h3", "--force")
    h3.sh(f"rm -r {AGENT_DATA}/identity")
    lab.kvctl("user", "add", "root", "--no-password")
    lab.kvctl("auth", "enable")
    lab.join(h3, "host")
    h3.wait_for_agent()
    lab.wait_until_ready()
    # Without a command in the image, the engine would refuse a container that lacks its settings.
    lab.give_image("sleeper:1", lab.directory / "image", "ENV PATH=/bin", 'CMD ["sleep", "100000"]', to=h3)
    for number in range(3):
        project = Project(lab, f"plain{number}", f"  db: {{image: 'sleeper:1', environment: [A=b], volumes: [rows:/data], "
                                                 f"{on('h3')}}}\nvolumes: {{rows: {{}}}}\n")
        project.up()
        container = project.inspect(project.the("db"))
        require("A=b" in container["Config"]["Env"] and f"{project.name}_rows" in str(container["Mounts"]),
                f"the container lacks its settings: {container['Config']}, {container['Mounts']}")
    require(lab.kvctl("get", "/keelson/places/_derived/index/_images").stdout != "",
            "the leader keeps no list of images, so the host would never remove one")
    return ""
