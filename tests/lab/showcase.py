"""A lab with the reference application, for a user to try by hand."""

import os
import shlex
import signal
import sys
from pathlib import Path

from lab.cluster import Lab
from lab.commands import say
from lab.platforms import keelson
from lab.shop import PORT, Shop


def show(programs: Path) -> None:
    """Runs until Ctrl-C."""
    say("starting three hosts, and your machine with a registry")
    with keelson(programs) as platform, platform.user.forwarded_port() as port:
        shop = Shop(platform)
        wrapper = platform.directory / "on-my-machine"
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(platform.user.inside("env"))} -C "$PWD" "$@"\n')
        wrapper.chmod(0o755)
        orders = f"{platform.urls(PORT)[0]}/orders"
        say("three hosts are ready. In another terminal, as root:")
        print(f"""\
  cd {shop.directory}; alias kvctl='{wrapper} kvctl' curl='{wrapper} curl'
  kvctl up
  kvctl ps
  curl {orders} -d '{{"id": "first", "item": "tea", "quantity": 2}}'
  kvctl exec db psql -U shop -c 'select * from orders'
  kvctl logs worker
  kvctl rollout status
  kvctl ui --no-browser --port {port}
Ctrl-C ends and removes everything.""", flush=True)
        # A job in the background would be stopped if it read from its terminal.
        if sys.stdin.isatty() and os.tcgetpgrp(sys.stdin.fileno()) == os.getpgrp():
            print("Here, type `off h2` to cut the power of a host, and `on h2` to start it again.", flush=True)
            for line in sys.stdin:
                say(switch_power(platform.lab, line.split()))
        signal.pause()


def switch_power(lab: Lab, words: list[str]) -> str:
    """Returns the message for the user."""
    hosts = {host.name: host for host in lab.hosts}
    if len(words) != 2 or words[0] not in ("on", "off") or words[1] not in hosts:
        return f"type `off HOST` or `on HOST`; the hosts are {', '.join(hosts)}"
    host = hosts[words[1]]
    if words[0] == "off":
        host.power_off()
    elif not host.is_on:
        host.power_on()
    return f"{host.name} is {words[0]}"
