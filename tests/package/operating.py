"""Every command of docs/store/operating.md, typed as printed on three machines that have our packages."""

import json
import shutil
from pathlib import Path

from machine import Machine, wait_until
from manual import Page
from network import Writer

SETTINGS = "etc/keelson/kvd.yaml"


def settings(page: Page, number: int) -> str:
    """As the page says: changes the name, and the address in the four lines below it."""
    name, *lines = page.yaml().splitlines()
    own = [line.replace("10.0.0.1", f"10.0.0.{number}") for line in lines[:4]]
    return "\n".join([name.replace("m1", f"m{number}"), *own, *lines[4:], ""])


def members(machine: Machine) -> list[dict]:
    return json.loads(machine.run("kvctl", "member", "list", "-o", "json"))["members"]


def voters(machine: Machine) -> list[str]:
    return sorted(one.get("name", "") for one in members(machine) if not one.get("isLearner"))


def start_all(page: Page, machines: list[Machine]) -> None:
    for machine in machines:
        machine.type(page.line("systemctl --no-block start"))
    for machine in machines:
        machine.wait_for_store()
    wait_until(lambda: voters(machines[0]) == ["m1", "m2", "m3"], "the three are one cluster")


def three_single_members_become_a_cluster(page: Page, machines: list[Machine], older: Path) -> None:
    for number, machine in enumerate(machines, 1):
        shutil.copy(older, machine.root / "root/older.deb")
        machine.type("apt install ./older.deb ./keelson-client_*.deb")
        machine.wait_for_store()
        (machine.root / SETTINGS).write_text(settings(page, number))
        machine.type(page.line("systemctl stop"))
        machine.type(page.line("mv /var/lib/keelson/data /var/lib/keelson/single"))
    start_all(page, machines)
    print(machines[0].type(page.line("kvctl endpoint status")), end="")


def an_upgrade_under_load_loses_nothing(page: Page, machines: list[Machine]) -> None:
    writers = [Writer(machine) for machine in machines]
    for number, (machine, writer) in enumerate(zip(machines, writers), 1):
        writer.wait_for_more()
        before = machine.run("systemctl", "show", "--property=MainPID", "kvd")
        machine.type(page.line("apt install"))
        machine.type(page.line("systemctl start"))
        machine.type(page.line("kvctl endpoint health"))
        assert machine.run("systemctl", "show", "--property=MainPID", "kvd") != before, "the new program runs"
        assert (machine.root / SETTINGS).read_text() == settings(page, number), "an upgrade keeps the settings"
    for machine in machines:
        machine.run("systemctl", "kill", "--signal=SIGKILL", "kvd")
    for writer in writers:
        writer.wait_for_more()
    written = {key for writer in writers for key in writer.finish()}
    for machine in machines:
        lost = written - set(machine.run("kvctl", "get", "load-", "--prefix", "--keys-only").split())
        assert not lost, f"{machine.root.name} lost {sorted(lost)[:5]}"
    print(f"upgraded, then all three killed, under load: {len(written)} acknowledged writes, none lost")


def a_backup_restores_the_cluster(page: Page, machines: list[Machine]) -> None:
    first, second, _ = machines
    first.run("kvctl", "put", "state", "saved")
    for machine in (first, second):
        machine.type(page.line("install -d"))
    first.type(page.line("kvctl backup /var/backups/keelson --keep"))
    second.launch("backups", page.line("kvctl backup /var/backups/keelson --every"))
    wait_until(lambda: any(second.root.glob("var/backups/keelson/*.db")), "the service makes a backup")
    second.run("systemctl", "stop", "backups")
    first.run("kvctl", "put", "state", "later")
    for machine in machines:
        machine.type(page.line("systemctl stop"))
    for number, machine in enumerate(machines, 1):
        shutil.copy(next(first.root.glob("var/backups/keelson/*.db")), machine.root / "root/backup.db")
        machine.type(page.line("mv /var/lib/keelson/data /var/lib/keelson/before"))
        machine.type(page.line("kvd snapshot restore").replace("--name m1", f"--name m{number}")
                     .replace("urls http://10.0.0.1", f"urls http://10.0.0.{number}"))
        machine.type(page.line("chown"))
    start_all(page, machines)
    assert second.value("state") == "saved"


def a_lost_member_is_replaced(page: Page, machines: list[Machine]) -> None:
    first, _, lost = machines
    lost.type("systemctl stop kvd; rm -r /var/lib/keelson/data")
    first.wait_for_store()
    first.launch("replace", page.line("kvctl member replace"))
    wait_until(lambda: any(one.get("isLearner") for one in members(first)), "a learner is added")
    lost.type(page.line("echo 'initial-cluster-state"))
    lost.type(page.line("systemctl start"))
    wait_until(lambda: voters(first) == ["m1", "m2", "m3"], "the new member has caught up and votes")
    lost.wait_for_store()
    assert lost.value("state") == "saved"


def the_last_member_goes_on_alone(page: Page, machines: list[Machine]) -> None:
    last = machines[0]
    last.run("kvctl", "put", "state", "newest")
    for machine in reversed(machines):
        machine.type(page.line("systemctl stop"))
    for beginning in ("kvd inspect", "echo 'force-new-cluster", "systemctl start", "sed -i"):
        last.type(page.line(beginning))
    assert (last.root / SETTINGS).read_text() == settings(page, 1)
    last.run("systemctl", "restart", "kvd")
    assert (voters(last), last.value("state")) == (["m1"], "newest")


def follow(page: Page, machines: list[Machine], older: Path) -> None:
    three_single_members_become_a_cluster(page, machines, older)
    an_upgrade_under_load_loses_nothing(page, machines)
    a_backup_restores_the_cluster(page, machines)
    a_lost_member_is_replaced(page, machines)
    the_last_member_goes_on_alone(page, machines)
