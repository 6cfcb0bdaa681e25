"""Moves the clients of a balancer from three members of etcd to Keelson and back, as docs/migrate/following.md says."""

import contextlib
import os
import shutil
import signal
import sys
from collections.abc import Sequence
from typing import Any

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../follow"))
from haproxy import Balancer  # noqa: E402: the path comes first
from harness import expect, free_ports  # noqa: E402
from sides import Pair, Side, until  # noqa: E402


class Moves:
    """The constructor starts etcd and the balancer. `primary` is the cluster that serves the clients."""

    def __init__(self, stack: contextlib.ExitStack, etcd_flags: Sequence[str] = (), kvd_flags: Sequence[str] = ()) -> None:
        self.stack = stack.enter_context(contextlib.ExitStack())  # Later clusters, too, outlive the clients.
        self.etcd_flags, self.kvd_flags = etcd_flags, kvd_flags
        self.pair: Any = None
        self.primary = self._new_side(etcd_flags, is_etcd=True).up()
        self.balancer = Balancer(self.primary.directory, free_ports(1)[0], self.primary.endpoints())
        self.stack.callback(self.balancer.stop)
        until("HAProxy is ready", self.balancer.is_ready)

    def _new_side(self, flags: Sequence[str], is_etcd: bool) -> Any:
        side = self.stack.enter_context(Side(os.path.dirname(os.environ["SERVER"]), 3, is_etcd=is_etcd))
        for member in side.members:
            member.flags = list(flags)
        self.stack.callback(keep_logs, side, "keelson" if not is_etcd else "new-etcd" if self.pair else "etcd")
        return side

    def follow(self) -> None:
        """Starts a cluster of the other kind, and returns when it has caught up with the primary."""
        is_back = not self.primary.is_etcd
        target = self._new_side(self.etcd_flags if is_back else self.kvd_flags, is_etcd=is_back)
        self.pair = self.stack.enter_context(Pair(self.primary, target))
        if is_back:
            self.pair.follow_into_etcd()
        else:
            target.up()
            self.pair.follow()
        self.pair.await_equal()

    def switch(self) -> str:
        """Returns the last message of the switch. The former primary keeps running, fenced."""
        self._run("status")
        self._run("verify")
        flags = ["--move-clients", self.balancer.move_command(self.pair.target.endpoints())]
        if self.primary.is_etcd:
            flags += ["--client-endpoints", self.balancer.endpoint]
        message = self._run("switch", *flags)
        self.primary = self.pair.target
        expect("kvctl follow ends with the switch", self.pair.process.wait(60) == 0, self.pair.log())
        return message.splitlines()[-1]

    def stop_former_primary(self) -> None:
        self.pair.source.kill()

    def _run(self, *words: str) -> str:
        done = self.pair.run(*words)
        print(f"$ kvctl follow {' '.join(words)}\n{done.stderr}{done.stdout}", file=sys.stderr)
        expect(f"follow {words[0]} ends with 0, not {done.returncode}", done.returncode == 0, done.stderr)
        return done.stdout


def keep_logs(side: Any, name: str) -> None:
    for member in side.members:
        if member.process and member.process.poll() not in (None, -signal.SIGKILL):
            print(f"{name} {member.name} has ended with {member.process.returncode}", file=sys.stderr)
    for entry in os.scandir(side.directory):
        if entry.name.endswith(".log"):
            shutil.copy(entry.path, os.path.join(os.environ["LOGS"], f"{name}-{entry.name}"))
