"""The engine on the user's machine, which builds images."""

import contextlib
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

from lab.cluster import Lab
from lab.debian import unpacked
from lab.engines import DEBIAN_12, Engine
from lab.project import Project

PLUGIN = "/home/me/.docker/cli-plugins/docker-buildx"


@contextlib.contextmanager
def own_engine(lab: Lab, engine: Engine = DEBIAN_12) -> Iterator[None]:
    """Runs an engine without images. That of Debian unstable has its own client, and Buildx."""
    user = lab.user
    installed: list[Path] = []
    if engine.from_unstable:
        client = unpacked("docker-client", "unstable", ("docker-cli", "docker-buildx")) / "usr"
        installed = [user.install(program) for program in (
            client / "libexec/docker/cli-plugins/docker-buildx", client / "bin/docker",
            *engine.programs())]
        user.path(PLUGIN).parent.mkdir(parents=True, exist_ok=True)
        user.run("ln", "--symbolic", installed[0], PLUGIN)
    usual, user.engine = user.engine, engine
    try:
        user.start_engine()
        yield
    finally:
        user.kill("dockerd", signal.SIGTERM)
        user.engine = usual
        user.run("rm", "--recursive", "--force", "/var/lib/docker", PLUGIN, *installed)


def write_context(project: Project, dockerfile: str, name: str = "source") -> Path:
    """Makes a build context whose folder `root` has the files of the image demo:1."""
    context = project.directory / name
    shutil.rmtree(context, ignore_errors=True)
    shutil.copytree(project.lab.directory / "image", context / "root", symlinks=True)
    (context / "Dockerfile").write_text(dockerfile)
    return context
