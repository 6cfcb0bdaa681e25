"""The console in Chromium, on real hosts. tests/console has the tests that need only a store."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from console.browser import MARKUP, Browser, Keys, serve
from lab.check import check
from lab.checks.people import authentication
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project, on

SERVICES = f"""
  web:
    <<: *base
    command: [sh, -c, "echo '{MARKUP}'; echo ${{GREETING}}; ${{THEN}}"]
    depends_on: [db, cache]
    deploy: {{replicas: 2}}
  cache:
    <<: *base
    depends_on: [db]
  db:
    <<: *base
    command: sh -c "echo accepting connections; exec sleep 100000"
    healthcheck: {{test: "test -e ${{READY}}", interval: 1s, start_period: 10m}}
    volumes: ["rows:/data"]
    {on("h3")}
  report:
    <<: *base
    command: "true"
    x-schedule: "@yearly"
volumes:
  rows: {{}}
"""
CALL = """return import("/api.js").then(({ call }) => call(...arguments))"""
# The result is the message of the error.
STREAM = """return import("/api.js").then(({ stream }) => stream(...arguments, AbortSignal.timeout(25000), () => {}))
    .then(() => "success", (error) => error.message)"""


def project(lab: Lab, name: str, ready: str = "/data") -> Project:
    return Project(lab, name, SERVICES, GREETING="hello", THEN="exec sleep 100000", READY=ready)


@contextmanager
def console_of(lab: Lab, *environment: str) -> Iterator[Browser]:
    with lab.user.forwarded_port() as port, serve(*lab.user.inside("env", *environment, "kvctl"), port=port) as url, \
            Browser() as page:
        page.sign_in(url)
        yield page
        require(not (errors := page.errors()), f"the browser reports {errors}")


def open_terminal(page: Browser, container: str) -> None:
    page.click("Terminal")
    page.fill("Container", container)
    page.click("Connect")


def watch_deploy(page: Browser, app: Project) -> None:
    """The rollout waits for a file, which the console's terminal creates."""
    page.click("Applications")
    with ThreadPoolExecutor() as pool:
        deployed = pool.submit(app.up)
        page.click(app.name)
        page.sees("rolling out", within=".heading")
        page.sees("running", within=".card:last-child")
        page.inspect("rollout")
        open_terminal(page, "db 1 on h3")
        page.sees("#", within=".terminal")
        page.press(f"ls /; echo '{MARKUP}'$((6 * 8", Keys.BACKSPACE, "7)); touch /data/ready", Keys.ENTER)
        page.sees(f"{MARKUP}42", within=".terminal")
        page.inspect("terminal")
        page.press("vi unsaved", Keys.ENTER)
        page.sees("- unsaved", within=".terminal")
        deployed.result()
    page.click("Services", "Why")
    page.sees("4 of 4 ready", within=".heading")
    page.sees("could have one more")
    page.inspect("services")
    wait_until("the editor has ended", lambda: "unsaved" not in app.kvctl("exec", "db", "ps").stdout, 30)


def find_failure(page: Browser, app: Project) -> None:
    app.set(GREETING="No such table", THEN="exit 3")
    require(app.up(check=False).returncode == 1, "the broken release was deployed")
    page.sees("release 3 of journal has failed")
    page.sees("rolled back\nrelease 2", within=".heading")
    page.click("Logs")
    page.sees(MARKUP, within=".log")
    page.sees("accepting connections", within=".log")
    page.inspect("logs")
    page.fill("Search", "no SUCH" + Keys.ENTER)
    page.sees("No such", within="mark")
    require("accepting" not in page.text(".log"), "the search shows other lines")
    page.click("Releases")
    page.sees("exit 3", within="ins")
    page.inspect("releases")


def scale_and_restart(page: Browser, app: Project) -> None:
    page.click("Services", "Scale db")
    page.press("2", Keys.ENTER)
    page.sees("Nothing was changed: confirm that the replicas can share the volume")
    page.inspect("shared-volume")
    page.click("Cancel", "Scale web")
    page.fill("Replicas", "3" + Keys.ENTER)
    page.sees("5 of 5 ready", within=".heading")
    before = app.the("cache")["id"]
    page.click("Restart cache", "Restart")
    wait_until("cache is replaced", lambda: before not in [one["id"] for one in app.containers()], 60)


@check("console-releases", "the console shows a deploy and why a release failed; it rolls back, scales and restarts")
def releases(lab: Lab, _: int) -> str:
    app = project(lab, "journal", ready="/data/ready")
    with console_of(lab) as page:
        watch_deploy(page, app)
        app.set(GREETING="welcome")
        app.up()
        find_failure(page, app)
        page.click("Roll back to release 1", "Roll back")
        page.sees("ready\nrelease 4", within=".heading")
        require(all("hello" in app.inspect(one)["Args"][-1] for one in app.containers("web")), "release 1 does not run")
        scale_and_restart(page, app)
        page.click("Usage")
        page.sees("B\npeak", within=".memory", seconds=120)
        # A container that ends during a measurement has no memory, and that may be the only sample so far.
        page.wait("every service uses memory", lambda: "peak" in (text := page.text()) and "peak 0 B" not in text, 120)
        page.inspect("usage")
        for name, text in (("Applications", "journal"), ("Data", "journal_rows"), ("Edge", "web")):
            page.click(name)
            page.inspect(name.lower())
            page.sees(text)
    for words in (("up", "--dry-run", "--scale"), ("scale",)):
        require("write to the same volume" in app.kvctl(*words, "db=2").stderr, f"kvctl {words[0]} does not warn")
    return ""


@check("console-downgrade", "the console warns before a rollback puts an older image on data")
def downgrade(lab: Lab, _: int) -> str:
    app = Project(lab, "aged", '  db: {<<: *base, image: "demo:$VERSION", volumes: ["/rows"]}\n', VERSION="1")
    app.up()
    app.set(VERSION="2")
    app.up()
    with console_of(lab) as page:
        page.click("Applications", app.name, "Releases", "Roll back to release 1")
        page.sees("db has data, and returns from demo:2 to demo:1", within="dialog")
        page.inspect("downgrade")
    return ""


@check("console-lost-host", "the console predicts what the loss of a host stops, and then shows it", spoils=True)
def lost_host(lab: Lab, _: int) -> str:
    project(lab, "ledger").up()
    with console_of(lab) as page:
        page.sees("ledger/db", within=".host:nth-child(3) .loss")
        page.sees("Disk", within=".host:nth-child(3) .gauges")
        page.inspect("overview")
        page.click("h3")
        page.sees("stays down")
        page.sees("cache, web")
        page.inspect("host")
        page.click("Overview")
        lab["h3"].power_off()
        page.sees("h3 is lost", within=".verdict")
        page.sees("Bring the host or its disk back", within=".verdict")
        page.sees("applications: ledger", within=".verdict")
        page.sees("The usage is unknown", within=".host[href$=h3]")
        page.sees("Its loss would interrupt the store")
        page.inspect("lost-host")
        page.click("Applications")
        page.sees("degraded")
        page.click("Events")
        page.sees("host-lost", within=".card")
        page.inspect("alerts")
        lab["h2"].power_off()
        page.sees("which is up to", within=".stale")
        page.click("Applications", "ledger")
        page.sees("demo:1")
        page.inspect("stale-application")
    return ""


def call_without_buttons(page: Browser) -> None:
    """A hidden button protects nothing: the store and the agents must refuse its call."""
    task = page.script(CALL, "app", {"app": "visible"})["tasks"][0]["id"]
    for name, request in (("scale", {"service": "web", "replicas": "0"}),
                          ("terminal", {"task": task, "rows": "24", "columns": "80"}),
                          ("command", {"command": "volume backup", "argument": "visible_rows"}),
                          ("command", {"command": "volume restore", "argument": "visible_rows"})):
        refusal = page.script(STREAM, name, {"app": "visible", **request})
        require("permission denied" in refusal, f"{name} {request} returns {refusal}")

    def measured() -> set[str]:
        sizes = page.script(CALL, "volume-sizes")["hosts"]["h3"].get("volumes", {})
        return {name for name, size in sizes.items() if "bytes" in size}

    page.wait("only lea's volume has a size", lambda: measured() == {"visible_rows"})


@check("console-permissions", "the console shows and permits only what its user's roles allow")
def permissions(lab: Lab, _: int) -> str:
    app = project(lab, "visible")
    app.up()
    Project(lab, "private", "  web: {<<: *base}\n").up()
    with authentication(lab, "visible") as people, console_of(lab, people["lea"].config) as page:
        page.sees("visible/db")
        require("private" not in page.text(), f"lea sees the other application: {page.text()}")
        page.sees("Memory", within=".gauges")
        for route in ("data", "applications?app=visible&tab=releases", "applications?app=visible"):
            page.go(route)
            require(not page.buttons(), f"lea has the buttons {page.buttons()}")
        require("Terminal" not in page.text(".tabs"), "lea is offered a terminal")
        page.inspect("read-only")
        call_without_buttons(page)
        page.click("Logs")
        page.sees("accepting connections")
        page.click("Events")
        page.sees("visible/db")
        require("private" not in page.text(), "lea sees the events of the other application")
        for route in ("applications?app=private", "store?tab=keys", "store?tab=watch"):
            page.go(route)
            page.sees("permission denied")
        page.go("applications?app=visible")
        lab.kvctl("role", "grant-app", "leas", "visible", "deploy")
        page.click("Scale web")
        lab.kvctl("role", "revoke-app", "leas", "visible")
        page.wait("the application disappears", lambda: "demo:1" not in page.text())
        page.fill("Replicas", "0" + Keys.ENTER)
        page.sees("Nothing was changed: permission denied")
        page.inspect("refused")
        require(len(app.containers("web")) == 2, "lea has scaled the service")
    return ""
