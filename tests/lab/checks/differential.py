"""Runs the same random steps with `kvctl compose` and with Docker Compose, and compares what services see.

KEELSON_LAB_SEED=7 runs that seed alone. The class Differences lists all that may differ.
"""

import difflib
import os
import random
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lab.check import check
from lab.cluster import Lab
from lab.commands import Done, Failure, require
from lab.platforms import Compose, Keelson, Platform

PROJECT = """\
x-base: &base {image: "kinds:1", init: true, command: sleep 100000, network_mode: none, environment: [VERSION]}
services:
  admin:
    <<: *base
    volumes: ["./state:/m/state", "./note.txt:/m/note.txt:rw", "./conf:/m/conf:ro", "./absent:/m/absent",
              "rows:/m/rows", "/m/a/b", "/m/a_b", "/srv/${NAME}:/m/path", "./current:/m/current",
              "./vault/db:/m/db", "./${BOX}:/m/${BOX}"]
    tmpfs: ["/m/tmp:mode=755"]
  worker:
    <<: *base
    user: "1234:1234"
    volumes: ["./state/inbox:/m/inbox", "./state/shared:/m/shared:ro", "./note.txt:/m/note.txt",
              "./key.txt:/m/key.txt:ro", "./optional.pem:/m/optional.pem:ro", "rows:/m/rows:ro",
              "/srv/${NAME}:/m/path:ro"]
  reader:
    <<: *base
    user: "1234:1234"
    volumes: ["./conf:/m/conf:ro", "./key.txt:/m/key.txt:ro"]
  backup:
    <<: *base
    profiles: [tools]
    volumes: ["./vault:/m/vault:ro"]
volumes:
  rows:
"""
DIRECTORIES = ("state", "state/inbox", "state/shared", "state/deep", "conf", "conf/deep")
MOUNTED_FILES = ("note.txt", "key.txt")
NAMES = ("one", "two words")
# By service: where it tries to write, and which path of the project that is. The image declares /m/image.
TARGETS: dict[str, dict[str, str | None]] = {
    "admin": {"state": "state", "state/shared": "state/shared", "state/deep": "state/deep", "conf": "conf",
              "note.txt": "note.txt", "current": "state/deep",
              **dict.fromkeys(("absent", "rows", "a/b", "a_b", "image", "path", "tmp", "db", "box/inner"))},
    "worker": {"inbox": "state/inbox", "shared": "state/shared", "note.txt": "note.txt", "key.txt": "key.txt",
               "rows": None, "path": None},
    "reader": {"conf": "conf"},
}
LIST = """cd /m; find . -mindepth 1 | sort | while read -r name; do
  echo "$name: $(stat -c '%F %a %u:%g' "$name") $(readlink "$name" || cat "$name" 2>/dev/null)"; done"""


@dataclass(frozen=True)
class Side:
    platform: Platform
    project: Path
    prefix: tuple[str, ...] = ()  # of each command

    def run(self, *words: str) -> Done:
        waits = ("--wait",) if words == ("up",) else ()
        return self.platform.run(self.project, *self.prefix, *words, *waits, check=False)


class Differences:
    """Keelson differs from Compose by design in these points, and in no other."""

    # An anonymous volume survives `down`. The test empties these before a `down`.
    SURVIVES_DOWN = ("a/b", "a_b", "image")
    # An edit arrives with the next `up`, which replaces the container. The test therefore edits only
    # directly before an `up`, and empties this first.
    LOST_WITH_EDIT = ("tmp",)
    # A directory that is emptied keeps its files on the host. The test never deletes this file.
    ALWAYS_THERE = "keep"
    # An edit of a file that a container has changed is withheld. Only Keelson's project gets such an
    # edit, and `up` must say this.
    WITHHELD = "./{} was not delivered"


class Trial:
    def __init__(self, lab: Lab, seed: int) -> None:
        self.dice = random.Random(seed)
        self.name = f"diff{seed}"
        self.keelson = Side(Keelson(lab), lab.directory / "keelson" / self.name, ("compose",))
        self.compose = Side(Compose(lab.user, [lab.user], lab.directory), lab.directory / "compose" / self.name)
        self.sides = (self.keelson, self.compose)
        self.history: list[str] = []
        self.written: set[str] = set()  # paths of the project that a container has changed
        self.exists = self.runs = False
        self.box = "box/inner"
        for side in self.sides:
            for directory in DIRECTORIES:
                (side.project / directory).mkdir(parents=True)
                (side.project / directory / Differences.ALWAYS_THERE).write_text("kept\n")
            (side.project / "compose.yaml").write_text(PROJECT)
            (side.project / "conf" / "link").symlink_to(Differences.ALWAYS_THERE)
            (side.project / "current").symlink_to("state/deep")
        self.set_version()
        for path in (*MOUNTED_FILES, *(f"{directory}/{NAMES[0]}" for directory in DIRECTORIES)):
            self.edit_content(path, self.sides)
            self.edit_owner(path)
        for path in DIRECTORIES:
            self.edit_owner(path)

    def set_version(self) -> None:
        for side in self.sides:
            (side.project / ".env").write_text(f"NAME={self.name}\nBOX={self.box}\nVERSION={len(self.history)}\n")

    def both(self, *words: str) -> Done:
        """Runs a command on both sides, compares the exit codes, and returns Keelson's result."""
        with ThreadPoolExecutor(2) as pool:
            ours, theirs = pool.map(lambda side: side.run(*words), self.sides)
        require(ours.returncode == theirs.returncode, f"{words} exits with {ours.returncode}, and under Compose with "
                f"{theirs.returncode}:\n{ours.stderr}\n{theirs.stderr}")
        if words[0] in ("exec", "run"):
            lines = difflib.unified_diff(theirs.stdout.splitlines(), ours.stdout.splitlines(), "Compose",
                                         "Keelson", n=0, lineterm="")
            require(ours.stdout == theirs.stdout, f"{words[:-3]} differs:\n" + "\n".join(lines))
        return ours

    def verb(self, *words: str) -> Done:
        self.history.append(" ".join(words))
        done = self.both(*words)
        self.exists = words[0] == "up" or (self.exists and words[0] != "down")
        self.runs = self.exists and words[0] != "stop"
        return done

    def compare(self) -> None:
        for service in TARGETS if self.runs else ["admin"]:
            listing = self.both("exec", "-T", "--user", "0", service, "sh", "-c", LIST)
            require(bool(listing.stdout) == self.runs, f"{service} shows {listing.stdout!r}")

    def empty(self, directories: tuple[str, ...]) -> None:
        if self.runs:
            self.both("exec", "-T", "admin", "sh", "-c", "rm -f " + " ".join(f"/m/{one}/*" for one in directories))

    def edit_content(self, path: str, sides: tuple[Side, ...]) -> None:
        self.history.append(f"edit {path}")
        for side in sides:
            (side.project / path).write_text(f"edit {len(self.history)}\n")

    def edit_owner(self, path: str) -> None:
        is_directory = path in DIRECTORIES
        mode = self.dice.choice((0o755, 0o777, 0o700, 0o2775) if is_directory else (0o644, 0o600, 0o666, 0o750))
        uid, gid = self.dice.choice(((0, 0), (1234, 1234), (1234, 1234), (77, 1234)))
        self.history.append(f"chmod {mode:o}, chown {uid}:{gid} {path}")
        for side in self.sides:
            os.chown(side.project / path, uid, gid)
            (side.project / path).chmod(mode)

    def edit_and_up(self) -> None:
        files = [*MOUNTED_FILES, *(f"{directory}/{name}" for directory in DIRECTORIES for name in NAMES)]
        withheld = []
        for path in self.dice.sample([*files, *DIRECTORIES], 8):
            exists = (self.keelson.project / path).exists()
            action = self.dice.choice(("content", "content", "owner", "delete")) if exists else "content"
            if path in self.written:
                if exists:
                    self.edit_content(path, (self.keelson,))
                    withheld.append(path)
            elif action == "owner" or path in DIRECTORIES:
                self.edit_owner(path)
            elif action == "content" or path in MOUNTED_FILES:
                self.edit_content(path, self.sides)
            else:
                self.history.append(f"delete {path}")
                for side in self.sides:
                    (side.project / path).unlink()
        self.empty(Differences.LOST_WITH_EDIT)
        said = self.verb("up").stderr
        for path in withheld:
            require(Differences.WITHHELD.format(path) in said, f"`up` does not name {path}: {said}")

    def write(self) -> None:
        """Each service tries some changes, and prints the exit code of each."""
        self.start()
        for service, targets in TARGETS.items():
            commands, paths = [], []
            for target in self.dice.sample(sorted(targets), (len(targets) + 1) * 2 // 3):
                name = "" if target in MOUNTED_FILES else "/" + self.dice.choice(NAMES)
                deletes = name and self.dice.random() < 0.25
                commands.append(f"rm '/m/{target}{name}'" if deletes
                                else f"echo write {len(self.history)} >> '/m/{target}{name}'")
                paths.append(f"{targets[target]}{name}")
            script = "; ".join(f"({command}) </dev/null 2>/dev/null; echo $?" for command in commands)
            self.history.append(f"{service}: {'; '.join(commands)}")
            codes = self.both("exec", "-T", service, "sh", "-c", script).stdout.split()
            self.written.update(path for path, code in zip(paths, codes, strict=True) if code == "0")

    def start(self) -> None:
        if not self.runs:
            self.verb("up")

    def update(self) -> None:
        self.set_version()
        self.history.append("change the environment")
        self.verb("up")

    def widen_or_narrow(self) -> None:
        self.box = "box" if self.box != "box" else "box/inner"
        self.history.append(f"mount ./{self.box}")
        self.update()

    def back_up(self) -> None:
        """A job mounts the parent of a directory to which a service writes."""
        self.start()
        self.history.append("run backup")
        self.both("exec", "-T", "admin", "sh", "-c", "echo row >> /m/db/table")
        listing = self.both("run", "--rm", "-T", "backup", "sh", "-c", LIST).stdout
        require("./vault/db/table" in listing, f"the backup shows {listing!r}")

    def down(self) -> None:
        if self.exists:
            self.start()
        self.empty(Differences.SURVIVES_DOWN)
        self.verb("down")

    def run(self) -> None:
        """Each seed takes every kind of step, so that one seed is a useful test."""
        steps: list[Callable[[], object]] = [
            self.write, self.write, self.edit_and_up, self.edit_and_up, self.update, self.down,
            self.widen_or_narrow, self.widen_or_narrow, self.back_up,
            lambda: self.verb("restart"), lambda: self.verb("stop"), lambda: self.verb("down", "--volumes")]
        self.dice.shuffle(steps)
        for step in (self.start, self.write, *steps, self.edit_and_up):
            step()
            self.compare()
        self.verb("down", "--volumes")


@check("differential", "services see the same files, owners and exit codes as under Docker Compose",
       full=10, brief=1, unit="seeds")
def same_as_compose(lab: Lab, count: int) -> str:
    lab.user.start_engine()
    for machine in (lab.user, lab["h1"]):
        lab.give_image("kinds:1", lab.directory / "image", "ENV PATH=/bin", "VOLUME /m/image", to=machine)
    chosen = os.environ.get("KEELSON_LAB_SEED")
    seeds = [int(seed) for seed in chosen.split(",")] if chosen else list(range(1, count + 1))
    for seed in seeds:
        trial = Trial(lab, seed)
        try:
            trial.run()
        except Failure as failure:
            raise Failure("\n".join([*trial.history, str(failure), f"seed {seed} fails: sudo "
                                     f"KEELSON_LAB_SEED={seed} ./dev containers --checks differential"])) from None
    return f"{len(seeds)} seeds"
