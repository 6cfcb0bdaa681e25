"""Images: logins that end, tags that move, and builds without a registry."""

import base64
import contextlib
import json
import shutil
from collections.abc import Iterator

from lab import limited_registry
from lab.builder import own_engine
from lab.check import check
from lab.cluster import Lab
from lab.commands import require, run, wait_until
from lab.engines import CONTAINERD_STORE
from lab.project import Project, ids

REGISTRY = "10.99.0.1:5001"  # on the user's machine
CREDENTIALS = base64.b64encode(b"me:open sesame").decode()
LOGIN = json.dumps({"auths": {REGISTRY: {"auth": CREDENTIALS}}})


class Registry:
    """One that lets in who has the password."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.directory = lab.directory / "private-registry"
        self.directory.mkdir(exist_ok=True)
        self.users = self.directory / "users"
        self.set_password("open sesame")
        config = {"version": "0.1", "log": {"level": "warn"},
                  "storage": {"filesystem": {"rootdirectory": str(self.directory / "data")}},
                  "http": {"addr": REGISTRY},
                  "auth": {"htpasswd": {"realm": "lab", "path": str(self.users)}}}
        (self.directory / "config.json").write_text(json.dumps(config))
        lab.user.start("private-registry", "docker-registry", "serve", self.directory / "config.json")
        wait_until("the registry answers", lambda: lab.user.run(
            "curl", "-s", f"http://{REGISTRY}/v2/", check=False).returncode == 0, 20)

    def set_password(self, password: str) -> None:
        run("htpasswd", "-cbB", self.users, "me", password)

    def docker(self, *words: str) -> None:
        """Runs Docker's command line on the first host, with a login that its agent does not find."""
        self.lab["h1"].write("/tmp/login/config.json", LOGIN, 0o600)
        self.lab["h1"].docker("--config", "/tmp/login", *words)

    def push(self, name: str, content: str) -> None:
        """An image that no host has afterwards."""
        folder = self.lab.directory / "image"
        (folder / "etc" / "version").write_text(content + "\n")
        self.lab.give_image(f"{REGISTRY}/{name}", folder, "ENV PATH=/bin")
        (folder / "etc" / "version").write_text("1\n")
        self.docker("push", f"{REGISTRY}/{name}")
        self.lab.hosts[0].docker("rmi", f"{REGISTRY}/{name}")


def log_in(lab: Lab) -> None:
    """Writes what `docker login` leaves behind."""
    lab.user.write("/home/me/.docker/config.json", LOGIN, 0o600)


def log_out(lab: Lab) -> None:
    lab.user.path("/home/me/.docker/config.json").unlink()


@contextlib.contextmanager
def registry(lab: Lab) -> Iterator[Registry]:
    """Starts the registry, and logs the user in."""
    one = Registry(lab)
    log_in(lab)
    try:
        yield one
    finally:
        log_out(lab)
        lab.user.kill("private-registry")


def images(lab: Lab, host: str) -> set[str]:
    return set(lab[host].docker("images", "--all", "--quiet", "--no-trunc").split())


@check("registry-login",
       "a private image runs elsewhere after its login has ended and its registry is down")
def logins_may_end(lab: Lab, count: int) -> str:
    with registry(lab) as private:
        private.push("private:1", "secret")
        shop = Project(lab, "private", f"""
  web:
    <<: *base
    image: {REGISTRY}/private:1
""")
        log_out(lab)
        refused = shop.up(check=False)
        log_in(lab)
        require(refused.returncode == 1 and "docker login" in refused.stderr,
                f"without a login `up` ends with {refused.returncode}: {refused.stderr}")
        require("private" not in [one["application"] for one in lab.json("ls")["applications"]],
                "an application whose image can't be had was stored")
        shop.up()
        before = shop.the("web")
        image = shop.inspect(before)["Image"]
        others = [host.name for host in lab.hosts if host.name != before["host"]]
        wait_until("another host has the image, too",
                   lambda: any(image in images(lab, host) for host in others), 30)
        private.set_password("open barley")
    lost = lab[before["host"]]
    lost.power_off()
    try:
        seconds = wait_until("it runs elsewhere", lambda: any(
            one["ready"] and one["host"] != lost.name for one in shop.containers("web")), 90)
    finally:
        lost.power_on()
    return f"after {seconds:.0f} s"


@check("moving-tags",
       "a new push under an old tag is run, an old image under a new tag restarts nothing")
def tags_are_looked_up(lab: Lab, count: int) -> str:
    with registry(lab) as shelf:
        shelf.push("web:latest", "first")
        shop = Project(lab, "tags", f"""
  web:
    <<: *base
    image: {REGISTRY}/web:$TAG
""", TAG="latest")
        shop.up()
        first = ids(shop.containers())
        shelf.push("web:latest", "second")
        said = shop.up().stderr
        require(said.count("sha256:") == 2, f"up does not show the old and the new image: {said}")
        version = shop.kvctl("exec", "web", "cat", "/etc/version").stdout
        require(version == "second\n", f"after a new push the container has {version!r}")
        second = ids(shop.containers())
        require(not first & second, "the container was not replaced")
        shelf.docker("pull", f"{REGISTRY}/web:latest")
        shelf.docker("tag", f"{REGISTRY}/web:latest", f"{REGISTRY}/web:stable")
        shelf.docker("push", f"{REGISTRY}/web:stable")
        shop.set(TAG="stable")
        shop.up()
        require(ids(shop.containers()) == second, "the same image by another name was restarted")
    return ""


@check("registry-limit-containerd", "the same as registry-limit, with the containerd store",
       engines=(CONTAINERD_STORE,) * 3)
@check("registry-limit", "an unchanged image uses no pull quota, and is deployed despite a 429")
def limits_block_nothing(lab: Lab, count: int) -> str:
    with registry(lab) as shelf, limited_registry.running(lab.user, REGISTRY, CREDENTIALS):
        shelf.push("limited:1", "first")
        shop = Project(lab, "limited", f"""
  web:
    <<: *base
    image: {limited_registry.ADDRESS}/limited:1
    deploy: {{replicas: 3}}
    environment: [ROUND=$ROUND]
""", ROUND="1")
        shop.up()
        pulls = limited_registry.pulls(lab.user)
        require(pulls > 0, "the registry has counted no pull")
        shop.kvctl("plan")
        said = shop.up().stderr
        require("assumed" not in said, f"the lookup has failed: {said}")
        require(limited_registry.pulls(lab.user) == pulls, "an unchanged `up` counts as a pull")
        shelf.push("limited:1", "second")
        shop.up()
        version = shop.kvctl("exec", "web", "cat", "/etc/version").stdout
        require(version == "second\n", f"after a new push the container has {version!r}")
        limited_registry.refuse_requests(lab.user)
        shop.set(ROUND="2")
        said = shop.up().stderr
        require("assumed to be unchanged" in said and "limits requests" in said, f"up says: {said}")
        seen = shop.kvctl("exec", "web", "sh", "-c", "echo $ROUND").stdout
        require(seen == "2\n", f"the change was not deployed: {seen!r}")
    return f"{pulls} pulls for the first `up`, none for the second"


@check("unpushed-image-containerd", "an image that was never pushed runs, with the containerd store",
       engines=(CONTAINERD_STORE,) * 3)
@check("unpushed-image", "an image that a host has runs although its registry does not know it")
def images_need_no_push(lab: Lab, count: int) -> str:
    lab["h1"].docker("tag", "demo:1", f"{REGISTRY}/unpushed:1")
    with registry(lab):
        shop = Project(lab, "unpushed", f"""
  web: {{<<: *base, image: '{REGISTRY}/unpushed:1', deploy: {{mode: global}}}}
""")
        shop.up()
        first = ids(shop.containers())
        shop.up()
        require(ids(shop.containers()) == first, "an `up` without a change replaces containers")
    return ""


@check("build",
       "what a compose file builds runs on all hosts, without a registry")
def builds_need_no_registry(lab: Lab, count: int) -> str:
    shop = Project(lab, "built", """
  web:
    <<: *base
    build: {context: ./source, args: {WHO: lab}}
    deploy: {mode: global}
""".replace("<<: *base", "command: sleep 100000\n    init: true"))
    source = shop.directory / "source"
    shutil.copytree(lab.directory / "image", source, symlinks=True, dirs_exist_ok=True)
    (source / "Dockerfile").write_text(
        "FROM scratch\nARG WHO\nCOPY . /\nENV PATH=/bin\nLABEL who=$WHO\n")
    with own_engine(lab):
        shop.up()
        runs = shop.containers("web")
        require(len({one["host"] for one in runs}) == len(lab.hosts), f"it runs on {runs}")
        require(shop.inspect(runs[0])["Config"]["Labels"]["who"] == "lab", "the argument is lost")
        shop.up()
        require(ids(shop.containers()) == ids(runs), "an `up` without a change restarts it")
        (source / "etc" / "version").write_text("built again\n")
        shop.up("--build")
        version = shop.kvctl("exec", "web", "cat", "/etc/version").stdout
        require(version == "built again\n", f"after --build the container has {version!r}")
    return f"{len(runs)} hosts"
