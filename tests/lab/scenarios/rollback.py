"""kvctl upgrade from the packages of the previous release, and the way back."""

import shutil
from pathlib import Path

from lab.check import scenario
from lab.commands import require, say, wait_until
from lab.registry import start_registry
from lab.released import PREVIOUS, released_packages, released_programs
from lab.rented import Provider, provider
from lab.scenarios.setup import logins
from lab.scenarios.setup_by_hand import break_server, listening_ports, repack
from lab.shop import Shop
from lab.systems import TRIXIE


def version_of(site: Provider) -> str:
    """Requires that all packages and all running agents have one version."""
    found: set[str] = {one["info"]["version"] for one in site.json("node", "ls")["nodes"]}
    for machine in site.machines:
        found.update(machine.run("dpkg-query", "--show", "--showformat=${Version} ", "keelson-*").stdout.split())
    require(len(found) == 1, f"the machines have the versions {found}")
    site.require_cluster(hosts="h1 h2 h3", members="h1 h2 h3")
    require(all(one.run("systemctl", "is-active", "keelson-lease", check=False).returncode for one in site.machines),
            "a machine still renews the lease in place of its agent")
    return found.pop()


def unchanging(site: Provider) -> tuple[object, ...]:
    settings = [machine.path("/etc/keelson/kvd.yaml").read_text() for machine in site.machines]
    return site.containers(), listening_ports(site), settings


def roll_back_without_any_member(site: Provider, version: str) -> None:
    """The new kvd has passed the upgrade's checks, and fails later on all members."""
    for machine in site.machines:
        machine.sh("systemctl stop kvd; cp /bin/false /usr/bin/kvd; systemctl --no-block start kvd")
    site.require_refusal(["cluster", "restore-quorum", "--yes", *logins(site)], "--rollback")
    site.require_refusal(["upgrade", "--rollback"], "name all machines")
    site.kvctl("upgrade", "--rollback", "--to", version, *logins(site))


def slow_down_agents(site: Provider) -> None:
    """Each restart then outlasts the host's lease."""
    for machine in site.machines:
        machine.write("/etc/systemd/system/kvagent.service.d/slow.conf", "[Service]\nExecStartPre=sleep 12\n")
        machine.run("systemctl", "daemon-reload")


def fail_an_upgrade(site: Provider, broken: Path) -> None:
    present = version_of(site)
    site.require_refusal(["upgrade", "--packages", str(broken), "--wait-timeout", "20s"],
                         "this build is broken", f"runs keelson-server {present} again")
    require(version_of(site) == present, "the broken build has stayed")
    site.kvctl("upgrade", "--rollback")
    require(version_of(site) == present, "the rollback has taken back the upgrade before the failed one")


def refuse_after_finalize(site: Provider) -> None:
    site.kvctl("upgrade", "--finalize")
    site.require_refusal(["upgrade", "--rollback"], "is finalized")
    for machine in site.machines[:2]:
        machine.run("systemctl", "stop", "kvd")
    site.require_refusal(["upgrade", "--rollback", "--wait-timeout", "20s"], "may be finalized")
    wait_until("the members serve", lambda: site.kvctl("endpoint", "health", check=False).returncode == 0, 60)


@scenario("init-rollback", f"an upgrade from {PREVIOUS}, its rollback and the upgrade again lose no order or container")
def rollback(programs: Path) -> str:
    with provider(programs, 3) as site:
        start_registry(site.user)
        site.user.start_engine()
        former = shutil.copytree(released_packages(), site.directory / PREVIOUS)
        site.user.install(released_programs(PREVIOUS) / "kvctl")
        site.kvctl("init", "--packages", former, *logins(site))
        shutil.rmtree(former)
        shop = Shop(site)
        shop.up()
        site.user.install(programs / "kvctl")
        old = version_of(site)
        site.require_refusal(["upgrade", "--rollback"], "no upgrade to roll back")
        broken = repack(site, "9.0.0", break_server)
        slow_down_agents(site)
        with shop.ledger.ordering():
            shop.ledger.wait_for_orders()
            before = unchanging(site)
            fail_an_upgrade(site, broken)
            for flags in ([], ["--rollback"], ["--rollback"], []):
                say(f"kvctl upgrade {' '.join(flags)}")
                site.kvctl("upgrade", *flags)
                require((version_of(site) == old) == bool(flags), "the machines have the wrong version")
                shop.ledger.wait_for_orders()
                require(unchanging(site) == before, "a container, a port or a setting has changed")
                # A machine that has joined after the upgrade has saved nothing either.
                site.machines[2].run("rm", "-rf", "/var/lib/keelson-rollback")
            fail_an_upgrade(site, broken)
            roll_back_without_any_member(site, old)
            require(version_of(site) == old, "the rollback without a quorum is not complete")
            site.kvctl("upgrade")
            refuse_after_finalize(site)
            require(site.containers() == before[0], "a container was replaced")
        shop.require_no_errors()
        return f"{shop.verify_ledger()} orders, none failed"


@scenario("init-rollback-mixed", f"a rollback to {PREVIOUS} refuses a machine with Debian 13, and can leave it out")
def rollback_with_a_newer_system(programs: Path) -> str:
    with provider(programs, 2) as site:
        first, second = site.machines
        site.user.install(released_programs(PREVIOUS) / "kvctl")
        site.kvctl("init", "--packages", shutil.copytree(released_packages(), site.directory / PREVIOUS), first.login)
        site.user.install(programs / "kvctl")
        old = first.run("dpkg-query", "--show", "keelson-*").stdout
        site.kvctl("upgrade")
        site.kvctl("node", "add", second.login, site.rent(TRIXIE).login)
        new = version_of(site)
        for flags in (["--dry-run"], []):
            site.require_refusal(["upgrade", "--rollback", *flags], "h3 cannot install", "name the other machines")
        require(version_of(site) == new, "a refused rollback has changed a package")
        site.kvctl("upgrade", "--rollback", first.login, second.login)
        for machine in (first, second):
            require(machine.run("dpkg-query", "--show", "keelson-*").stdout == old, f"{machine.name} is not back")
        site.kvctl("endpoint", "health")
        return ""
