"""The cluster that `./dev machines` starts without options."""

import os
import shlex

from lab.commands import Failure, require
from lab.host import REGISTRY
from machines.cluster import Cluster

HELP = """
Three hosts are ready. In another terminal:

  cd {directory}              # kvctl sees the files in this directory
  ./kvctl node ls
  echo h1 off >control        # also: on, cut, heal
  echo h1 cat /proc/drbd >control    # any other command runs on the host, and prints here

The images are {registry}/library/postgres:15, redis:7, nginx:1.22 and python:3.11.
Ctrl-C removes the hosts.
"""


def obey(cluster: Cluster, line: str) -> str:
    name, _, command = line.strip().partition(" ")
    require(name in [host.name for host in cluster.hosts], f"no host is named '{name}'")
    host = cluster[name]
    require(host.is_on != (command == "on"), f"{name} is {'on' if host.is_on else 'off'}")
    match command:
        case "on":
            host.power_on()
        case "off":
            host.power_off()
        case "cut" | "heal":
            host.set_reachable(command == "heal")
        case _:
            return host.sh(command)
    return f"{name} {command}: done"


def show(cluster: Cluster) -> None:
    """Runs until it is interrupted."""
    kvctl, control = cluster.directory / "kvctl", cluster.directory / "control"
    kvctl.write_text(f'#!/bin/sh\nexec {shlex.join(cluster.user.inside("env"))} --chdir="$PWD" kvctl "$@"\n')
    kvctl.chmod(0o755)
    os.mkfifo(control)
    print(HELP.format(directory=cluster.directory, registry=REGISTRY), flush=True)
    # As a writer too, this process never reads the end of the pipe.
    with open(os.open(control, os.O_RDWR)) as lines:
        for line in lines:
            try:
                print(obey(cluster, line), flush=True)
            except Failure as failure:
                print(failure, flush=True)
