"""Keeps the clock of a guest right on a busy machine.

A guest reads the real processor's time stamp counter. Its kernel measures that counter's rate at
boot, and can be wrong by a factor of ten if QEMU has to wait for a processor at that moment.
"""

import ctypes
import functools
import mmap
import platform
import time

READ_COUNTER = bytes.fromhex("0f31 48c1e220 4809d0 c3")  # rdtsc; shl rdx, 32; or rax, rdx; ret


@functools.cache
def clock_flags() -> str:
    """Returns parameters for the guest's kernel."""
    if platform.machine() != "x86_64":
        return "clocksource=hpet"  # It is much slower to read.
    code = mmap.mmap(-1, mmap.PAGESIZE, mmap.MAP_PRIVATE, mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
    code.write(READ_COUNTER)
    counter = ctypes.CFUNCTYPE(ctypes.c_uint64)(ctypes.addressof(ctypes.c_char.from_buffer(code)))

    def sample() -> tuple[float, int]:
        tries = [(time.monotonic(), counter(), time.monotonic()) for _ in range(100)]
        return min(tries, key=lambda one: one[2] - one[0])[:2]

    begin, first = sample()
    time.sleep(0.5)
    end, last = sample()
    return f"tsc=reliable tsc_early_khz={(last - first) / (end - begin) / 1000:.0f}"
