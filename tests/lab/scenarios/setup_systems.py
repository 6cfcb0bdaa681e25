"""kvctl init on machines with other installers, other tools and firewalls."""

import re
from pathlib import Path

from lab.check import scenario
from lab.commands import require, wait_until
from lab.rented import Provider, RentedMachine, provider
from lab.systems import BOOKWORM, INSTALL, TRIXIE, WITH_DNF, WITHOUT_APT

# Stands in for ssh, and kills kvctl once it probes the ports.
KILLING_SSH = """#!/bin/bash
grep -aq "^{ 'listen'" /dev/stdin || exec /usr/bin/ssh "$@"
kill -KILL $PPID
"""


def withheld(package: str) -> str:
    return f"Package: {package}\nPin: version *\nPin-Priority: -1\n"


@scenario("init-without-apt", "a machine without a package manager and Perl gets the tarball, and returns after a power loss")
def init_without_apt(programs: Path) -> str:
    with provider(programs, 0) as site:
        machine = site.rent(WITHOUT_APT)
        machine.run("mv", "/usr/bin/wg", "/root")
        site.require_refusal(["init", machine.login], "install wireguard-tools first")
        machine.run("mv", "/root/wg", "/usr/local/bin")
        printed = site.kvctl("init", machine.login).stderr
        require("backups do not work on h1 until you install restic" in printed, f"init does not warn:\n{printed}")
        site.power_cycle()
        require("installing" not in site.kvctl("init", machine.login).stderr, "a repeated init installs again")
        site.require_cluster(hosts="h1", members="h1")
        return ""


@scenario("init-with-dnf", "a machine with dnf gets the RPM packages")
def init_with_dnf(programs: Path) -> str:
    with provider(programs, 0) as site:
        machine = site.rent(WITH_DNF)
        site.kvctl("init", machine.login)
        machine.run("rpm", "--query", "keelson-server", "keelson-agent", "keelson-client")
        require("installing" not in site.kvctl("init", machine.login).stderr, "a repeated init installs again")
        site.require_cluster(hosts="h1", members="h1")
        return ""


@scenario("init-after-failure", "a failed installation leaves no file of ours, and the next run needs no optional tool")
def init_after_failure(programs: Path) -> str:
    with provider(programs, 0) as site:
        machine = site.rent(TRIXIE)
        machine.write("/etc/apt/preferences", withheld("nftables") + "\n" + withheld("restic"))
        site.require_refusal(["init", machine.login], "apt failed", "nftables")
        for path in ("/var/cache/keelson", "/etc/systemd/system/kvd.service.d/member.conf"):
            require(not machine.path(path).exists(), f"the failed run has left {path}")
        machine.write("/etc/apt/preferences", withheld("restic"))
        require("install restic" in site.kvctl("init", machine.login).stderr, "init does not name the missing tool")
        site.require_cluster(hosts="h1", members="h1")
        machine.run("docker", "ps")
        return ""


def rules_of(machine: RentedMachine) -> str:
    script = "ufw show added || { firewall-cmd --list-all; firewall-cmd --permanent --list-all; }"
    return machine.run("sh", "-ec", script, timeout=300).stdout


def require_closed_to_user(site: Provider, machine: RentedMachine) -> None:
    for port in (22, 2379, 2380, 7600):
        done = site.user.run("timeout", "3", "bash", "-c", f": </dev/tcp/{machine.address}/{port}", check=False)
        require((done.returncode == 0) == (port == 22), f"port {port} of {machine.name}:\n{rules_of(machine)}")


def abandon_node_add(site: Provider, new: RentedMachine, *others: RentedMachine) -> None:
    words = ["node", "add", new.login, "--open-firewall"]
    before = [rules_of(machine) for machine in others]
    new.write("/etc/apt/preferences", withheld("nftables"))
    site.require_refusal(words, "apt failed")
    new.run("rm", "/etc/apt/preferences")
    require([rules_of(machine) for machine in others] == before, "a failed command has left rules behind")

    site.user.write("/usr/local/sbin/ssh", KILLING_SSH, 0o755)
    site.kvctl(*words, check=False)
    site.user.run("rm", "/usr/local/sbin/ssh")
    for machine in others:
        require(new.address in rules_of(machine), f"{machine.name} was not open for the probes")
        machine.run("systemctl", "kill", "--kill-whom=main", "keelson-probe-firewall")  # The five minutes are over.
    wait_until("the rules of a killed command are gone",
               lambda: [rules_of(machine) for machine in others] == before, 120, 2)


@scenario("init-firewalls", "the rules for ufw and firewalld admit only the cluster's machines, as they come and go")
def init_firewalls(programs: Path) -> str:
    with provider(programs, 0) as site:
        h1, h2, h3 = site.rent(BOOKWORM), site.rent(TRIXIE), site.rent(BOOKWORM)
        h1.run("sh", "-ec", f"{INSTALL} ufw; ufw allow 22/tcp; ufw --force enable", timeout=900)
        h2.run("sh", "-ec", f"{INSTALL} firewalld; systemctl enable --now firewalld", timeout=900)
        words = ["init", h1.login, h2.login]
        site.require_refusal(words, f"ufw allow from {h2.address}", f"source address={h1.address}",
                             "h1 cannot reach", "h2 cannot reach")
        site.kvctl(*words, "--open-firewall")
        site.power_cycle()
        require(not re.search("ufw|firewall-cmd", site.kvctl(*words).stderr), "a rule has not outlasted the restart")

        abandon_node_add(site, h3, h1, h2)
        site.kvctl("node", "add", h3.login, "--open-firewall")
        site.require_cluster(hosts="h1 h2 h3", members="h1 h2 h3")
        for machine in (h1, h2):
            require_closed_to_user(site, machine)

        site.kvctl("node", "rm", "h3", "--force")
        for machine, peer in ((h1, h2), (h2, h1)):
            rules = rules_of(machine)
            require(peer.address in rules and h3.address not in rules, f"the rules of {machine.name} are:\n{rules}")
        return ""


@scenario("init-sudo-rs", "init asks for the password that sudo-rs needs")
def init_sudo_rs(programs: Path) -> str:
    with provider(programs, 0) as site:
        machine = site.rent(TRIXIE)
        machine.run("sh", "-ec", f"{INSTALL} sudo-rs; ln -s /usr/bin/sudo-rs /usr/local/bin/sudo", timeout=900)
        machine.sh("useradd -m -G sudo ann; cp -r /root/.ssh ~ann; chown -R ann ~ann; echo ann:secret | chpasswd")
        machine.write("/etc/sudoers", "%sudo ALL=(ALL) ALL\n", 0o440)
        words = ["init", "--dry-run", f"ann@{machine.address}"]
        site.require_refusal(words, "sudo needs a password")
        site.user.run("kvctl", *words, "--packages", site.directory, stdin="secret\n", timeout=300)
        return ""
