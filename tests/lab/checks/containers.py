"""What a container is made of, and what engines leave on their disks."""

import contextlib
import json
import os
import re
import shutil
from collections.abc import Iterator
from typing import Any

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import AGENT_DATA, Host
from lab.project import Container, Project, on

SERVICES = """
services:
  plain:
    image: demo:1
    command: sleep 100000
  rich:
    image: demo:1
    command: ["sleep", "100000"]
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    cpu_shares: 512
    cpus: 0.5
    cpuset: "0"
    devices: ["/dev/null:/dev/nothing:rw"]
    domainname: example.org
    environment: {A: "1", B: two words}
    extra_hosts: ["somewhere:10.9.9.9"]
    group_add: ["100"]
    healthcheck: {test: "true", interval: 1s, timeout: 2s, retries: 4, start_period: 3s}
    hostname: box
    init: true
    labels: {com.example.team: blue}
    logging: {driver: json-file, options: {max-size: 1m}}
    mem_limit: 64m
    mem_reservation: 32m
    oom_score_adj: 100
    pids_limit: 50
    read_only: true
    restart: unless-stopped
    security_opt: ["no-new-privileges:true"]
    shm_size: 32m
    stdin_open: true
    stop_grace_period: 3s
    stop_signal: SIGINT
    sysctls: {net.core.somaxconn: 1024}
    tmpfs: ["/run:size=1m"]
    tty: true
    ulimits: {nofile: {soft: 1000, hard: 2000}, nproc: 100}
    user: "1000:1000"
    volumes: ["rows:/data", "/etc/hostname:/etc/name:ro"]
    working_dir: /tmp
  entry:
    image: demo:1
    entrypoint: ["sleep"]
    command: ["100000"]
    pid: host
    ipc: shareable
    restart: on-failure
volumes:
  rows: {}
"""

# What has to differ, and why.
BY_DESIGN = {
    r"HostConfig\.(Binds|Mounts)": "two ways to ask for the same, which stands in Mounts",
    r"Config\.(Hostname|Image)": "made up for each, or the same by another name",
    r"Config\.Labels\.(com\.docker\.compose|keelson)\..*": "each tool has its own",
    r"HostConfig\.LogConfig\.Config\..*": "logs have an end",
    r"Mounts\./\.keelson-gate": "after a reboot, data is checked before the start",
    r"HostConfig\.NetworkMode": "one network for the cluster",
}


def flat(value: Any, name: str) -> Iterator[tuple[str, Any]]:
    """Each value with its way there; what is empty is as good as absent."""
    if isinstance(value, dict):
        for key, member in value.items():
            yield from flat(member, f"{name}.{key}")
    elif value not in (None, "", 0, [], False, "no"):
        yield name, sorted(value, key=str) if isinstance(value, list) else value


def facts(inspected: dict[str, Any], project: str) -> dict[str, Any]:
    mounts = {one["Destination"]: (one["Type"], one["RW"],
                                   one.get("Name", one["Source"]).removeprefix(project))
              for one in inspected["Mounts"]}
    return dict([*flat(inspected["Config"], "Config"), *flat(inspected["HostConfig"], "HostConfig"),
                 *flat(mounts, "Mounts")])


def resolver_facts(lab: Lab, container: Container, ours: dict[str, Any]) -> dict[str, Any]:
    """Returns what Keelson adds: the engine's name server forwards to the host's gateway, and the
    agent writes resolv.conf, which is writable if the root file system is."""
    subnet = lab.json("node", "inspect", container["host"])["info"]["subnet"]
    path = f"{AGENT_DATA}/containers/{ours['Config.Labels.keelson.allocation']}/resolv.conf"
    return {"HostConfig.Dns": [f"10.210.{subnet}.1"],
            "Mounts./etc/resolv.conf": ("bind", "HostConfig.ReadonlyRootfs" not in ours, path)}


@check("same-as-compose",
       "a container is what docker-compose makes of the same service, key by key", calm=True)
def containers_are_the_same(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    shop = Project(lab, "same", "")
    shop.write("compose.yaml", SERVICES)
    h1.write("/srv/classic/compose.yaml", SERVICES)
    classic = ["docker-compose", "--file", "/srv/classic/compose.yaml"]
    wrong = []
    compared = 0
    try:
        h1.run(*classic, "up", "--detach", timeout=120)
        shop.up()
        for service in ("plain", "rich", "entry"):
            theirs = facts(json.loads(h1.docker("inspect", f"classic_{service}_1"))[0],
                           "classic")
            ours = facts(shop.inspect(shop.the(service)), "same")
            theirs |= resolver_facts(lab, shop.the(service), ours)
            for key in sorted(theirs.keys() | ours.keys()):
                compared += 1
                if theirs.get(key) != ours.get(key) and not any(
                        re.fullmatch(pattern, key) for pattern in BY_DESIGN):
                    wrong.append(f"{service}: {key}: theirs {theirs.get(key)}, "
                                 f"ours {ours.get(key)}")
    finally:
        h1.run(*classic, "down", "--volumes", "--timeout", "1", check=False, timeout=120)
    require(not wrong, "\n".join(wrong))
    return f"{compared} keys"


CHATTY = f"""
  talk:
    <<: *base
    command: >
      sh -c "yes $$(seq -s , 3000) | head -c 1m > /tmp/part;
             for part in $$(seq $MEGABYTES); do cat /tmp/part; done; exec sleep 100000"
    {on("h3")}
  db:
    <<: *base
    volumes: ["rows:/data"]
    {on("h3")}
  web:
    <<: *base
    image: bulk:$VERSION
    {on("h3")}
volumes:
  rows: {{}}
"""


@contextlib.contextmanager
def small_disk(host: Host, megabytes: int) -> Iterator[None]:
    """Puts the engine's data on a disk of its own. The host uses its former data again afterwards."""
    host.power_off()
    host.boot()
    host.sh(f"truncate --size {megabytes}M /srv/disk.img && mkfs.ext4 -q -m 0 /srv/disk.img && "
            "mount -o loop /srv/disk.img /var/lib/docker && rm /srv/disk.img")
    host.start_daemons()
    host.wait_for_agent()
    yield
    host.power_off()
    host.power_on()


def give_bulk(lab: Lab, version: int, megabytes: int) -> None:
    """An image that is mostly weight."""
    folder = lab.directory / "image"
    (folder / "bulk").write_bytes(os.urandom(megabytes << 20))
    lab.give_image(f"bulk:{version}", folder, "ENV PATH=/bin")
    (folder / "bulk").unlink()


@check("disk-stays-free",
       "a disk does not fill with logs and old images, and no volume is lost for it",
       full=100, brief=3, unit="updates")
def disks_stay_free(lab: Lab, count: int) -> str:
    h3 = lab["h3"]
    disk, weight, says = (2048, 20, 5000) if count >= 100 else (128, 5, 150)  # MiB
    with small_disk(h3, disk):
        lab.wait_until_ready()
        give_bulk(lab, 0, weight)
        shop = Project(lab, "disk", CHATTY, VERSION="0", MEGABYTES=str(says))
        shop.up()
        shop.kvctl("exec", "db", "sh", "-c", "echo 42 > /data/answer")
        for version in range(1, count + 1):
            give_bulk(lab, version, weight)
            shop.set(VERSION=str(version))
            shop.up()
            lab["h1"].docker("rmi", f"bulk:{version - 1}", check=False)
        talk = shop.the("talk")["state"]["container"]
        wait_until("all is said", lambda: "sleep" in h3.docker("top", talk, "-o", "pid,comm"),
                   900, pause=1)
        rows = shop.kvctl("exec", "db", "cat", "/data/answer").stdout
        usage = shutil.disk_usage(h3.path("/var/lib/docker"))
        shop.kvctl("down")
    require(rows == "42\n", f"the volume has {rows!r}")
    used = 100 * usage.used / usage.total
    require(used < 80, f"{used:.0f} % of the disk are used")
    return f"{used:.0f} % of the disk used"
