"""Rented machines with a disk of their own, which can fill up and which loses unsynced writes."""

import fcntl
import os
import struct

from lab.commands import require, run, wait_until
from lab.engines import DEBIAN_12
from lab.rented import Provider, RentedMachine
from lab.systems import BOOKWORM, System

DISK_SIZE = "8G"  # The file is sparse.
IMAGE = "var/lib/disk.img"
LOOP_MAJOR = 7
# As the kernel's ext4.h defines them. After this request, nothing more reaches the device.
EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = struct.pack("I", 2)


class MachineWithDisk(RentedMachine):
    """The system and Docker's data share one ext4 file system."""

    def boot(self) -> None:
        super().boot()
        if not (self.disk / IMAGE).exists():
            self.sh(f"truncate --size {DISK_SIZE} /{IMAGE} && mkfs.ext4 -q -m 0 -J size=32 /{IMAGE}")
        self.run("mount", "-o", "loop,noinit_itable", f"/{IMAGE}", "/srv")

    def lose_power(self) -> None:
        """Drops the writes that are only in the page cache, which power_off() would keep."""
        self.set_link("down")
        descriptor = os.open(self.path("/var/lib/docker"), os.O_RDONLY | os.O_DIRECTORY)
        try:
            require(os.major(os.fstat(descriptor).st_dev) == LOOP_MAJOR, f"{self.name} has no disk of its own")
            fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(descriptor)
        self.power_off()

    def shut_down(self) -> None:
        self.run("systemctl", "poweroff", check=False)
        wait_until(f"{self.name} has shut down", lambda: not self.runs("systemd"), 240, 0.5)
        self.power_off()

    def power_off(self) -> None:
        super().power_off()
        # A mount that came sooner would get the former instance of the file system.
        wait_until(f"the disk of {self.name} is released",
                   lambda: not run("losetup", "--associated", self.disk / IMAGE).stdout, 120)


class Site(Provider):
    def rent(self, system: System = BOOKWORM) -> MachineWithDisk:
        number = len(self.machines) + 1
        machine = MachineWithDisk(self._switch, self._root / f"h{number}", 10 + number, DEBIAN_12, [system.image()])
        machine.system = system
        self._add(machine)
        return machine
