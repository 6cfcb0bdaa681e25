"""Debian's knot as the name server of the lab, with dynamic updates."""

import base64
import os

from lab.commands import wait_until
from lab.machine import Machine

KEY_NAME = "keelson"
KEY_FILE = "/root/tsig"  # on the user's machine, for `knsupdate -k`


class Knot:
    """It runs on the user's machine, which the hosts use as their name server."""

    def __init__(self, user: Machine, *zones: str) -> None:
        self._user = user
        self.secret = base64.b64encode(os.urandom(32)).decode()
        self.flags = ("--rfc2136", user.address, "--key-name", KEY_NAME)
        user.write(KEY_FILE, f"hmac-sha256:{KEY_NAME}:{self.secret}\n", 0o600)
        for zone in zones:
            user.write(f"/root/knot/{zone}.zone", f"$ORIGIN {zone}.\n$TTL 10\n@ SOA ns admin 1 60 60 600 10\n"
                                                  f"@ NS ns\nns A {user.address}\n")
        user.write("/root/knot/knot.conf", f"""\
server:
  listen: {user.address}@53
  rundir: /root/knot
  udp-workers: 1
  tcp-workers: 1
database:
  storage: /root/knot
key:
  - id: {KEY_NAME}
    algorithm: hmac-sha256
    secret: {self.secret}
acl:
  - id: updates
    key: {KEY_NAME}
    action: update
template:
  - id: default
    storage: /root/knot
    acl: updates
    journal-content: none
zone:
""" + "".join(f"  - domain: {zone}\n" for zone in zones))
        user.start("knot", "knotd", "--config", "/root/knot/knot.conf")
        wait_until("knot serves its zones", lambda: all(self.records(zone, "SOA") for zone in zones), 30)

    def records(self, name: str, kind: str) -> set[str]:
        return set(self._user.run("kdig", f"@{self._user.address}", "+short", name, kind, check=False).stdout.split())

    def add(self, name: str, kind: str, *values: str) -> None:
        zone = ".".join(name.split(".")[-2:])
        updates = "".join(f"update add {name}. 10 {kind} {value}\n" for value in values)
        self._user.run("knsupdate", "-k", KEY_FILE, stdin=f"server {self._user.address}\nzone {zone}.\n{updates}send\n")
