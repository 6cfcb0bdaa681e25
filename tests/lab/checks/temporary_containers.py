"""The containers that an agent creates for a moment leave nothing behind."""

import signal
from concurrent.futures import ThreadPoolExecutor

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on


@check("temporary-volumes", "`volume cp` and a `pre_start` step leave no anonymous volume of their image")
def no_volume_is_left(lab: Lab, _: int) -> str:
    host = lab["h2"]
    lab.give_image("declares:1", lab.directory / "image", "ENV PATH=/bin", "VOLUME /scratch", to=host)
    before = set(host.docker("volume", "ls", "--quiet").split())

    def require_only_own_volume(after: str) -> None:
        new = set(host.docker("volume", "ls", "--quiet").split()) - before
        require(new == {"brief_rows"}, f"these volumes are new after {after}: {new}")

    project = Project(lab, "brief", f"""
  db:
    <<: *base
    volumes: ["rows:/rows"]
    pre_start: [{{image: "declares:1", command: sh -c 'echo row >/rows/list'}}]
    {on("h2")}
volumes:
  rows: {{}}
""")
    project.up()
    require_only_own_volume("the step")
    # The helper container gets the newest image.
    lab.kvctl("volume", "cp", "brief_rows:list", project.directory / "list")
    require_only_own_volume("the copy")
    require(project.kvctl("exec", "db", "cat", "/rows/list").stdout == "row\n", "the service has lost its data")
    project.kvctl("down", "--volumes")
    host.docker("rmi", "declares:1")
    return ""


@check("copy-interrupted", "a volume can be removed after its agent was killed during `volume cp`")
def no_helper_is_left(lab: Lab, _: int) -> str:
    host = lab["h2"]
    project = Project(lab, "cutoff", f"""
  db: {{<<: *base, volumes: ["rows:/rows"], {on("h2")}}}
volumes:
  rows: {{}}
""")
    project.up()
    project.kvctl("exec", "db", "truncate", "-s", "20G", "/rows/sparse")
    # A container inherits the labels of its image.
    lab.give_image("labelled:1", lab.directory / "image", "ENV PATH=/bin", "LABEL keelson.helper=true", to=host)
    host.docker("run", "--detach", "--name", "running", "--network", "none", "labelled:1", "tail", "-f", "/dev/null")
    host.docker("create", "--name", "created", "--network", "none", "labelled:1", "true")

    def users() -> int:
        return len(host.docker("ps", "--all", "--quiet", "--filter", "volume=cutoff_rows").split())

    with ThreadPoolExecutor() as pool:
        copy = pool.submit(lab.kvctl, "volume", "cp", "cutoff_rows:sparse", project.directory / "sparse", check=False)
        wait_until("the copy has a helper container", lambda: users() == 2, 30)
        host.restart_agent(signal.SIGKILL)
        require(copy.result().returncode != 0, "the interrupted copy reports success")
    wait_until("the helper container is removed", lambda: users() == 1, 20)
    project.kvctl("down", "--volumes")
    left = sorted(host.docker("ps", "--all", "--format", "{{.Names}}", "--filter", "label=keelson.helper").split())
    require(left == ["created", "running"], f"only these containers of a user's image are left: {left}")
    host.docker("rm", "--force", *left)
    host.docker("rmi", "labelled:1")
    return ""
