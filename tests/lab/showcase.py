"""A lab with the reference application, for a user to try by hand."""

import shlex
import signal
from pathlib import Path

from lab.commands import say
from lab.platforms import keelson
from lab.shop import PORT, Shop


def show(programs: Path) -> None:
    """Runs until Ctrl-C."""
    say("starting three hosts, and your machine with a registry")
    with keelson(programs) as platform:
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
Ctrl-C ends and removes everything.""", flush=True)
        signal.pause()
