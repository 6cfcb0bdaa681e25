"""What a recovery brings back besides data, and what it leaves to the user."""

from pathlib import Path

from lab import backup_targets, demo
from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.machine import python_module
from lab.project import Project
from lab.scenarios.recovery import make_default, recover
from lab.scenarios.targets import refused
from lab.web import self_signed

SITE = """\
  web: {<<: *base, command: httpd -f -h /www, x-ports: ["own.test:80/https", "private.test:80/https"]}
  reader: {<<: *base, volumes: ["/srv/maps:/maps:ro"]}
"""
DUMPED = """\
  db: {<<: *base, volumes: [rows:/rows]}
volumes:
  rows: {x-backup: {dump: [echo, row], load: [sh, -c, "cat > /rows/file; exit $CODE"]}}
"""


def serves(lab: Lab, name: str, ca: str) -> bool:
    return lab.user.run("curl", "-s", "--max-time", "5", "--cacert", ca, "--resolve", f"{name}:443:{lab['h1'].address}",
                        f"https://{name}/", check=False).returncode == 0


@scenario("recovery-settings", "webhooks, certificates and the CA come back, and no service starts on an empty host path")
def settings(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        lab.user.start("receiver", *python_module("echo_server"))
        self_signed(lab.user, "/root/own", "DNS:own.test")
        lab.kvctl("cert", "add", "/root/own.key", "/root/own.crt")
        site, gone = Project(lab, "site", SITE), Project(lab, "gone", "  db: {<<: *base, volumes: [/rows]}")
        site.up()
        gone.up()
        gone.kvctl("down")
        lab.kvctl("webhook", "add", "ops", stdin=f"http://{lab.user.address}:8000/record")
        lab.kvctl("dns", "add", "example.com", "--command", "grep -qx key", "--secret-stdin", stdin="key")
        lab.kvctl("entry", "add", "example.com")
        lab.user.write("/root/ca.crt", lab.kvctl("cert", "ca").stdout)
        lab.kvctl("service", "config", "--registrator", "on")
        lease = lab.kvctl("lease", "grant", "3600").stdout.split()[1]
        lab.kvctl("put", "--lease", lease, "/keelson/settings/_/services/mail/lost", '{"address":"192.0.2.1","port":25}')
        wait_until("the instance is exported", lambda: lab.kvctl("get", "/services/mail/lost", check=False).stdout, 60)
        lab.kvctl("put", "/services/mail/foreign", "x")
        make_default(backup_targets.directory(lab))
        saved = lab.kvctl("cluster", "backup", timeout=600)
        lab.wipe()
        first = recover(lab, check=False)
        lab.kvctl("webhook", "test", "ops")
        wait_until("the zone passes its test", lambda: "passed" in lab.kvctl("dns", "ls").stdout, 30)
        require("kvctl entry add" in first.stderr and not lab.json("entry", "ls")["entries"], "the entry address is back")
        refused(first, "/srv/maps")
        require("gone is down" in saved.stderr and "gone was down" in first.stderr, "the data of `gone` is not named")
        lab["h2"].sh("mkdir /srv/maps; echo map > /srv/maps/file")
        recover(lab)
        require(site.kvctl("exec", "reader", "cat", "/maps/file").stdout == "map\n", "the reader lacks its files")
        wait_until("both names have a certificate that was trusted before",
                   lambda: serves(lab, "own.test", "/root/own.crt") and serves(lab, "private.test", "/root/ca.crt"), 90)
        exported = lab.kvctl("get", "/services/mail/", "--prefix", "--keys-only").stdout.split()
        require(exported == ["/services/mail/foreign"], f"the export has {exported}")
    return ""


@scenario("recovery-owners", "shares and confinements come back, and a confined application loads its dump")
def owners(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        make_default(backup_targets.directory(lab))
        lab.kvctl("role", "add", "ci")
        lab.kvctl("role", "grant-app", "ci", "shop", "deploy", "--confined")
        network = "networks: {default: {name: common}}\n"
        shop = Project(lab, "shop", DUMPED + network, CODE="0")
        shop.up()
        Project(lab, "guest", "  c: {<<: *base}\n" + network).up()
        lab.kvctl("share", "rm", "network", "common", "guest")
        lab.kvctl("cluster", "backup", timeout=600)
        lab.wipe()
        recover(lab)
        require(shop.kvctl("exec", "db", "cat", "/rows/file").stdout == "row\n", "the dump is not loaded")
        shares = lab.json("share", "ls")["shares"]
        require([(one["owner"], one["in_use"]) for one in shares] == [("shop", True)], f"the shares are {shares}")
        refused(Project(lab, "shop", "  db: {<<: *base, privileged: true}\n").up(check=False), "is confined")
    return ""


@scenario("recovery-load", "the manual's steps recover a dump whose `load` command fails")
def failing_load(programs: Path) -> str:
    with Lab(programs) as lab:
        demo.make_images(lab)
        make_default(backup_targets.directory(lab))
        project = Project(lab, "dumped", DUMPED, CODE="1")
        project.up()
        lab.kvctl("cluster", "backup", timeout=600)
        lab.wipe()
        require(recover(lab, check=False).returncode == 1, "the recovery ignores the failed load")
        project.set(CODE="0")
        project.up("--no-start")
        lab.kvctl("volume", "restore", "dumped_rows", timeout=600)
        project.kvctl("start")
        recover(lab)
        require(project.kvctl("exec", "db", "cat", "/rows/file").stdout == "row\n", "the dump is not loaded")
    return ""
