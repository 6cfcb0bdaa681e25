"""Runs two projects with `kvctl compose` and with Docker Compose, and compares them after each random step.

The comparison covers who responds to a name, which image runs, what a shared volume holds, and which address a server sees.
KEELSON_LAB_SEED=7 runs that seed alone.
"""

import os
import random
import re
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from lab.check import check
from lab.cluster import Lab
from lab.commands import Done, Failure, require
from lab.host import REGISTRY
from lab.machine import Machine
from lab.platforms import Compose, Keelson, Platform
from lab.registry import start_registry

# Docker asks a container's networks in the order of their names, so the shared one has the last name.
COMMON = """\
x-base: &base {image: "demo:1", init: true, command: sleep 100000}
services:
  db:
    <<: *base
    command: nc -ll -p 5432 -e echo ${COMPOSE_PROJECT_NAME}
    networks: [default, "${DB_NETWORK}"]
  app: {<<: *base, networks: [default, shared], volumes: ["files:/files:${FILES_MODE}"]}
"""
SHOP = COMMON + """\
  web: {<<: *base, image: "${BUILT}", build: source}
  worker: {<<: *base, image: "${BUILT}", depends_on: [web]}
  cache: {<<: *base, image: "${PULLED}", environment: [LEFT_OUT]}
  mirror: {<<: *base, command: httpd -f -vv -p 0.0.0.0:80 -h /www, ports: ["${PORT}:80"]}
networks: {shared: {name: "zone-${SEED}"}, spare: {}}
volumes: {files: {name: "files-${SEED}"}}
"""
BLOG = COMMON + """\
  visitor: {<<: *base, networks: [shared]}
networks: {shared: {name: "zone-${SEED}", external: true}, spare: {}}
volumes: {files: {name: "files-${SEED}", external: true}}
"""
WHO_RESPONDS = "for try in 1 2 3 4 5 6 7 8; do nc -w 5 db 5432 </dev/null || echo nobody; done | sort -u"
PROBES = (("shop", "app", WHO_RESPONDS), ("blog", "app", f"{WHO_RESPONDS}; cat /files/log"), ("blog", "visitor", WHO_RESPONDS),
          *(("shop", service, "echo $CODE ${LEFT_OUT-unset}") for service in ("web", "worker", "cache")))


@dataclass(frozen=True)
class Side:
    name: str
    platform: Platform
    directory: Path
    client: Machine  # It is not the machine that publishes the port.
    prefix: tuple[str, ...] = ()  # of each command


class Trial:
    def __init__(self, lab: Lab, seed: int) -> None:
        self.lab = lab
        self.seed = seed
        self.dice = random.Random(seed)
        self.history: list[str] = []
        self.port = 8600 + seed % 100
        self.sharer = "shop"  # the project whose `db` is in the shared network
        self.sides = (Side("keelson", Keelson(lab), lab.directory / f"keelson-{seed}", lab.user, ("compose",)),
                      Side("compose", Compose(lab.user, [lab.user], lab.directory), lab.directory / f"compose-{seed}", lab["h3"]))
        for side in self.sides:
            for project, text in (("shop", SHOP), ("blog", BLOG)):
                (side.directory / project).mkdir(parents=True)
                (side.directory / project / "compose.yaml").write_text(text)
            shutil.copytree(lab.directory / "image", side.directory / "shop/source/root", symlinks=True)
            self.push(f"built-{side.name}")  # The registry has older code under the name of the build.
        self.move_tag()
        self.edit_source()
        self.write_variables()

    def write_variables(self) -> None:
        for side in self.sides:
            for project in ("shop", "blog"):
                variables = {"COMPOSE_PROJECT_NAME": f"{project}{self.seed}", "SEED": self.seed, "PORT": self.port,
                             "BUILT": self.image(f"built-{side.name}"), "PULLED": self.image("pulled"),
                             "DB_NETWORK": "shared" if project == self.sharer else "spare",
                             "FILES_MODE": "rw" if project == "shop" else "ro"}
                (side.directory / project / ".env").write_text("".join(f"{name}={value}\n" for name, value in variables.items()))

    def image(self, name: str) -> str:
        return f"{REGISTRY}/{name}-{self.seed}:latest"

    def push(self, name: str) -> None:
        pusher = self.lab["h2"]
        self.lab.give_image(self.image(name), self.lab.directory / "image",
                            f"ENV PATH=/bin LEFT_OUT=set CODE=pushed-{len(self.history)}", to=pusher)
        pusher.docker("push", self.image(name))
        pusher.docker("rmi", self.image(name))

    def both(self, project: str, *words: str) -> list[Done]:
        def run(side: Side) -> Done:
            return side.platform.run(side.directory / project, *side.prefix, *words)
        with ThreadPoolExecutor(2) as pool:
            return list(pool.map(run, self.sides))

    def verb(self, project: str, *words: str) -> None:
        self.history.append(f"{project}: {' '.join(words)}")
        self.both(project, *words, *(["--wait"] if words[0] == "up" else []))

    def compare(self) -> None:
        for project, service, script in PROBES:
            ours, theirs = (done.stdout for done in self.both(project, "exec", "-T", service, "sh", "-c", script))
            require(ours == theirs and "nobody" not in ours,
                    f"in {project}/{service}, `{script}` prints {ours!r}, and under Compose {theirs!r}")

    def edit_source(self) -> None:
        self.history.append("edit the source")
        for side in self.sides:
            (side.directory / "shop/source/Dockerfile").write_text(
                f"FROM scratch\nCOPY root /\nENV PATH=/bin CODE=built-{len(self.history)}\n")

    def move_tag(self) -> None:
        self.history.append("move the tag")
        self.push("pulled")

    def release(self, *commands: tuple[str, ...]) -> None:
        self.edit_source()
        self.move_tag()
        for words in commands:
            self.verb("shop", *words)

    def swap_databases(self) -> None:
        """The other project's `db` takes the name in the shared network."""
        former, self.sharer = self.sharer, "blog" if self.sharer == "shop" else "shop"
        self.write_variables()
        for project in (former, self.sharer):
            self.verb(project, "up")

    def write_file(self) -> None:
        self.verb("shop", "exec", "-T", "app", "sh", "-c", f"echo {len(self.history)} >> /files/log")

    def recreate_blog(self) -> None:
        self.verb("blog", "down", "--volumes")
        self.verb("blog", "up")

    def visit(self) -> None:
        """The server logs the address of each client, whichever host the client has chosen."""
        self.history.append("visit the published port")
        for side in self.sides:
            for url in side.platform.urls(self.port):
                side.client.run("curl", "--silent", "--fail", "--max-time", "20", f"{url}/index.html")
        for side, log in zip(self.sides, self.both("shop", "logs", "--no-log-prefix", "mirror"), strict=True):
            seen = set(re.findall(r"([\d.]+):\d+: url:", log.stdout + log.stderr))
            require(seen == {side.client.address}, f"under {side.name}, the server sees {side.client.address} as {seen}")

    def run(self) -> None:
        """Each seed takes every kind of step, so that one seed is a useful test."""
        releases = ([("up",)], [("up", "--build")], [("build",), ("up",)], [("up", "--build", "web")],
                    [("pull", "cache"), ("up",)], [("up", "--pull", "always", "cache")])
        steps: list[Callable[[], object]] = [self.swap_databases, self.write_file, self.recreate_blog, self.visit]
        steps += [partial(self.release, *commands) for commands in releases]
        self.dice.shuffle(steps)
        for project in ("shop", "blog"):
            self.verb(project, "up")
        for step in (self.write_file, *steps):
            step()
            self.compare()
        for project in ("blog", "shop"):
            self.verb(project, "down", "--volumes")


@check("differential-projects", "two projects reach the same peers and run the same images as under Docker Compose",
       full=5, brief=1, unit="seeds")
def two_projects(lab: Lab, count: int) -> str:
    lab.user.start_engine()
    lab.give_image("demo:1", lab.directory / "image", "ENV PATH=/bin", to=lab.user)
    start_registry(lab.user)
    chosen = os.environ.get("KEELSON_LAB_SEED")
    seeds = [int(seed) for seed in chosen.split(",")] if chosen else list(range(1, count + 1))
    for seed in seeds:
        trial = Trial(lab, seed)
        try:
            trial.run()
        except Failure as failure:
            raise Failure("\n".join([*trial.history, str(failure), f"seed {seed} fails: sudo "
                                     f"KEELSON_LAB_SEED={seed} ./dev containers --checks differential-projects"])) from None
    return f"{len(seeds)} seeds"
