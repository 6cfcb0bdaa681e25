"""Faults of a live host reach the scheduler, the routing and the user."""

import contextlib
import json
import signal
from collections.abc import Iterator

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import Host
from lab.project import Project, ids, on

WEB = '  web: {<<: *base, command: serve, restart: always, ports: ["8080:80"], deploy: {replicas: 3}}\n'


def host_statuses(lab: Lab) -> list[str]:
    return [node["status"] for node in lab.json("node", "ls")["nodes"]]


def wait_for_hosts(lab: Lab, *statuses: str) -> float:
    return wait_until(f"the hosts are {statuses}", lambda: host_statuses(lab) == list(statuses), 40, 0.5)


def listed_status(lab: Lab, project: Project) -> str:
    return str(next(one["status"] for one in lab.json("ls")["applications"]
                    if one["application"] == project.name))


def ready_on(project: Project, service: str) -> list[str]:
    return sorted(one["host"] for one in project.containers(service) if one["ready"])


def require_in(text: str, part: str) -> None:
    require(part in text, f"{part!r} is not in:\n{text}")


@contextlib.contextmanager
def dropping(host: Host, hook: str, match: str) -> Iterator[None]:
    """Adds a table of another owner to the firewall of the host."""
    host.run("nft", "-f", "-", stdin=f"table ip other {{\nchain filter {{\n"
                                     f"type filter hook {hook} priority 0;\n{match} drop\n}}\n}}\n")
    try:
        yield
    finally:
        host.run("nft", "delete", "table", "ip", "other")


@check("engine-stopped", "containers that stop with their engine are not ready, and are replaced")
def engine_stops(lab: Lab, _: int) -> str:
    # Only the engine of h1 has the name demo:1, which a new application needs.
    project = Project(lab, "engine", WEB + """\
  one: {<<: *base, restart: always, x-exclusive: true, deploy: {placement: {constraints: [node.hostname != h1]}}}
  watch: {<<: *base, deploy: {mode: global}}
""")
    project.up()
    host = lab[project.the("one")["host"]]
    others = {other.name for other in lab.hosts if other is not host}
    host.kill("dockerd", signal.SIGTERM)
    try:
        noticed = wait_until("ps shows the fault", lambda: host.name not in ready_on(project, "web"), 15)
        wait_for_hosts(lab, *("engine down" if one is host else "ready" for one in lab.hosts))
        require(listed_status(lab, project) == "degraded", "ls does not say degraded")
        cause = f"{host.name} has no working container engine"
        doctor = lab.kvctl("doctor", check=False)
        require(doctor.returncode == 1, f"doctor exits with {doctor.returncode}")
        for done in (doctor, project.kvctl("ps"), project.kvctl("why", "web"), lab.kvctl("ls")):
            require_in(done.stdout, cause)
        require(all(lab.get(page, 1) for page in lab.pages(8080) * 3), "a request fails")
        replaced = wait_until("the containers are replaced", lambda: (
            len(ready_on(project, "web")) == 3 and len(ready_on(project, "one")) == 1), 60, 0.5)
        require(set(ready_on(project, "web") + ready_on(project, "one")) <= others, "one has not moved")
        require_in(project.up().stderr, cause)
        Project(lab, "another", "  idle: {<<: *base, deploy: {replicas: 3}}\n").up()
    finally:
        host.start_engine()
    wait_until("the replaced containers are removed", lambda: len(host.containers()) == 1, 60, 0.5)
    wait_until("ls says ready", lambda: listed_status(lab, project) == "ready", 30, 0.5)
    return f"noticed after {noticed:.1f} s, replaced {replaced:.0f} s later"


@check("live-restore", "containers that outlive their engine stay ready, and are not replaced")
def containers_outlive_their_engine(lab: Lab, _: int) -> str:
    project = Project(lab, "restore", WEB + "  one: {<<: *base, restart: always, x-exclusive: true}\n")
    project.up()
    before = ids(project.containers())
    host = lab[project.the("one")["host"]]
    settings = json.loads(host.path("/etc/docker/daemon.json").read_text())
    host.write("/etc/docker/daemon.json", json.dumps(settings | {"live-restore": True}))
    host.send_signal("dockerd", signal.SIGHUP)
    wait_until("live-restore is on",
               lambda: host.docker("info", "--format", "{{.LiveRestoreEnabled}}") == "true\n", 20)
    host.kill("dockerd", signal.SIGTERM)
    try:
        wait_until("the grace period is over", lambda: lab.json(
            "node", "inspect", host.name)["info"]["conditions"]["engine"].get("lasting"), 60, 1)
        project.up()  # ends only after the scheduler has seen the condition
        require(ids(project.containers()) == before, "a container was replaced")
        require(all(one["ready"] for one in project.containers()), "a container is not ready")
    finally:
        host.start_engine()
    return ""


@check("disk-full", "a host with a full disk gets no new containers")
def disk_is_full(lab: Lab, _: int) -> str:
    host = lab["h3"]
    host.kill("dockerd", signal.SIGTERM)
    host.sh("mount -t tmpfs -o size=64m small /var/lib/docker")
    try:
        host.start_engine()
        # The status may date from before the restart, and a full disk has no room for the network.
        wait_until("the empty engine has the overlay network",
                   lambda: "keelson" in host.docker("network", "ls", "--format", "{{.Name}}").split(), 60, 0.5)
        lab.wait_until_ready()
        host.sh("dd if=/dev/zero of=/var/lib/docker/filler bs=1M count=70", check=False)
        wait_for_hosts(lab, "ready", "ready", "disk full")
        project = Project(lab, "full", "  idle: {<<: *base, deploy: {replicas: 3}}\n")
        require_in(project.up().stderr, "h3 has a full disk: /var/lib/docker")
        require("h3" not in ready_on(project, "idle"), "a container runs on the full host")
        host.sh("rm /var/lib/docker/filler")
        lab.wait_until_ready()
    finally:
        host.kill("dockerd", signal.SIGTERM)
        host.sh("umount --lazy /var/lib/docker")
        host.start_engine()
        host.restart_agent()
    return ""


@check("overlay-faults", "a blocked VXLAN port, a wrong MTU and dropped forwarding are traced to their host")
def overlay_breaks(lab: Lab, _: int) -> str:
    project = Project(lab, "overlay", WEB)
    project.up()
    seconds = []
    for hook, match, cause in (("input", "udp dport 8472 meta length > 1400", "packets of 1450 bytes are lost"),
                               ("forward", 'oifname "keelson0"', "pings get no response")):
        with dropping(lab["h3"], hook, match):
            seconds.append(wait_for_hosts(lab, "ready", "ready", "unreachable"))
            require_in(lab.kvctl("node", "ls").stderr, cause)
            require(ready_on(project, "web") == ["h1", "h2"], "the container on h3 counts as ready")
        lab.wait_until_ready()
    with dropping(lab["h3"], "input", "udp dport 8472"):
        wait_for_hosts(lab, "ready", "ready", "unreachable")
        require(all(lab.get(page, 1) for page in lab.pages(8080) * 3), "a request fails")
        wait_until("the container has left h3", lambda: len(ready_on(project, "web")) == 3, 60, 0.5)
        with dropping(lab["h2"], "input", "udp dport 8472"):
            wait_for_hosts(lab, *["peer unreachable"] * 3)
            done = project.up(check=False)
            require(done.returncode == 1, f"up exits with {done.returncode}")
            require_in(done.stderr, "not all clients can reach them")
    return f"noticed after {max(seconds):.0f} s"


@check("port-held", "up fails if a host cannot open a published port, which opens once it is free")
def port_is_held(lab: Lab, _: int) -> str:
    host = lab["h2"]
    project = Project(lab, "held", WEB)
    # The agent lists the ports of other programs only every 10 s, and `up` must not depend on that.
    host.start("holder", "busybox", "httpd", "-f", "-p", "8080")
    try:
        wait_until("the program listens", lambda: ":8080 " in host.run("ss", "-Hltn").stdout, 10)
        done = project.up(check=False)
        require(done.returncode == 1, f"up exits with {done.returncode}")
        require_in(done.stderr, "h2 cannot open port 8080/tcp: held by busybox")
        require(not ready_on(project, "web"), "ps says ready")
        wait_for_hosts(lab, "ready", "port blocked", "ready")
    finally:
        host.kill("holder")
    project.up()
    require(all(lab.get(page) for page in lab.pages(8080)), "a request fails")
    return ""


@check("readiness", "any port makes a container ready, a pause ends that, and a job is not missing", calm=True)
def readiness_is_measured(lab: Lab, _: int) -> str:
    project = Project(lab, "readiness", """\
  site: {<<: *base, command: serve, ports: ["18443:443", "18080:80"], depends_on: {seed: {condition: service_completed_successfully}}}
  seed: {<<: *base, command: "true"}
""")
    project.up()
    require(lab.get(lab.pages(18080)[0]), "the second port does not respond")
    require(listed_status(lab, project) == "ready", "a finished job counts as missing")
    site = project.the("site")
    lab[site["host"]].docker("pause", site["state"]["container"])
    wait_until("ps shows the pause", lambda: "paused" in project.the("site")["status"], 15)
    require(not project.the("site")["ready"], "a paused container is ready")
    require(listed_status(lab, project) == "degraded", "ls does not say degraded")
    lab[site["host"]].docker("unpause", site["state"]["container"])
    wait_until("the container is ready again", lambda: project.the("site")["ready"], 15)
    project.kvctl("down")
    return ""


@check("agent-down", "`logs` fails while a host's agent is down, and a job that is pruned meanwhile does not run again")
def agent_is_down(lab: Lab, _: int) -> str:
    host = lab["h3"]
    project = Project(lab, "absent", f"""\
  talk: {{<<: *base, command: sh -c "echo hello; exec sleep 100000", {on("h1")}}}
  once: {{<<: *base, volumes: ["/srv/once:/runs"], command: sh -c "echo run >> /runs/list; exec sleep 100000", {on("h3")}}}
""")
    project.up()
    container = project.the("once")["state"]["container"]
    host.kill("kvagent", signal.SIGTERM)
    try:
        done = project.kvctl("logs", check=False)
        require(done.returncode == 1 and "hello" in done.stdout, f"`logs` without a host: {done}")
        require_in(done.stderr, "once 1 on h3: its log is missing")
        project.kvctl("logs", "talk")
        host.docker("stop", container)
        host.docker("container", "prune", "--force")
    finally:
        host.start_agent()
    wait_until("ps shows the unknown outcome", lambda: "outcome is unknown" in project.kvctl("ps").stdout, 20, 0.5)
    require(host.path("/srv/once/list").read_text() == "run\n", "the job has run again")
    project.kvctl("restart", "once")
    require(host.path("/srv/once/list").read_text() == "run\n" * 2, "a restart has not run the job")
    return ""


@check("drain-after-power-loss", "the first drain reaches a peer that has lost power in between")
def drain_reaches_rebooted_peer(lab: Lab, _: int) -> str:
    project = Project(lab, "rebooted", f'  web: {{<<: *base, command: serve, ports: ["8080:80"], {on("h1")}}}\n')
    project.up()
    project.kvctl("restart")  # h1 connects to its peers.
    wait_until("the old container is gone", lambda: len(lab["h1"].containers()) == 1, 30, 0.5)
    lab["h2"].power_off()
    lab.power_on()
    logged = len(lab["h1"].news("kvagent"))
    project.kvctl("down")
    news = lab["h1"].news("kvagent")[logged:]
    require("not drained" not in news, f"the drain has failed:\n{news}")
    return ""


@check("readiness-ends", "the wait for a port that never opens names the port, and ends", calm=True)
def wait_for_port_ends(lab: Lab, _: int) -> str:
    project = Project(lab, "silent", '  site: {<<: *base, ports: ["18444:443"]}\n')
    done = project.up(check=False)
    require(done.returncode == 1, f"up exits with {done.returncode}")
    require_in(done.stderr, "waiting for port 443 to accept connections")
    require_in(done.stderr, "port 443 has accepted no connection for 2m")
    project.kvctl("down")
    return ""
