"""Whether a fault is under way. The threads of the operators read it. Times are those of time.monotonic()."""

import math
import threading
import time

NOTICED = 25  # The cluster knows of a fault after so many seconds.


class Disturbance:
    def __init__(self) -> None:
        self.affected: set[str] = set()  # the hosts that the present fault makes useless
        self._calm = threading.Event()
        self._calm.set()
        self._steady_from = math.inf
        self._calm_since = 0.0

    def announce(self) -> None:
        """A fault is about to begin."""
        self._calm.clear()

    def begin(self) -> None:
        self._steady_from = time.monotonic() + NOTICED

    def end(self) -> None:
        """The fault is about to end."""
        self._steady_from = math.inf

    def recover(self) -> None:
        """The machines have recovered."""
        self.affected = set()
        self._calm_since = time.monotonic()
        self._calm.set()

    def await_calm(self) -> None:
        self._calm.wait()

    def has_disturbed(self, since: float) -> bool:
        return not self._calm.is_set() or self._calm_since > since

    def is_steady_since(self, since: float) -> bool:
        """Whether the cluster has known of the present fault all that time."""
        return self._steady_from <= since
