"""The lab itself: other checks prove little unless its hosts behave like separate machines."""

import signal

from lab.check import check
from lab.cluster import Lab
from lab.commands import require

DISK = ("/etc", "/srv", "/var/lib", "/home", "/tmp")
BOOT_ID = "/proc/sys/kernel/random/boot_id"


@check("lab-disks", "each machine of the lab has its own disk, name and boot id", calm=True)
def machines_are_separate(lab: Lab, _: int) -> str:
    machines = [*lab.hosts, lab.user]
    files = [f"{directory}/owner" for directory in DISK]
    for machine in machines:
        machine.sh(f"hostname | tee {' '.join(files)}")
    for machine in machines:
        owners = set(machine.run("cat", *files).stdout.split())
        require(owners == {machine.name}, f"{machine.name} sees files of {owners}")
    boots = {machine.run("cat", BOOT_ID).stdout for machine in machines}
    require(len(boots) == len(machines), f"the boot ids are {boots}")
    require(not any(host.path(lab.directory).exists() for host in lab.hosts),
            "a host sees the user's working directory")
    return ""


@check("lab-power", "a host of the lab keeps only its disk when it loses power")
def power_is_lost(lab: Lab, _: int) -> str:
    host = lab["h1"]
    sleeper = ("--detach", "--init", "--network", "none", "demo:1", "sleep", "100000")
    host.docker("run", "--name", "stopped", *sleeper)
    host.kill("dockerd", signal.SIGTERM)
    host.start_engine()
    require(not host.docker("ps", "--quiet"), "a container outlives its engine, as with live-restore")
    host.docker("run", "--name", "killed", *sleeper)
    host.sh("touch /srv/kept /run/lost && nft add table ip lost && ip link add lost type bridge")
    boot = host.run("cat", BOOT_ID).stdout
    host.power_off()
    lab.power_on()
    require(host.run("cat", BOOT_ID).stdout != boot, "the boot id is the same")
    require(host.path("/srv/kept").exists(), "a file on the disk is lost")
    for probe in ("test -e /run/lost", "nft list table ip lost", "ip link show lost"):
        require(host.sh(probe, check=False).returncode != 0, f"'{probe}' still succeeds")
    code = host.docker("inspect", "--format", "{{.State.ExitCode}}", "killed")
    require(code == "255\n", f"the engine saw its container end, with {code}")
    host.docker("rm", "stopped", "killed")
    return ""
