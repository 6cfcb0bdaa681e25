"""Overwrites one block with rising numbers: writer.py FIRST LAST REPORT sync|direct

The writer confines itself as a container with the volume /run/box/data. After each successful write
it appends the number and the time to REPORT.
"""

import mmap
import os
import sys
import time


def write_numbers(first: int, last: int, report_path: str, sync: bool) -> None:
    report = os.open(report_path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_NOCTTY)
    os.chroot("/run/box")
    file = os.open("/data/number", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
    block = mmap.mmap(-1, 4096)
    for number in range(first, last + 1):
        block[:12] = b"%11d\n" % number
        os.pwrite(file, block, 0)
        if sync:
            os.fdatasync(file)
        os.write(report, b"wrote %d %.3f\n" % (number, time.monotonic()))


if __name__ == "__main__":
    write_numbers(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4] == "sync")
