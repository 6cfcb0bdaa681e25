"""Containers resolve names as they do under Docker."""

from lab.check import check
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.machine import USER_ADDRESS, Machine, python_module
from lab.project import BASE, Project, on
from lab.released import released_programs

SERVICES = f"""
  db: {{<<: *base, {on("h2")}}}
  plain:
    <<: *base
    command: sh -c "nslookup -type=a db 127.0.0.11 > /tmp/first; mv /tmp/first /tmp/done; exec sleep 100000"
    depends_on: [db]
    {on("h1")}
  own: {{<<: *base, dns: [{USER_ADDRESS}], dns_search: [own.test], dns_opt: [rotate], {on("h1")}}}
  mounted: {{<<: *base, volumes: ["/srv/resolv.conf:/etc/resolv.conf:ro"], {on("h1")}}}
"""
STUB = "127.0.0.53"


def serve_names(machine: Machine, address: str, answer: str) -> None:
    machine.start("names", *python_module("name_server"), address, answer)


def shell(project: Project, service: str, script: str) -> str:
    return project.kvctl("exec", service, "sh", "-c", script, check=False).stdout


def addresses_in(nslookup: str) -> list[str]:
    return [line.split()[-1] for line in nslookup.splitlines() if line.startswith("Address: ")]


def resolve(project: Project, service: str, name: str, server: str = "") -> list[str]:
    return addresses_in(shell(project, service, f"nslookup -type=a {name} {server}"))


def check_dockers_address(app: Project, other: Project) -> None:
    db = resolve(app, "plain", "db.")
    wait_until("the first query has ended", lambda: shell(app, "plain", "ls /tmp/done"), 30)
    first = shell(app, "plain", "cat /tmp/done")
    require(db and addresses_in(first) == db, f"db is {db}, but the first query got:\n{first}")
    other.up()
    require(resolve(app, "plain", "db.", "127.0.0.11") == db, "another project's name hides db")
    leaked = resolve(app, "plain", "secret.", "127.0.0.11")
    require(not leaked, f"a name of another project resolves to {leaked}")
    require(resolve(app, "mounted", "db.") == db, "a mounted resolv.conf does not reach 127.0.0.11")


def check_files(app: Project) -> None:
    for service, expected in (("plain", ["search corp.test", "options edns0 ndots:0", "# mine"]),
                              ("own", ["search own.test", "options rotate ndots:0", "# mine"])):
        lines = shell(app, service, "echo '# mine' >> /etc/resolv.conf; cat /etc/resolv.conf")
        require(lines.splitlines()[1:] == expected, f"resolv.conf of {service} is:\n{lines}")


@check("resolver", "127.0.0.11, dns, search domains and resolv.conf work as under Docker")
def resolver_is_dockers(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    app = Project(lab, "names", SERVICES)
    other = Project(lab, "neighbour",
                    f"  x: {{<<: *base, container_name: db, hostname: secret, {on('h1')}}}\n")
    usual = h1.path("/etc/resolv.conf").read_text()
    h1.write("/srv/resolv.conf", "nameserver 127.0.0.11\n")
    h1.write("/etc/resolv.conf", f"# the nameserver of the office\nnameserver {STUB}\n"
                                 "nameserver fe80::1%eth0\nsearch corp.test\noptions edns0\n")
    try:
        serve_names(h1, STUB, "192.0.2.53")
        serve_names(lab.user, USER_ADDRESS, "192.0.2.1")
        app.up()
        wait_until("the host's new name server is asked",
                   lambda: resolve(app, "plain", "wiki.corp.test") == ["192.0.2.53"], 15)
        require(resolve(app, "plain", "wiki") == ["192.0.2.53"], "the host's search is not used")
        require(resolve(app, "own", "wiki.corp.test") == ["192.0.2.1"], "`dns` is not used")
        check_files(app)
        h1.write("/etc/resolv.conf", usual)
        followed = wait_until("the host's previous name server is asked again",
                              lambda: resolve(app, "plain", "wiki.corp.test") == ["192.0.2.1"], 15)
        check_dockers_address(app, other)
    finally:
        h1.write("/etc/resolv.conf", usual)
        h1.kill("names")
        lab.user.kill("names")
    return f"a changed resolv.conf was followed after {followed:.1f} s"


@check("resolver-upgrade", "containers of the released agent keep running, and gain 127.0.0.11")
def old_containers_keep_resolving(lab: Lab, count: int) -> str:
    h1 = lab["h1"]
    app = Project(lab, "old", f"  db: {{<<: *base, {on('h2')}}}\n  plain: {{<<: *base, {on('h1')}}}\n")
    h1.programs = released_programs()
    try:
        h1.restart_agent()
        app.up()
    finally:
        h1.programs = lab.programs
    container = app.the("plain")["state"]["container"]
    require(not resolve(app, "plain", "db.", "127.0.0.11"), "127.0.0.11 answered before the upgrade")
    h1.restart_agent()
    wait_until("127.0.0.11 answers", lambda: resolve(app, "plain", "db.", "127.0.0.11"), 30)
    require(resolve(app, "plain", "db."), "the container's own name server fails")
    wait_until("the fix is pending", lambda: "resolv.conf" in app.kvctl("plan").stderr, 15)
    app.up()
    require(app.the("plain")["state"]["container"] == container, "the container was replaced")
    app.write("compose.yaml", BASE + f"  plain: {{<<: *base, working_dir: /tmp, {on('h1')}}}\n")
    app.up()
    require("resolv.conf" not in app.kvctl("plan").stderr, "the fix is still pending")
    return "the fix waited for the service's next change"
