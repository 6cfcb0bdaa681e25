"""The console's buttons for backups, the trash and jobs, in Chromium."""

import re
import subprocess

from console.browser import Browser, Keys
from lab.check import check
from lab.checks.volume_backups import MANUAL, add_target, sh, volume
from lab.checks.web_console import console_of
from lab.cluster import Lab
from lab.commands import require, wait_until
from lab.project import Project

WITH_DATA = """\
  db: {<<: *base, command: httpd -f -h /www, volumes: ["rows:/rows"], x-ports: ["daily.test:80/http"]}
  report: {<<: *base, x-schedule: "@yearly"}
volumes: {rows: {}}
"""
SLOW = """\
  db: {<<: *base, init: false, stop_grace_period: 8s, volumes: ["rows:/rows"]}
  hung: {<<: *base, volumes: ["dumped:/dumped"]}
volumes:
  rows: {}
  dumped: {x-backup: {dump: sleep 100000, load: cat}}
"""


def commit_project(app: Project) -> str:
    git = ["git", "-C", str(app.directory), "-c", "user.name=lab", "-c", "user.email=lab@daily.test"]
    for words in (["init", "-q"], ["add", "."], ["commit", "-q", "-m", "First"]):
        subprocess.run([*git, *words], check=True)
    return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()


def back_up_and_restore(page: Browser, app: Project) -> None:
    page.click("Back up daily_rows", "Back up")
    page.sees("The backup is complete", seconds=180)
    page.press(Keys.ESCAPE)
    (saved,) = volume(app, "backups")
    sh(app, "echo two > /rows/x")
    page.click("Restore…", f"Restore {saved['backup']}")
    page.inspect("restore")
    page.click("Restore")
    page.sees("The volume is restored", seconds=180)
    page.inspect("restored")
    page.press(Keys.ESCAPE)
    require(sh(app, "cat /rows/x") == "one\n", "the backup was not restored")


def undelete_former_data(page: Browser, app: Project) -> None:
    page.sees("replaced by a restore")
    page.inspect("trash")
    (entry,) = [one for one in app.lab.kvctl("volume", "ls", "--deleted").stdout.split() if one.startswith("daily_rows@")]
    page.click(f"Undelete {entry}", "Undelete")
    page.sees("The undeletion has failed", within="dialog")  # A service uses the volume.
    app.kvctl("down")
    page.click("Undelete")
    page.sees("daily_rows is back", within="dialog")
    page.click("Close")
    app.up()
    require(sh(app, "cat /rows/x") == "two\n", "the former data has not returned")


@check("console-data", "the console shows sizes, sites and commits; it backs up, restores, undeletes and runs a job")
def daily_work(lab: Lab, _: int) -> str:
    add_target(lab)
    app = Project(lab, "daily", WITH_DATA + MANUAL)
    commit = commit_project(app)
    app.up()
    sh(app, "echo one > /rows/x; head -c 20000000 /dev/urandom > /rows/large; sync")
    with console_of(lab) as page:
        page.click("Applications", app.name, "Releases")
        page.sees(commit[:12])
        page.sees("daily.test", within=".heading a[href^='http://daily.test']")
        page.click("Data")
        page.sees("20 MB", within=".card")
        back_up_and_restore(page, app)
        undelete_former_data(page, app)
        page.click("Run report", "Run")
        page.sees("report-run-", within=".card")
        page.click("Run report", "Run")
        page.sees("Nothing was changed", within="dialog")  # The first run is still active.
    return ""


@check("console-interrupt", "the console interrupts a backup, and a restore survives a closed page during its switch")
def interruptions(lab: Lab, _: int) -> str:
    def requests() -> str:
        return lab.kvctl("get", "/keelson/apps/slow/backup-requests/", "--prefix").stdout

    add_target(lab)
    app = Project(lab, "slow", SLOW + MANUAL)
    app.up()
    sh(app, "echo one > /rows/x")
    (saved,) = volume(app, "backup", "slow_rows")
    sh(app, "echo two > /rows/x")
    with console_of(lab) as page:
        page.click("Data", "Back up slow_dumped", "Back up")
        page.sees("slow_dumped", within="dialog .busy")
        page.inspect("backing-up")
        page.click("Interrupt")
        page.sees("The outcome is unknown", within="dialog")
        wait_until("the backup is cancelled", lambda: not requests(), 15)
        page.click("Cancel")
        page.go("data?of=slow&restore=slow_rows")
        page.click(f"Restore {saved['backup']}", "Restore")
        page.sees("switching to the restored data", within="dialog", seconds=180)
        page.driver.refresh()
        wait_until("db runs on the restored data",
                   lambda: app.kvctl("exec", "-T", "db", "cat", "/rows/x", check=False).stdout == "one\n", 120)
        page.wait("the former data is in the trash", lambda: re.search(r"slow_rows\s+h\d\s+replaced by a restore", page.text()))
        page.click("Back up slow_dumped", "Back up")
        page.sees("slow_dumped", within="dialog .busy")
    require(not requests(), "the backup has outlived the console")
    return ""
