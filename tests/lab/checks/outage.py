"""What a cluster reports when its store fails."""

import json
import re

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.machine import python_module
from lab.project import Project, on

STALE_LISTINGS = ("ls", "ps -p idle", "node ls", "volume ls", "ingress ls", "cert ls", "service ls")
OTHER_LISTINGS = ("rollout status -p idle", "events --since 1h", "webhook ls", "share ls", "network ls",
                  "why -p idle idle", "images -p idle", "compose ls", "compose -p idle ps", "volume ls --deleted",
                  "backup-target ls", "identity list", "member list", "user list")


@check("outage", "a lost quorum reaches a webhook, fails /health and stops the heartbeat")
def outage(lab: Lab, _: int) -> str:
    survivor, lost = lab["h1"], (lab["h2"], lab["h3"])
    receiver = f"http://{lab.user.address}:8000"

    def health() -> str:
        return lab.user.run("curl", "--silent", "--insecure", "--output", "/dev/null", "--write-out", "%{http_code}",
                            f"{survivor.client_url}/health").stdout

    def alerts() -> list[str]:
        return [json.loads(line)["status"] for line in lab.user.news("receiver").splitlines() if '"no-quorum"' in line]

    def heartbeats() -> int:
        return lab.user.news("receiver").splitlines().count("heartbeat")

    lab.user.start("receiver", *python_module("echo_server"))
    wait_until("the receiver listens", lambda: lab.get(receiver) is not None, 30)
    lab.kvctl("webhook", "add", "ops", stdin=f"{receiver}/record")
    lab.kvctl("webhook", "add", "alive", "--type", "heartbeat", stdin=f"{receiver}/beat")
    require(health() == "200", "/health needs a certificate")

    for host in lost:
        host.kill("kvagent")
        host.kill("kvd")
    survivor.kill("kvagent")
    survivor.start_agent()
    before = heartbeats()
    (lab.directory / "keelson-agent_1_amd64.deb").touch()
    refused = lab.kvctl("node", "add", lost[0].address, "--packages", lab.directory, check=False).stderr
    require("kvctl doctor" in refused and "--serializable" not in refused, refused)
    seconds = wait_until("the alert arrives", lambda: alerts() == ["firing"], 120, 1)
    listed = lab.kvctl("volume", "ls", check=False).stderr
    require("the store has no majority" in listed, listed)
    require(health() == "503", "/health passes without a quorum")
    require(heartbeats() == before, "the heartbeat continues without a quorum")

    for host in lost:
        host.start_member()
        host.start_agent()
    wait_until("the alert ends", lambda: alerts() == ["firing", "resolved"], 90, 1)
    wait_until("the heartbeat returns", lambda: heartbeats() > before, 30, 1)
    events = lab.kvctl("events", "--since", "10m").stdout
    require("[alert no-quorum]" in events, events)
    require("/record" not in survivor.news("kvagent"), "the log has the URL")
    for name in ("ops", "alive"):
        lab.kvctl("webhook", "rm", name)
    lab.user.kill("receiver")
    lab.wait_until_ready()
    return f"alert after {seconds:.0f} s"


@check("exec-refused", "`exec` claims no effect if the agent refuses the connection, but a partial `kill` does")
def exec_refused(lab: Lab, _: int) -> str:
    project = Project(lab, "idle", f"  idle: {{<<: *base, {on('h2')}}}\n  other: {{<<: *base, {on('h1')}}}\n")
    project.up()
    lab["h2"].kill("kvagent")
    done = project.kvctl("exec", "idle", "true", check=False)
    partial = project.kvctl("kill", "--signal", "CONT", check=False)
    copied = project.kvctl("cp", "idle:/etc/hostname", "-", check=False)
    lab["h2"].start_agent()
    lab["h2"].wait_for_agent()
    require(done.returncode not in (0, 5) and "may have" not in done.stderr and "node ls" in done.stderr, done.stderr)
    require(partial.returncode == 5, f"exit code {partial.returncode}: {partial.stderr}")
    require(copied.returncode == 4 and "h2" in copied.stderr, f"exit code {copied.returncode}: {copied.stderr}")
    return ""


@check("pinned-lost", "commands on a service that waits for a lost host name that host", spoils=True)
def pinned_lost(lab: Lab, _: int) -> str:
    project = Project(lab, "pinned", f"  db: {{<<: *base, {on('h3')}}}\n")
    project.up()
    lab["h3"].power_off()
    wait_until("the service is unplaced", lambda: "fits on no host" in lab.kvctl("ls", check=False).stdout, 90, 1)
    for command, words, code in (("exec", ["db", "true"], 4), ("rollout status", ["--wait"], 1), ("down", [], 0)):
        done = project.kvctl(command, *words, check=False)
        require(done.returncode == code and "h3 is lost" in done.stderr, f"{command}: {done.returncode} {done.stderr}")
    return ""


@check("stop-lost", "both forms of `stop` warn that a container of a lost host may still run", spoils=True)
def stop_lost(lab: Lab, _: int) -> str:
    project = Project(lab, "data", f"  db: {{<<: *base, volumes: [rows:/rows], {on('h3')}}}\nvolumes: {{rows: {{}}}}\n")
    project.up()
    lab["h3"].power_off()
    wait_until("the host is lost", lambda: lab.ready_hosts() == ["h1", "h2"], 60, 1)
    for words in (("compose", "-p", "data", "stop"), ("stop", "-p", "data")):
        said = lab.kvctl(*words).stderr
        require("h3 is lost, so containers of db may run there" in said, f"{words}: {said}")
    return ""


@check("listings-in-outage", "with two of three hosts off, each listing names the lost quorum", spoils=True)
def listings_in_outage(lab: Lab, _: int) -> str:
    Project(lab, "idle", f"  idle: {{<<: *base, {on('h1')}}}\n").up()
    for name in ("h2", "h3"):
        lab[name].power_off()
    wrong = []
    for command in STALE_LISTINGS + OTHER_LISTINGS:
        done = lab.kvctl(*command.split(), check=False)
        is_named = re.search("no majority|no quorum|a quorum needs|no leader", done.stderr)
        if not is_named or (command in STALE_LISTINGS and done.returncode == 4):
            wrong.append(f"{command} exits with {done.returncode}: {done.stderr}")
    require(not wrong, "\n".join(wrong))
    return ""


@check("revoked-sender", "a host that is revoked while cut off ends its alert, and forgets the webhooks", spoils=True)
def revoked_sender(lab: Lab, _: int) -> str:
    def has_url() -> bool:
        return "/record" in lab["h3"].run("cat", "/run/kvagent/webhooks.json", check=False).stdout

    def alerts() -> list[str]:
        return [json.loads(line)["status"] for line in lab.user.news("hooks").splitlines() if '"no-quorum"' in line]

    def cut(action: str) -> None:
        for other in ("h1", "h2"):
            lab["h3"].run("ip", "route", action, "blackhole", lab[other].address)

    lab.user.start("hooks", *python_module("echo_server"))
    lab.kvctl("webhook", "add", "ops", stdin=f"http://{lab.user.address}:8000/record", check=False)
    wait_until("the host has the URL", has_url, 30, 1)
    lab["h3"].kill("kvd")
    cut("add")
    wait_until("the alert arrives", lambda: alerts() == ["firing"], 120, 1)
    lab.kvctl("identity", "revoke", "h3")
    cut("del")
    wait_until("the alert ends", lambda: alerts() == ["firing", "resolved"], 60, 1)
    wait_until("the host forgets the URL", lambda: not has_url(), 60, 1)
    return ""
