"""What three members cost while no client calls."""

import ctypes
import time
from collections.abc import Iterator
from typing import Any

from rows import HOT_KEYS


def cpu_seconds(pid: int) -> float:
    """By the process's clock: /proc counts hundredths of a second, too coarse for an idle one."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, f"process {pid} has no clock")
    return time.clock_gettime(clock.value)


def idle(env: Any, kind: Any) -> Iterator[tuple[str, dict[str, float]]]:
    with env.cluster(kind) as cluster:
        env.preload(cluster, HOT_KEYS)
        # Members flush what was loaded and compare it with each other: that is not idle yet.
        time.sleep(4 * env.settings.seconds)
        pids = cluster.pids
        began, before = time.monotonic(), sum(map(cpu_seconds, pids))
        time.sleep(12 * env.settings.seconds)
        used = sum(map(cpu_seconds, pids)) - before
        cluster.check_alive()
        yield "cpu", {"percent_of_a_core": 100 * used / (time.monotonic() - began)}
