"""Operators and other programs change a host's firewall, addresses and engine under the agent."""

import signal
from typing import Any

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.firewalld import start_firewalld
from lab.host import HOST_TOKEN, Host
from lab.machine import USER_ADDRESS
from lab.project import Project, on


def web_on(host: str) -> str:
    return (f'  web: {{<<: *base, command: httpd -f -h /www, ports: ["8080:80"], {on(host)}}}\n'
            f"  client: {{<<: *base, {on('h1')}}}\n")


class Visitor:
    """Requests pages from the network namespace of a service's container, without the agent."""

    def __init__(self, project: Project, service: str) -> None:
        container = project.the(service)
        self._host = project.lab[container["host"]]
        self._process = project.inspect(container)["State"]["Pid"]
        self.address = container["state"]["address"]

    def reaches(self, server: str) -> bool:
        return self._host.run("nsenter", "--net", "--target", str(self._process), "curl", "-sf",
                              "--connect-timeout", "0.3", "--max-time", "5",
                              f"http://{server}/index.html", check=False).returncode == 0


def info_of(lab: Lab, host: str) -> Any:
    return next(node["info"] for node in lab.json("node", "ls")["nodes"] if node["name"] == host)


def network_problem(lab: Lab, host: str) -> str:
    return str(info_of(lab, host).get("conditions", {}).get("network", {}).get("message", ""))


def restart_agent_with(host: Host, *flags: str) -> None:
    host.kill("kvagent", signal.SIGTERM)
    host.start_agent("--join", ",".join(member.client_url for member in host.members),
                     "--token-file", HOST_TOKEN, "--engine", host.agent_socket, *flags)
    host.wait_for_agent()


@check("firewall-flush", "after a flush of a host's firewall, traffic flows and projects are apart")
def firewall_is_repaired(lab: Lab, count: int) -> str:
    h2 = lab["h2"]
    app = Project(lab, "wall", web_on("h2"))
    other = Project(lab, "stranger", f"  x: {{<<: *base, {on('h1')}}}\n")
    app.up()
    other.up()
    web, client, stranger = Visitor(app, "web"), Visitor(app, "client"), Visitor(other, "x")
    lab.user.start("httpd", "busybox", "httpd", "-f", "-p", "8000", "-h", lab.directory / "image/www")
    seconds = []
    try:
        # In one transaction, because a repair between -F and -X would make the second one fail.
        for flush in ("printf '%s\\n' '*filter' -F -X COMMIT | iptables-restore --noflush", "nft flush ruleset"):
            h2.sh(flush)
            seconds.append(wait_until(f"traffic flows after {flush}", lambda: web.reaches(
                f"{USER_ADDRESS}:8000") and client.reaches(web.address), 10, pause=0))
            require(not stranger.reaches(web.address), f"another project gets in after {flush}")
            require(lab.get(lab.pages(8080)[0]), f"the published port fails after {flush}")
    finally:
        lab.user.kill("httpd")
    app.kvctl("down")
    h2.kill("dockerd", signal.SIGTERM)
    h2.start_engine()
    wait_until("the substitute rules are gone", lambda: "KEELSON" not in h2.sh("iptables -S").stdout, 10)
    return "repaired after " + " and ".join(f"{one:.1f} s" for one in seconds)


@check("firewalld", "containers of other hosts get through firewalld, also after its reload",
       spoils=True)
def firewalld_lets_containers_in(lab: Lab, count: int) -> str:
    h2 = lab["h2"]
    h2.kill("dockerd", signal.SIGTERM)
    start_firewalld(h2, "2379-2380/tcp", "7600/tcp", "8472/udp", "8080/tcp")
    wait_until("the missing zone is reported", lambda: "firewalld" in network_problem(lab, "h2"), 30)
    h2.start_engine()
    wait_until("the problem has ended", lambda: not network_problem(lab, "h2"), 30)
    app = Project(lab, "zoned", web_on("h2"))
    app.up()
    web, client = Visitor(app, "web"), Visitor(app, "client")
    seconds = []
    for change in ("--state", "--reload", "--zone=docker --remove-interface=keelson-vx"):
        h2.sh(f"firewall-cmd {change}")
        seconds.append(wait_until(f"web is reached after {change}",
                                  lambda: client.reaches(web.address), 15))
        require(all(map(lab.get, lab.pages(8080))), f"the published port fails after {change}")
    names = app.kvctl("exec", "web", "nslookup", "-type=a", "client.", "127.0.0.11", check=False)
    require(names.returncode == 0, f"names do not resolve behind firewalld: {names.stdout}")
    return f"repaired after at most {max(seconds):.1f} s"


PRUNED = f"""
  db: {{<<: *base, volumes: ["rows:/data"], {on("h1")}}}
  seed: {{<<: *base, command: sh -c "echo seeded >> /data/log", volumes: ["rows:/data"], {on("h1")}}}
volumes: {{rows: {{}}}}
"""


@check("prune", "`docker system prune` repeats no finished job, and breaks no later deployment")
def prune_is_harmless(lab: Lab, count: int) -> str:
    app = Project(lab, "pruned", PRUNED)
    idle = Project(lab, "idle", f"  web: {{<<: *base, {on('h3')}}}\n")
    app.up()
    idle.up()
    idle.kvctl("stop")
    wait_until("the job has finished", lambda: app.the("seed")["state"]["phase"] == "complete", 30)
    for host, what in (("h1", "system"), ("h2", "system"), ("h3", "network")):
        removed = lab[host].docker(what, "prune", "--force")
        require(("Containers" if host == "h1" else "keelson") in removed, f"{host} pruned: {removed}")
    later = Project(lab, "later", "  web: {<<: *base, deploy: {mode: global}}\n")
    idle.kvctl("start")
    later.up()
    lab["h1"].restart_agent()
    # This deployment ends only after the new agent has reconciled its containers.
    later.kvctl("restart")
    app.up()
    log = app.kvctl("exec", "db", "cat", "/data/log").stdout.split()
    require(log == ["seeded"], f"the job has run again: {log}")
    require(app.the("seed")["state"]["phase"] == "complete", f"the job is {app.the('seed')}")
    require(idle.the("web")["state"].get("running"), f"the stopped service is {idle.the('web')}")
    return "the job ran once"


def join_again(lab: Lab, host: Host) -> None:
    host.kill("kvagent", signal.SIGTERM)
    host.run("kvagent", "leave", "--engine", host.agent_socket)
    wait_until("the host's lease has ended", lambda: lab.kvctl(
        "get", f"/keelson/hosts/{host.name}/live", check=False).returncode != 0, 30, pause=0.5)
    lab.kvctl("node", "rm", host.name)
    lab.join(host)
    lab.wait_until_ready()


@check("own-range", "a network of a host inside the cluster's range works, and an overlap is reported")
def other_network_in_range(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    taken = f"10.210.{info_of(lab, 'h2')['subnet']}"
    for prefix in ("10.210.77", taken):
        lab.user.sh(f"ip address add {prefix}.201/24 dev eth0")
        h1.sh(f"ip address add {prefix}.211/24 dev eth0")
        wait_until(f"h1 responds at {prefix}.211", lambda: lab.user.run(
            "busybox", "ping", "-c1", "-W1", f"{prefix}.211", check=False).returncode == 0, 15)
        if prefix == taken:
            wait_until("the overlap is reported", lambda: "overlaps" in network_problem(lab, "h1"), 15)
            join_again(lab, lab["h2"])
            wait_until("the problem has ended", lambda: not network_problem(lab, "h1"), 30)
        else:
            wait_until("the subnet is marked",
                       lambda: info_of(lab, "h1").get("occupied_subnets") == [77], 15)
        lab.user.sh(f"ip address del {prefix}.201/24 dev eth0")
        h1.sh(f"ip address del {prefix}.211/24 dev eth0")
    subnet = info_of(lab, "h2")["subnet"]
    require(taken != f"10.210.{subnet}", "h2 has taken its previous subnet")
    return f"h2 moved from {taken}.0 to 10.210.{subnet}.0"


@check("vxlan-port", "hosts use --vxlan-port, and a host that differs from the others says so")
def vxlan_port_is_agreed(lab: Lab, count: int) -> str:
    app = Project(lab, "tunnel", web_on("h2"))
    app.up()
    web, client = Visitor(app, "web"), Visitor(app, "client")
    restart_agent_with(lab["h3"], "--vxlan-port", "4790")
    wait_until("h3 reports its port", lambda: "--vxlan-port 4790" in network_problem(lab, "h3"), 30)
    for name in ("h1", "h2"):
        restart_agent_with(lab[name], "--vxlan-port", "4790")
    wait_until("all hosts use the new port", lambda: all(
        "dstport 4790" in host.sh("ip -d link show keelson-vx", check=False).stdout
        for host in lab.hosts), 30)
    wait_until("web is reached", lambda: client.reaches(web.address), 15)
    wait_until("the problem has ended", lambda: not network_problem(lab, "h3"), 30)
    lab.on_all_hosts(Host.restart_agent)
    return "all hosts moved to UDP 4790"


@check("new-address", "a host without --address follows a change of its address", spoils=True)
def address_is_followed(lab: Lab, count: int) -> str:
    h3 = lab["h3"]
    restart_agent_with(h3)
    app = Project(lab, "moved", web_on("h3"))
    app.up()
    before = app.the("web")["state"]["container"]
    h3.sh("ip address del 10.99.0.13/24 dev eth0; ip address add 10.99.0.33/24 dev eth0")
    seconds = wait_until("the port of h1 leads to h3 again",
                         lambda: lab.get(lab.pages(8080)[0], timeout=1), 60)
    require(info_of(lab, "h3")["address"] == "10.99.0.33", f"h3 is {info_of(lab, 'h3')}")
    app.kvctl("exec", "web", "true")
    require(app.the("web")["state"]["container"] == before, "the container was replaced")
    return f"followed after {seconds:.1f} s"
