"""Each kind of mount keeps its data through the life of a project, as it does under Docker Compose."""

from lab.commands import require
from lab.host import REGISTRY
from lab.platforms import Platform, on_both_platforms

# The image declares `VOLUME /data`.
PROJECT = f"""\
x-base: &base
  image: {REGISTRY}/library/redis:7
  init: true
  command: sleep 100000
  environment: [VERSION]
services:
  image: *base
  anonymous: {{<<: *base, volumes: ["/rows"]}}
  named: {{<<: *base, volumes: ["rows:/rows"]}}
  directory: {{<<: *base, volumes: ["./rows:/rows"]}}
  path: {{<<: *base, volumes: ["/srv/not-yet-there:/rows"]}}
  reader: {{<<: *base, volumes: ["/srv/not-yet-there:/rows:ro"]}}
volumes:
  rows:
"""
WRITERS = {"image": "/data", "anonymous": "/rows", "named": "/rows", "directory": "/rows", "path": "/rows"}
READERS = {**WRITERS, "reader": "/rows"}


@on_both_platforms("data-stays", "updates and restarts keep all data, and `down -v` removes only volumes")
def data_stays(platform: Platform) -> str:
    project = platform.directory / "kinds"
    (project / "rows").mkdir(parents=True)
    (project / "compose.yaml").write_text(PROJECT)

    def up(version: int) -> None:
        (project / ".env").write_text(f"VERSION={version}\n")
        platform.up(project)

    def write(name: str) -> None:
        for service, directory in WRITERS.items():
            platform.run(project, "exec", "-T", service, "touch", f"{directory}/{name}")

    def expect(step: str, files: dict[str, list[str]]) -> None:
        found = {service: platform.run(project, "exec", "-T", service, "ls", directory).stdout.split()
                 for service, directory in READERS.items()}
        require(found == files, f"after {step}, the services have {found}")

    up(1)
    write("one")
    up(2)
    expect("an update", dict.fromkeys(READERS, ["one"]))
    write("two")
    platform.run(project, "restart")
    expect("a restart", dict.fromkeys(READERS, ["one", "two"]))
    platform.run(project, "down", "--volumes")
    up(3)
    expect("`down --volumes`", {**dict.fromkeys(("image", "anonymous", "named"), []),
                                **dict.fromkeys(("directory", "path", "reader"), ["one", "two"])})
    return f"{len(WRITERS)} kinds of data"
