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


def version_of(site: Provider) -> str:
    """Requires that all packages and all running agents have one version."""
    found: set[str] = {one["info"]["version"] for one in site.json("node", "ls")["nodes"]}
    for machine in site.machines:
        found.update(machine.run("dpkg-query", "--show", "--showformat=${Version} ", "keelson-*").stdout.split())
    require(len(found) == 1, f"the machines have the versions {found}")
    site.require_cluster(hosts="h1 h2 h3", members="h1 h2 h3")
    return found.pop()


def unchanging(site: Provider) -> tuple[object, ...]:
    settings = [machine.path("/etc/keelson/kvd.yaml").read_text() for machine in site.machines]
    return site.containers(), listening_ports(site), settings


def roll_back_without_any_member(site: Provider) -> None:
    """The new kvd has passed the upgrade's checks, and fails later on all members."""
    for machine in site.machines:
        machine.sh("systemctl stop kvd; cp /bin/false /usr/bin/kvd; systemctl --no-block start kvd")
    site.require_refusal(["cluster", "restore-quorum", "--yes", *logins(site)], "--rollback")
    site.require_refusal(["upgrade", "--rollback"], "name all machines")
    site.kvctl("upgrade", "--rollback", *logins(site))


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
        with shop.ledger.ordering():
            shop.ledger.wait_for_orders()
            before = unchanging(site)
            site.require_refusal(["upgrade", "--packages", str(broken), "--wait-timeout", "20s"],
                                 "this build is broken", f"runs keelson-server {old} again")
            require(version_of(site) == old, "the broken build has stayed")
            for flags in ([], ["--rollback"], ["--rollback"], []):
                say(f"kvctl upgrade {' '.join(flags)}")
                site.kvctl("upgrade", *flags)
                require((version_of(site) == old) == bool(flags), "the machines have the wrong version")
                shop.ledger.wait_for_orders()
                require(unchanging(site) == before, "a container, a port or a setting has changed")
                # A machine that has joined after the upgrade has saved nothing either.
                site.machines[2].run("rm", "-rf", "/var/lib/keelson-rollback")
            roll_back_without_any_member(site)
            require(version_of(site) == old, "the rollback without a quorum is not complete")
            site.kvctl("upgrade")
            refuse_after_finalize(site)
            require(site.containers() == before[0], "a container was replaced")
        shop.require_no_errors()
        return f"{shop.verify_ledger()} orders, none failed"
