"""Runs Debian's firewalld on one machine of the lab. The real machine does not get the package."""

from lab.commands import wait_until
from lab.debian import unpacked
from lab.machine import Machine

# firewalld and those of its dependencies that the lab does not need otherwise.
PACKAGES = ("firewalld", "python3-firewall", "python3-nftables", "python3-dbus", "python3-gi",
            "gir1.2-glib-2.0", "libgirepository-1.0-1", "dbus-daemon", "dbus-system-bus-common",
            "libdbus-1-3")

# Only root uses the machine's bus, so it needs neither policies nor polkit.
BUS = """<busconfig><type>system</type><listen>unix:path=/run/dbus/system_bus_socket</listen>
<policy context="default"><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>
</policy></busconfig>"""


def start_firewalld(machine: Machine, *ports: str) -> None:
    """Starts firewalld with its default zone, in which `ports` ("7600/tcp") are open."""
    root = unpacked("firewalld", "bookworm", PACKAGES)
    machine.run("cp", "-r", root / "etc/firewalld", "/etc")
    for folder in ("bin", "sbin", "lib", "share"):
        machine.run("mount", "-t", "overlay", "-o", f"lowerdir=/usr/{folder}:{root}/usr/{folder}",
                    "overlay", f"/usr/{folder}")
    machine.write("/run/dbus/bus.conf", BUS)
    machine.start("dbus", "dbus-daemon", "--nofork", "--config-file=/run/dbus/bus.conf")
    wait_until("the bus listens", machine.path("/run/dbus/system_bus_socket").exists, 30)
    machine.run("firewall-offline-cmd", *(f"--add-port={port}" for port in ports))
    machine.start("firewalld", "firewalld", "--nofork", "--nopid")
    wait_until("firewalld runs",
               lambda: machine.run("firewall-cmd", "--state", check=False).returncode == 0, 60)
