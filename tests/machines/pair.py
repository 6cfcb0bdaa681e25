"""Two light guests that run the real DRBD driver by the steps of tests/drbd/README.md."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

from lab.commands import REPOSITORY, Failure, require, wait_until
from machines.guest import Guest, System, in_parallel
from machines.sites import Site, open_site

CONTRACT = REPOSITORY / "tests/drbd/contract"
MOUNTED = "/srv/mounted"
IMAGE = "/srv/copy/image"
FACTS = ("drbd_probe observe; [ -e /run/asked ] && echo asked || echo not-asked;"
         "[ ! -e /run/write ] || cat /run/write")


def start_writer(guest: Guest, first: int, last: int, report: str = "/dev/null",
                 mode: str = "sync") -> None:
    """Starts guest_files/writer.py. The fact `write` reports its result."""
    guest.sh(f"""mkdir -p {MOUNTED}/volume /run/box/data; echo write=waiting >/run/write
        (unshare --mount sh -ec 'mount --bind {MOUNTED}/volume /run/box/data
           exec python3 -IS /opt/writer.py {first} {last} {report} {mode}' &&
         result=acknowledged || result=failed; echo write=$result >/run/write) >/run/writer.log 2>&1 &""")


def stored_number(guest: Guest) -> int:
    return int(guest.run("head", "-c12", f"{MOUNTED}/volume/number").stdout)


class Pair:
    def __init__(self, site: Site) -> None:
        self.a = Guest(site, "h1", 11, System.LIGHT)
        self.b = Guest(site, "h2", 12, System.LIGHT)

    def play(self, script: str) -> None:
        """Runs steps that are separated by line ends or semicolons."""
        for line in script.splitlines():
            for step in filter(str.strip, line.partition("#")[0].split(";")):
                try:
                    self._play_step(*step.split())
                except Failure as failure:
                    raise Failure(f"at '{step.strip()}': {failure}") from failure

    def _play_step(self, subject: str, *words: str) -> None:
        if subject == "include":
            self.play((CONTRACT / f"{words[0]}.steps").read_text())
            return
        in_parallel(lambda name: self._act({"a": self.a, "b": self.b}[name], *words), subject.split(","))

    def _act(self, guest: Guest, verb: str, *words: str) -> None:
        match verb:
            case "expect":
                self._expect(guest, set(words))
            case "fails":
                code = guest.run("drbd_probe", *words, check=False).returncode
                require(code == 1, f"the probe exited with {code}")
            case "connect":
                peer = self.b if guest is self.a else self.a
                guest.run("drbd_probe", verb, guest.address, peer.address, *words)
            case "handler":
                guest.sh(f"rm -f /run/asked /srv/agree /srv/refuse; : >/srv/{words[0]}; sync /srv")
            case "write":
                start_writer(guest, int(words[0]), int(words[0]))
            case "reads":
                require((found := stored_number(guest)) == int(words[0]), f"it reads {found}")
            case "cut" | "heal":
                guest.set_reachable(verb == "heal")
            case "power-off":
                guest.power_off()
            case "power-on":
                guest.power_on()
            case _:
                guest.run("drbd_probe", verb, *words, timeout=120)

    @staticmethod
    def _expect(guest: Guest, facts: set[str]) -> None:
        try:
            wait_until("the facts hold", lambda: facts <= set(guest.sh(FACTS).split()), 60, 0.3)
        except Failure as late:
            raise Failure(f"{guest.name} has: {' '.join(guest.sh(FACTS).split())}") from late

    def reset(self) -> None:
        """Removes both copies, and requires that nothing is left. REQUIRES: no writer runs."""
        self.play("a,b handler agree; a,b heal; a,b unmount; a,b down; a,b destroy; a,b handler agree")
        for guest in (self.a, self.b):
            # Registrations are not synced, so a power loss can leave an empty one, which means nothing.
            left = guest.sh("rm -f /run/write; losetup --all; find /srv -name copy -o -name '*.device' -size +0")
            require(not left, f"the driver has left this on {guest.name}: {left}")


@contextlib.contextmanager
def open_pair(programs: Path, image: Path | None = None) -> Iterator[Pair]:
    with open_site([programs / "drbd_probe"], image) as site:
        pair = Pair(site)
        pair.play("a,b power-on; a,b check-support")
        try:
            yield pair
        except Failure:
            for guest in (pair.a, pair.b):
                if guest.is_on:
                    print(f"--- {guest.name}\n{guest.sh('dmesg | tail -n 30')}")
            raise
