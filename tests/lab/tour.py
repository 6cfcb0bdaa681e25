"""The whole life of an application in the lab, as a person lives it with kvctl."""

from pathlib import Path
from typing import Any

from lab.cluster import Lab
from lab.commands import Failure, say, wait_until
from lab.demo import APPLICATION
from lab.host import Host
from lab.visitors import Visitors


def show(lab: Lab, *words: str) -> str:
    print(f"$ kvctl {' '.join(words)}", flush=True)
    done = lab.kvctl(*words, check=False)
    print(done.stdout + done.stderr, flush=True)
    if done.returncode != 0:
        raise Failure(f"kvctl {' '.join(words)} ended with {done.returncode}")
    return done.stdout


def make_shop(lab: Lab) -> Path:
    """The directory of the application."""
    project = lab.directory / "shop"
    project.mkdir(exist_ok=True)
    (project / "compose.yaml").write_text(APPLICATION)
    (project / "index.html").write_text("hello\n")
    (project / ".env").write_text("")
    return project


class Tour:
    """Each step ends the tour if what it says does not hold."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.directory = make_shop(lab)
        self.file = ("--file", str(self.directory / "compose.yaml"))

    def set(self, variable: str) -> None:
        print(f"$ echo {variable} > .env", flush=True)
        (self.directory / ".env").write_text(variable + "\n")

    def run(self) -> None:
        for step in (self.begin, self.replace_under_load, self.undo_a_bad_release,
                     self.lose_a_host, self.end):
            step()
        say("all of it held")

    def containers(self, service: str) -> list[dict[str, Any]]:
        rows = self.lab.json("ps", *self.file)["containers"]
        return [row for row in rows if row["service"] == service and row["ready"]]

    def check_page(self, hosts: list[Host]) -> None:
        for host in hosts:
            page = self.lab.get(f"http://{host.address}:8080/index.html")
            if page != "hello\n":
                raise Failure(f"{host.name}:8080 answers {page!r}")

    def begin(self) -> None:
        show(self.lab, "node", "ls")
        planned = self.lab.json("plan", *self.file)["steps"]
        show(self.lab, "plan", *self.file)
        show(self.lab, "up", *self.file)
        show(self.lab, "ps", *self.file)
        runs = self.lab.json("ps", *self.file)["containers"]
        if sorted((one["service"], one["host"]) for one in planned) != sorted(
                (one["service"], one["host"]) for one in runs):
            raise Failure("what runs is not what was planned")
        self.check_page(self.lab.hosts)
        say("port 8080 answers on every host")
        if show(self.lab, "exec", *self.file, "web", "cat", "/etc/version") != "1\n":
            raise Failure("exec doesn't reach the container")
        show(self.lab, "logs", *self.file, "--tail", "2")

    def lose_a_host(self) -> None:
        lost = self.containers("web")[0]["host"]
        others = [host for host in self.lab.hosts if host.name != lost]
        say(f"cutting the power of {lost}")
        self.lab[lost].power_off()
        seconds = wait_until(
            "the lost container runs elsewhere",
            lambda: len([one for one in self.containers("web") if one["host"] != lost]) == 2, 40)
        say(f"what it ran runs elsewhere after {seconds:.1f} s")
        self.check_page(others)
        self.lab.power_on()
        say(f"{lost} is back")

    def replace_under_load(self) -> None:
        visitors = Visitors([self.lab.user], self.lab.pages(8080))
        self.set("VERSION=2")
        show(self.lab, "up", *self.file)
        # What has its data on a host stays there.
        data = self.containers("db")[0]["host"]
        drained = next(one["host"] for one in self.containers("web") if one["host"] != data)
        show(self.lab, "node", "drain", drained, "--wait")
        if any(one["host"] == drained for one in self.containers("web")):
            raise Failure(f"{drained} was drained, and still has a container")
        show(self.lab, "node", "uncordon", drained)
        say(f"meanwhile {visitors.leave()} requests over all hosts, none failed")

    def undo_a_bad_release(self) -> None:
        self.set("COMMAND=false")
        print("$ kvctl up", flush=True)
        done = self.lab.kvctl("up", *self.file, check=False)
        print(done.stdout + done.stderr, flush=True)
        if done.returncode != 1 or "runs again" not in done.stderr:
            raise Failure("a release that fails must be undone, and kvctl must say so")
        self.check_page(self.lab.hosts)

    def end(self) -> None:
        show(self.lab, "down", *self.file)
        left = [one["Name"] for host in self.lab.hosts for one in host.containers()]
        if left:
            raise Failure(f"containers are left: {left}")
