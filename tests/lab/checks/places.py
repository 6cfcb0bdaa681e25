"""Where containers go, and what is said of those that can't."""

import contextlib
import re
import time
from collections.abc import Iterator

from lab.check import check
from lab.cluster import Lab
from lab.commands import Failure, require, wait_until
from lab.host import Host
from lab.project import Project, ids

PORT = """
  web:
    <<: *base
    command: serve
    environment: {VERSION: "$VERSION"}
    ports: [{target: 80, published: $PORT, mode: host}]
    deploy: {replicas: $REPLICAS}
"""


@contextlib.contextmanager
def listening(lab: Lab, hosts: list[str], port: int) -> Iterator[None]:
    """A program that has nothing to do with the cluster has the port on these hosts."""
    for name in hosts:
        lab[name].start("listener", "python3", "-m", "http.server", str(port))
    try:
        for name in hosts:
            wait_until(f"{name} listens",
                       lambda: lab.get(f"http://{lab[name].address}:{port}") is not None, 20)
        yield
    finally:
        for name in hosts:
            lab[name].kill("listener")


@check("foreign-ports",
       "a host whose port somebody else has is left out, and named if there is no other")
def ports_are_known(lab: Lab, count: int) -> str:
    shop = Project(lab, "ports", PORT, PORT="9105", REPLICAS="1", VERSION="1")
    with listening(lab, ["h1", "h2"], 9105):
        shop.up()
        place = shop.the("web")["host"]
        require(place == "h3", f"the service is on {place}, where the port was taken")
    shop.kvctl("down")
    with listening(lab, ["h1", "h2", "h3"], 9106):
        shop.set(PORT="9106")
        shop.kvctl("up", "--detach")
        wait_until("`ps` names the port and who has it everywhere", lambda: re.search(
            r"9106.*python3", shop.kvctl("ps").stdout), 20)
    shop.set(REPLICAS="3")
    shop.up()
    before = ids(shop.containers())
    shop.set(VERSION="2")
    shop.up()
    after = shop.containers()
    require(len(after) == 3 and not before & ids(after), "not all three were replaced")
    return ""


IMPOSSIBLE = """
  holder:
    <<: *base
    ports: [{target: 80, published: 9109, mode: host}]
    volumes: ["rows:/data"]
    deploy: {placement: {constraints: [node.hostname == h1]}}
  memory: {<<: *base, deploy: {resources: {reservations: {memory: 10000G}}}}
  port:
    <<: *base
    ports: [{target: 80, published: 9109, mode: host}]
    deploy: {placement: {constraints: [node.hostname == h1]}}
  label: {<<: *base, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}
  arch: {<<: *base, platform: linux/s390x}
  volume:
    <<: *base
    volumes: ["rows:/data"]
    deploy: {placement: {constraints: [node.hostname == h2]}}
  drained: {<<: *base, deploy: {placement: {constraints: [node.hostname == h3]}}}
  disk: {<<: *base, volumes: ["tiny:/bin"]}
volumes:
  rows: {}
  tiny: {driver_opts: {type: tmpfs, device: tmpfs, o: "size=4k"}}
"""

# By service, what `ps` has to say of it.
REASONS = {
    "memory": "too little (free )?memory",
    "port": "9109.*holder",
    "label": "node.labels.disk == ssd",
    "arch": "linux/s390x",
    "volume": "rows.*on h1",
    "drained": "h3 is drained",
    "disk": "no space left",
}


@check("reasons",
       "what can't run says why at once: memory, port, label, disk and so on")
def reasons_are_told(lab: Lab, count: int) -> str:
    shop = Project(lab, "stuck", IMPOSSIBLE)
    lab.kvctl("node", "drain", "h3", "--without-data")
    missing = dict(REASONS)

    def all_told() -> bool:
        status = shop.status()
        said = [(one["service"], one["reason"]) for one in status["rollout"].get("waiting", [])]
        said += [(one["service"], one["status"]) for one in status["containers"]]
        for service, text in said:
            if service in missing and re.search(missing[service], text, re.IGNORECASE):
                del missing[service]
        return not missing

    shop.kvctl("up", "--detach")
    begin = time.monotonic()
    with contextlib.suppress(Failure):
        wait_until("all reasons are told", all_told, 30)
    seconds = time.monotonic() - begin
    require(not missing, f"no reason is told for {', '.join(missing)}:\n{shop.kvctl('ps').stdout}")
    return f"all reasons after {seconds:.1f} s"


SIZES = """
  eater:
    <<: *base
    command: sh -c "head -c 300m /dev/zero > /dev/shm/it"
    restart: always
    shm_size: 300M
    mem_limit: 128M
"""

UNSIZED = """
  service{number}:
    <<: *base
    command: sh -c "head -c {megabytes}m /dev/zero > /dev/shm/it; exec sleep 100000"
    shm_size: 300M
    environment: {{VERSION: "$VERSION"}}
"""


@check("memory",
       "an end for want of memory is called so, and sizes that nobody gave are learnt", spoils=True)
def memory_is_known(lab: Lab, count: int) -> str:
    eater = Project(lab, "eater", SIZES)
    eater.up("--detach")
    wait_until("`ps` says that it needs more memory",
               lambda: "out of memory at 128M" in eater.kvctl("ps").stdout, 30)
    eater.kvctl("down")
    lab.on_all_hosts(report_one_gibibyte)
    lab.wait_until_ready()
    return sizes_are_learnt(lab)


def report_one_gibibyte(host: Host) -> None:
    """The engine reads the size of the host's memory from /proc/meminfo."""
    host.sh("sed 's/^MemTotal:.*/MemTotal: 1048576 kB/' /proc/meminfo > /run/meminfo && "
            "mount --bind /run/meminfo /proc/meminfo")
    host.restart_agent()
    require(host.docker("info", "--format", "{{.MemTotal}}") == f"{1 << 30}\n",
            f"the engine of {host.name} does not report 1 GiB")


def sizes_are_learnt(lab: Lab) -> str:
    services = "".join(UNSIZED.format(number=number, megabytes=200 if number % 3 == 0 else 2)
                       for number in range(12))
    shop = Project(lab, "unsized", services, VERSION="1")
    shop.up()
    wait_until("the sizes are known", lambda: all(
        one["state"].get("memory") for one in shop.containers()), 60)
    # The first measurement may be taken while a container still fills its memory.
    wait_until("the four large services have grown", lambda: sum(
        one["state"]["memory"] >= 150 << 20 for one in shop.containers()) == 4, 120, 1)
    measured = {one["service"]: (one["state"]["memory"] >> 20, one["state"].get("cpus")) for one in shop.containers()}
    shop.set(VERSION="2")
    shop.up()
    taken = {host.name: 0 for host in lab.hosts}
    for one in shop.containers():
        taken[one["host"]] += 200 if int(one["service"].removeprefix("service")) % 3 == 0 else 2
    require(max(taken.values()) <= 512, f"of 1 GiB each the hosts have {taken} MB taken; measured: {measured}")
    return ", ".join(f"{name} {megabytes} MB" for name, megabytes in taken.items())


DATABASE = """
  db:
    <<: *base
    volumes: ["rows:/data"]
volumes:
  rows: {}
"""


@check("volume-stays",
       "a service never starts on an empty copy of its volume unasked")
def data_is_waited_for(lab: Lab, count: int) -> str:
    first, second = Project(lab, "ledger", DATABASE), Project(lab, "cache", DATABASE)
    first.up()
    home = first.the("db")["host"]
    for other in (name for name in ("h1", "h2", "h3") if name != home):
        lab.kvctl("node", "cordon", other)
    second.up()
    for other in (name for name in ("h1", "h2", "h3") if name != home):
        lab.kvctl("node", "uncordon", other)
    for shop in (first, second):
        shop.kvctl("exec", "db", "sh", "-c", "echo 42 > /data/answer")
    lab[home].power_off()
    try:
        seconds = wait_until("`ps` says where the data is",
                             lambda: f"is on {home}" in first.kvctl("ps").stdout, 60)
        require({one["host"] for one in first.containers("db")} <= {home},
                "it started elsewhere, without its data")
        second.up("--new-volume", "cache_rows")
        require(any(one["host"] != home and one["ready"] for one in second.containers("db")),
                "--new-volume does not let it begin anew elsewhere")
    finally:
        lab[home].power_on()
    wait_until("it runs again where its data is", lambda: any(
        one["ready"] and one["host"] == home for one in first.containers("db")), 60)
    rows = first.kvctl("exec", "db", "cat", "/data/answer").stdout
    require(rows == "42\n", f"after its host came back the database has {rows!r}")
    return f"said so after {seconds:.1f} s"


@check("taint-key", "the key of a taint may contain a hyphen")
def taints_keep_their_keys(lab: Lab, _: int) -> str:
    for word, listed in (("no-gpu", True), ("no-gpu-", False)):
        lab.kvctl("node", "taint", "h1", word)
        hosts = lab.kvctl("node", "ls").stdout
        require(("taint:no-gpu" in hosts) == listed, f"after {word}, the hosts are:\n{hosts}")
    return ""
