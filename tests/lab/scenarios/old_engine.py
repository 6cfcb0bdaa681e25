"""Features of newer engines on the Docker 20.10 that kvctl init installs on Debian 12."""

import base64
import json
from pathlib import Path

from lab.check import scenario
from lab.commands import require, wait_until
from lab.host import REGISTRY
from lab.registry import start_registry
from lab.rented import Provider, RentedMachine, provider

# The engine's own first check would come after an hour.
CHECK = {"test": "redis-cli ping", "interval": "1h", "start_period": "5m", "start_interval": "1s"}


def publish_with_zstd(machine: RentedMachine) -> None:
    copy = "skopeo copy --src-tls-verify=false --dest-tls-verify=false --dest-compress-format=zstd"
    machine.run("sh", "-ec", f"""{copy} --dest-decompress docker://{REGISTRY}/library/redis:7 dir:/tmp/plain
        rm -r /var/lib/containers/cache
        {copy} dir:/tmp/plain oci:/tmp/zstd
        {copy} oci:/tmp/zstd docker://{REGISTRY}/zstd:1""", timeout=300)
    pull = machine.run("docker", "pull", f"{REGISTRY}/zstd:1", check=False)
    require("invalid tar header" in pull.stderr, f"the engine does not fail on the image: {pull.stderr}")


def make_registry_private(site: Provider) -> None:
    """Only the user has the login."""
    user = site.user
    user.kill("lab-registry")
    user.run("htpasswd", "-cbB", "/root/users", "me", "secret")
    user.start("private-registry", "docker-registry", "serve", "/etc/lab-registry.yml",
               REGISTRY_AUTH="{htpasswd: {realm: lab, path: /root/users}}")
    wait_until("the registry asks for a login",
               lambda: "UNAUTHORIZED" in user.run("curl", f"http://{REGISTRY}/v2/", check=False).stdout, 60)
    login = {"auth": base64.b64encode(b"me:secret").decode()}
    user.write("/root/.docker/config.json", json.dumps({"auths": {REGISTRY: login}}))


@scenario("init-old-engine", "Docker 20.10 runs a private image in zstd, which is checked at its start_interval")
def init_old_engine(programs: Path) -> str:
    with provider(programs, 1) as site:
        (machine,) = site.machines
        start_registry(site.user)
        site.kvctl("init", machine.login)
        publish_with_zstd(machine)
        make_registry_private(site)
        service = {"image": f"{REGISTRY}/zstd:1", "healthcheck": CHECK}
        (site.directory / "compose.yaml").write_text(json.dumps({"services": {"cache": service}}))

        machine.run("dpkg", "--remove", "skopeo")
        site.require_refusal(["up"], "skopeo is not installed")
        site.kvctl("upgrade")
        site.kvctl("up")
        require("health: starting" in machine.docker("ps"), "the engine itself has checked the container")
        require(not any(machine.path("/var/lib/kvagent/pulls").iterdir()), "the downloaded layers have stayed")
        before = site.containers()
        site.kvctl("up")
        require(site.containers() == before, "the same image has replaced the container")
        return ""
