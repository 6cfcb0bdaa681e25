"""The released version is set up as docs/start/setup-by-hand.md says, and `kvctl upgrade` then upgrades it."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

from manual import Page

from lab.check import scenario
from lab.commands import REPOSITORY, require, run, say, wait_until
from lab.registry import start_registry
from lab.released import RELEASED, released_packages, released_programs
from lab.rented import Provider, provider
from lab.shop import Shop

PROGRAMS = {"server": "kvd", "agent": "kvagent", "client": "kvctl"}


def repack(site: Provider, version: str, change: Callable[[str, Path], None]) -> Path:
    """Returns a directory with today's packages, changed and under another version."""
    target = site.directory / version
    target.mkdir()
    for part in PROGRAMS:
        (package,) = site.directory.glob(f"keelson-{part}_*.deb")
        root = target / part
        run("dpkg-deb", "--raw-extract", package, root)
        control = root / "DEBIAN/control"
        control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
        change(part, root)
        run("dpkg-deb", "-Znone", "--build", root, target)
    return target


def make_released(part: str, root: Path) -> None:
    program = PROGRAMS[part]
    run("strip", "-o", root / "usr/bin" / program, released_programs() / program)
    # The released programs need shared libraries, on which today's packages do not depend.
    (previous,) = released_packages().glob(f"keelson-{part}_*.deb")
    needed = run("dpkg-deb", "--field", previous, "Depends").stdout.strip()
    control = root / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Depends: .*", f"Depends: {needed}", control.read_text()))
    if part == "client":
        return
    files = {f"{part}/{script}": f"DEBIAN/{script}" for script in ("postinst", "prerm", "postrm")}
    for source, path in {**files, f"{program}.service": f"usr/lib/systemd/system/{program}.service"}.items():
        (root / path).write_text(run("git", "-C", REPOSITORY, "show", f"{RELEASED}:deploy/package/{source}").stdout)


def break_server(part: str, root: Path) -> None:
    if part == "server":
        (root / "usr/bin/kvd").write_text("#!/bin/sh\necho this build is broken\nexit 1\n")


def follow_manual(site: Provider, packages: Path, omit: str = "") -> None:
    """The page is one shell session on the user's computer."""
    script = "\n".join(Page(str(REPOSITORY / "docs/start/setup-by-hand.md")).lines).replace(omit, "")
    site.user.run("env", f"--chdir={packages}", "bash", "-eo", "pipefail", "-c",
                  script.replace("10.0.0.", "10.99.0.1"), timeout=1200)
    wait_until("the hosts are ready", lambda: site.kvctl("node", "ls").stdout.count(" ready ") == 3, 120)


@scenario("init-by-hand", "the page on the set-up by hand works as printed")
def by_hand(programs: Path) -> str:
    with provider(programs, 3) as site:
        follow_manual(site, site.directory)
        site.require_cluster(hosts="h1 h2 h3", members="h1 h2 h3")
        wait_until("the hosts encrypt", lambda: site.kvctl("tunnel", "status", check=False).stdout.count(" yes ") == 3, 60)
        site.require_refusal(["init", site.machines[0].login], "set up here by hand")
        return ""


@scenario("init-upgrade", f"kvctl upgrade stops at a broken build, and takes {RELEASED} to today under load")
def upgrade(programs: Path) -> str:
    with provider(programs, 3) as site:
        start_registry(site.user)
        site.user.start_engine()
        version = run(released_programs() / "kvagent", "--version").stdout.split()[-1]
        released = repack(site, version, make_released)
        site.user.install(released_programs() / "kvctl")
        follow_manual(site, released, omit="kvctl tunnel enable")
        shop = Shop(site)
        shop.up()
        site.user.install(programs / "kvctl")
        words = ["upgrade", *(machine.login for machine in site.machines)]
        with shop.ledger.ordering():
            shop.ledger.wait_for_orders()
            before = site.containers(), listening_ports(site)
            say("upgrading to a broken build, and then to today's")
            broken = repack(site, f"{version}.1", break_server)
            site.require_refusal([*words, "--packages", str(broken), "--wait-timeout", "15s"],
                                 "stopped at keelson-server on h1", "this build is broken")
            shutil.rmtree(broken)
            require(site.machines[1].run("dpkg-query", "--show", "keelson-server").stdout.split()[1] == version,
                    "the upgrade went on after a failure")
            today = site.json("upgrade", *reversed(words[1:]))["version"]
            shop.ledger.wait_for_orders()
        shop.ledger.require_no_errors()
        require((site.containers(), listening_ports(site)) == before, "a container or a port has changed")
        require({one["info"]["version"] for one in site.json("node", "ls")["nodes"]} == {today}, "an agent is old")
        site.require_refusal([*words, "--packages", str(released)], "downgrade")
        return f"{shop.verify_ledger()} orders, none failed"


def listening_ports(site: Provider) -> set[str]:
    return {f"{machine.name} {fields[0]} {fields[4]}" for machine in site.machines
            for fields in map(str.split, machine.run("ss", "-Hlntu").stdout.splitlines())}
