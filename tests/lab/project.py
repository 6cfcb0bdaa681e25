"""An application in the lab: a directory with a compose file, as somebody would have it."""

import json
import subprocess
from datetime import datetime
from typing import Any

from lab.cluster import Lab
from lab.commands import Failure

# What most services of the checks begin with: `<<: *base`.
BASE = """\
x-base: &base {image: "demo:1", init: true, command: sleep 100000}
services:
"""

Container = dict[str, Any]  # as `kvctl ps -o json` has it


def on(host: str) -> str:
    """The line of a service that has to be on `host`."""
    return f"deploy: {{placement: {{constraints: [node.hostname == {host}]}}}}"


class Project:
    def __init__(self, lab: Lab, name: str, services: str, **variables: str) -> None:
        """`variables` are for ${NAME} in the text."""
        self.lab = lab
        self.name = name
        self.directory = lab.directory / "projects" / name
        self.directory.mkdir(parents=True, exist_ok=True)
        self.write("compose.yaml", BASE + services)
        self.variables: dict[str, str] = {}
        self.set(**variables)

    def write(self, name: str, text: str) -> None:
        (self.directory / name).write_text(text)

    def set(self, **variables: str) -> None:
        self.variables.update(variables)
        self.write(".env", "".join(f"{name}={value}\n" for name, value in self.variables.items()))

    def kvctl(self, command: str, *words: str, check: bool = True, stdin: str | None = None,
              timeout: float = 180) -> subprocess.CompletedProcess[str]:
        return self.lab.kvctl(*command.split(), "--file", self.directory / "compose.yaml", *words,
                              check=check, stdin=stdin, timeout=timeout)

    def up(self, *words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        return self.kvctl("up", *words, check=check)

    def status(self) -> dict[str, Any]:
        status: dict[str, Any] = json.loads(self.kvctl("ps", "-o", "json").stdout)
        return status

    def containers(self, service: str = "") -> list[Container]:
        """Those of `service`, or all. What is going is not among them."""
        return [one for one in self.status()["containers"]
                if service in ("", one["service"]) and one["status"] != "is being removed"]

    def the(self, service: str) -> Container:
        found = self.containers(service)
        if len(found) != 1:
            raise Failure(f"{self.name} has {len(found)} containers of {service}, not one")
        return found[0]

    def inspect(self, container: Container) -> dict[str, Any]:
        """What the engine says of it."""
        said = self.lab[container["host"]].docker("inspect", container["state"]["container"])
        facts: dict[str, Any] = json.loads(said)[0]
        return facts

    def time_of(self, container: Container, event: str) -> datetime:
        """`event`: StartedAt or FinishedAt."""
        text = self.inspect(container)["State"][event]
        return datetime.fromisoformat(text[:26].rstrip("Z"))


def ids(containers: list[Container]) -> set[str]:
    return {one["state"]["container"] for one in containers if "state" in one}
