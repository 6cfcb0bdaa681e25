"""The WireGuard tunnel between hosts, hosts behind NAT, and a user who reaches only one host."""

import contextlib
import signal
from collections.abc import Iterator
from typing import Any

from lab.check import check
from lab.checks.host_changes import Visitor, network_problem
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.host import Host
from lab.nat import host_behind_nat
from lab.project import Project, on
from lab.visitors import Visitors

MARKER = "for-your-eyes-only"
# The sink accepts one connection, so its file grows only while that connection lasts.
STREAM = f"""
  sink: {{<<: *base, command: "sh -c 'sleep 100000 | nc -l -p 9000 >/tmp/received'", {on('h2')}}}
  web: {{<<: *base, command: serve, ports: ["8080:80"], {on('h2')}}}
  source:
    <<: *base
    depends_on: [sink]
    command: sh -c 'while sleep 0.1; do yes {MARKER} | head -c 20000; done | nc sink 9000'
    restart: always
    {on('h1')}
"""


def statuses(lab: Lab) -> dict[str, Any]:
    return {one["name"]: one for one in lab.json("tunnel", "status")["hosts"]}


def is_settled(lab: Lab) -> bool:
    return lab.kvctl("tunnel", "status", check=False).returncode == 0


def wait_for_stream(app: Project) -> None:
    def received() -> int:
        return int(app.kvctl("exec", "-T", "sink", "stat", "-c", "%s", "/tmp/received").stdout)

    before = received()
    wait_until("the open connection carries data", lambda: received() > before + 100_000, 60)


@contextlib.contextmanager
def capture(host: Host, *, shows_marker: bool, when: str) -> Iterator[None]:
    """Records the packets of the host's network card while the block runs."""
    host.start("tcpdump", "tcpdump", "--interface=eth0", "--immediate-mode", "-Z", "root", "-w", "/tmp/packets")
    wait_until("tcpdump listens", lambda: "listening" in host.news("tcpdump"), 30)
    try:
        yield
    finally:
        host.kill("tcpdump", signal.SIGTERM)
    packets = host.path("/tmp/packets").read_bytes()
    require(len(packets) > 1000, f"the capture is empty {when}")
    require((MARKER.encode() in packets) == shows_marker,
            f"the capture {'lacks' if shows_marker else 'shows'} the payload {when}")


def refuse_blocked_port(lab: Lab, app: Project) -> None:
    lab["h3"].run("nft", "--file", "-", stdin="table ip closed { chain in { type filter hook input "
                  "priority 0; udp dport 7600 drop; }; }\n")
    done = lab.kvctl("tunnel", "enable", "--wait-timeout", "8s", check=False)
    require(done.returncode == 1 and "handshake with h3" in done.stderr and "not encrypted" in done.stderr,
            f"with a closed port, the command exits with {done.returncode}:\n{done.stderr}")
    wait_for_stream(app)
    lab.wait_until_ready()
    lab["h3"].run("nft", "delete", "table", "ip", "closed")


@check("tunnel-switch", "a cluster switches to WireGuard under load, and a capture then shows no payload",
       spoils=True)
def switch_loses_nothing(lab: Lab, count: int) -> str:
    app = Project(lab, "secret", STREAM)
    app.up()
    visitors = Visitors([lab.user], lab.pages(8080))
    with capture(lab["h1"], shows_marker=True, when="before the switch"):
        wait_for_stream(app)
    refuse_blocked_port(lab, app)
    lab.kvctl("tunnel", "enable")
    with capture(lab["h1"], shows_marker=False, when="after the switch"):
        wait_for_stream(app)
        lab["h1"].restart_agent(signal.SIGKILL)
        wait_for_stream(app)
    require(all(one["encrypts"] and not one["relays"] for one in statuses(lab).values()), str(statuses(lab)))
    require("peer unreachable" not in lab.kvctl("node", "ls").stdout, "the hosts' probes fail in the tunnel")
    lab.kvctl("tunnel", "disable")
    with capture(lab["h1"], shows_marker=True, when="after the switch back"):
        wait_for_stream(app)
    wait_until("the devices are gone", lambda: all("keelson-wg" not in host.sh("ip link").stdout
                                                   for host in lab.hosts), 30)
    return f"{visitors.leave()} requests"


@check("tunnel-fails", "neither a broken tunnel nor a lost setting causes clear text", spoils=True)
def failure_means_no_clear_text(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    lab.kvctl("tunnel", "enable")
    app = Project(lab, "secret", STREAM)
    app.up()
    h1.run("ip", "route", "add", "default", "via", lab.user.address)
    datagram = f"echo {MARKER} >/dev/udp/{app.the('sink')['state']['address']}/9000"
    with capture(h1, shows_marker=False, when="while the tunnel is broken"):
        h1.sh("mount --bind /bin/false /usr/bin/wg; ip link del keelson-wg; nft flush ruleset")
        h1.run("bash", "-c", datagram)
        wait_until("the host reports the fault", lambda: "wg" in network_problem(lab, "h1"), 60)
        h1.run("bash", "-c", datagram)
        require(not is_settled(lab), "`tunnel status` exits with 0")
        h1.sh("umount /usr/bin/wg")
        wait_for_stream(app)
    with capture(h1, shows_marker=False, when="after the store has lost the setting"):
        lab.kvctl("del", "/keelson/settings/_/tunnel")
        h1.restart_agent()
        wait_for_stream(app)
    return ""


@check("tunnel-mtu", "full packets reach a host whose link is smaller than the sender's", spoils=True)
def small_link_carries_the_tunnel(lab: Lab, count: int) -> str:
    lab["h2"].run("ip", "link", "set", "eth0", "mtu", "1300")
    lab["h2"].restart_member()  # Its open connections have agreed on larger packets.
    lab["h2"].restart_agent()
    lab.kvctl("tunnel", "enable")
    app = Project(lab, "narrow", STREAM)
    app.up()
    wait_for_stream(app)
    return ""


def require_access(lab: Lab, app: Project, service: str) -> None:
    require(f"this is {service}" in app.kvctl("logs", service).stdout, f"the log of {service} is missing")
    sent, back = lab.directory / f"{service}.sent", lab.directory / f"{service}.back"
    sent.write_bytes(bytes(range(256)) * 20_000)
    app.kvctl("cp", str(sent), f"{service}:/tmp/file")
    size = app.kvctl("exec", "-T", service, "stat", "-c", "%s", "/tmp/file").stdout
    require(int(size) == sent.stat().st_size, f"the file in {service} has {size} bytes")
    app.kvctl("cp", f"{service}:/tmp/file", str(back))
    require(back.read_bytes() == sent.read_bytes(), f"the file from {service} differs")


def servers(*hosts: str) -> str:
    return "".join(f"  on{host}: {{<<: *base, command: \"sh -c 'echo this is on{host}; exec httpd -f -h /www'\", "
                   f"{on(host)}}}\n" for host in hosts)


@check("one-host", "up, logs, exec and cp work for a user who reaches only one host", spoils=True)
def one_host_is_enough(lab: Lab, count: int) -> str:
    lab.user.run("nft", "--file", "-", stdin="table ip far { chain out { type filter hook output priority 0; "
                 f"ip daddr {{ {lab['h1'].address}, {lab['h3'].address} }} drop; }}; }}\n")
    app = Project(lab, "far", servers("h1", "h3"))
    app.up()
    require_access(lab, app, "onh3")
    return ""


def lose_relay(lab: Lab, client: Visitor, server: Visitor) -> float:
    relay = lab[statuses(lab)["h4"]["relays"]["h5"]]
    relay.power_off()
    seconds = wait_until("another host relays", lambda: client.reaches(server.address), 90)
    relay.power_on()
    return seconds


@check("behind-nat", "two hosts behind NAT take work and reach each other, and node rm cuts one off",
       spoils=True)
def hosts_behind_nat(lab: Lab, count: int) -> str:
    lab.kvctl("tunnel", "enable")
    with host_behind_nat(lab, 4), host_behind_nat(lab, 5):
        wait_until("all hosts are connected", lambda: len(lab.ready_hosts()) == 5 and is_settled(lab), 90)
        app = Project(lab, "home", servers("h3", "h4", "h5"))
        app.up()
        public, four, five = (Visitor(app, f"on{host}") for host in ("h3", "h4", "h5"))
        for one, other in ((public, four), (five, public), (four, five), (five, four)):
            wait_until(f"{one.address} reaches {other.address}", lambda: one.reaches(other.address), 30)
        require([name for name, one in statuses(lab).items() if one["behind_nat"]] == ["h4", "h5"],
                str(statuses(lab)))
        require_access(lab, app, "onh4")
        require("behind NAT" in lab.kvctl("tunnel", "disable", check=False).stderr, "the tunnel was switched off")
        relayed = lose_relay(lab, four, five)
        subnet = five.address.rpartition(".")[0]
        lab["h5"].kill("kvagent")  # It would stop the container that must be cut off.
        lab.kvctl("node", "rm", "h5", "--force")
        cut = wait_until("no host accepts h5", lambda: all(
            subnet not in host.sh("wg show keelson-wg allowed-ips", check=False).stdout for host in lab.hosts)
            and not five.reaches(public.address) and not five.reaches(four.address), 30)
        require(four.reaches(public.address), "h4 is cut off, too")
    return f"a lost relay was replaced after {relayed:.1f} s, node rm cut a host off within {cut:.1f} s"
