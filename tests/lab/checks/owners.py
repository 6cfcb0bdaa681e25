"""Deployers who may change only their own application."""

import json

from lab.check import check
from lab.checks.people import Person, authentication
from lab.cluster import Lab
from lab.commands import require
from lab.project import Project

OWNER = """\
  db: {<<: *base, volumes: [rows:/data], configs: [page]}
volumes: {rows: {}}
configs: {page: {content: page of the owner}}
"""
JOINS = "  c: {<<: *base, networks: [n]}\nnetworks: {n: {name: landlord_default, external: true}}\n"


def deploys(person: Person, project: Project, refusal: str = "") -> None:
    done = person.kvctl("up", "--wait-timeout", "60", "-f", project.directory / "compose.yaml")
    require(done.returncode == (1 if refusal else 0) and refusal in done.stderr, f"expected {refusal or 'success'}: {done}")


def reports_of_hosts(lab: Lab, since: int) -> str:
    """Returns what the hosts had reported at each revision from this one until now."""
    now = lab.json("get", "/keelson/hosts/", "--prefix", "--keys-only")["header"]["revision"]
    return "".join(lab.kvctl("get", "/keelson/hosts/", "--prefix", f"--rev={revision}").stdout
                   for revision in range(since, now + 1))


@check("owners", "a deployer uses the volume or network of another application only once it is shared")
def owners(lab: Lab, count: int) -> str:
    Project(lab, "landlord", OWNER).up()
    departed = Project(lab, "departed", OWNER)
    departed.up()
    departed.kvctl("down", "--volumes")
    with authentication(lab, "lodger") as people:
        dan = people["dan"]
        mounts = "  c: {<<: *base, volumes: [x:/x]}\nvolumes: {x: {name: landlord_rows}}\n"
        deploys(dan, Project(lab, "lodger", mounts), "the volume landlord_rows belongs to landlord")
        deploys(dan, Project(lab, "lodger", mounts.replace("landlord", "departed")), "departed_rows belongs to departed")
        denied = dan.kvctl("down", "--volumes", "-p", "landlord")
        require("the application landlord" in denied.stderr, f"the refusal names no application: {denied}")
        lodger = Project(lab, "lodger", JOINS)
        deploys(dan, lodger, "kvctl share add network landlord_default lodger")
        share = ("network", "landlord_default", "lodger")
        require(dan.kvctl("share", "add", *share).returncode != 0, "the guest has shared the network itself")
        require(dan.kvctl("del", "/keelson/files/", "--prefix").returncode != 0, "a deployer has deleted the files")
        lab.kvctl("share", "add", *share)
        deploys(dan, lodger)
        listed = json.loads(dan.kvctl("share", "ls", "-o", "json").stdout)["shares"]
        require(any(one["owner"] == "landlord" and one["in_use"] for one in listed), f"the share is not listed: {listed}")
        require("keeps using" in lab.kvctl("share", "rm", *share).stderr, "no warning that the use goes on")
        failing = "  c: {<<: *base, healthcheck: {test: 'echo private; false', interval: 1s, retries: 1}}\n"
        since = lab.json("get", "/keelson/hosts/", "--prefix", "--keys-only")["header"]["revision"]
        deploys(dan, Project(lab, "lodger", failing), "the health check fails: private")
        public = reports_of_hosts(lab, since)
        require("check fails: ..." in public and "private" not in public, f"all users can read the output: {public}")
    return "refused, shared and listed"


@check("confined", "a confined application gets a host path only as an admin's exception")
def confined(lab: Lab, count: int) -> str:
    grant = ("role", "grant-app", "dans", "caged", "deploy")
    reads = OWNER.replace("rows:/data", "rows:/data, ./state:/state, '/srv/caged:/media:ro'")
    with authentication(lab, "caged") as people:
        dan = people["dan"]
        lab.kvctl(*grant, "--confined")
        deploys(dan, Project(lab, "caged", OWNER))
        deploys(dan, Project(lab, "caged", reads), "may not use /srv/caged:ro;")
        require(dan.kvctl(*grant, "--confined=false").returncode != 0, "the deployer has lifted the confinement")
        lab.kvctl(*grant, "--confined", "--allow", "/srv/caged:ro")
        deploys(dan, Project(lab, "caged", reads))
        require("caged (allows /srv/caged:ro)" in dan.kvctl("role", "get", "dans").stdout, "the role shows no confinement")
        narrowed = lab.kvctl(*grant, "--confined", "--allow", "none", check=False)
        require("add --allow /srv/caged:ro" in narrowed.stderr, f"an exception in use was removed: {narrowed}")
        lab.kvctl(*grant, "--confined=false")
    return "refused, and then allowed"
