"""HAProxy in front of three members. As a program, it is the command of --move-clients:

    haproxy.py SOCKET HOST:PORT,HOST:PORT,HOST:PORT
"""

import os
import shlex
import socket
import subprocess
import sys

CONFIG = """global
  stats socket {socket} level admin
  maxconn 1000
listen store
  mode tcp
  bind {endpoint}
  balance roundrobin
  timeout connect 5s
  timeout client 1h
  timeout server 1h
"""


class Balancer:
    """Clients connect to `endpoint`."""

    def __init__(self, directory: str, port: int, members: str) -> None:
        self.endpoint, self.socket = f"127.0.0.1:{port}", os.path.join(directory, "haproxy.sock")
        path = os.path.join(directory, "haproxy.cfg")
        with open(path, "w") as file:
            file.write(CONFIG.format(socket=self.socket, endpoint=self.endpoint))
            file.writelines(f"  server m{number} {member}\n" for number, member in enumerate(members.split(",")))
        self.process = subprocess.Popen([os.environ["HAPROXY"], "-db", "-f", path], stdin=subprocess.DEVNULL,
                                        stdout=sys.stderr)

    def is_ready(self) -> bool:
        return "Uptime" in command(self.socket, ["show info"])

    def move_command(self, members: str) -> str:
        return shlex.join([sys.executable, "-IS", os.path.abspath(__file__), self.socket, members])

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


def command(path: str, lines: list[str]) -> str:
    """Runs commands of HAProxy's runtime API, and returns their output."""
    with socket.socket(socket.AF_UNIX) as link:
        link.connect(path)
        link.sendall(";".join(lines).encode() + b"\n")
        return link.makefile().read()


def move(path: str, members: list[str]) -> None:
    """Changes all addresses first, so that no closed connection can return to a former member."""
    changes = [f"set server store/m{number} addr {member.replace(':', ' port ')}" for number, member in enumerate(members)]
    command(path, changes + [f"shutdown sessions server store/m{number}" for number in range(len(members))])


if __name__ == "__main__":
    move(sys.argv[1], sys.argv[2].split(","))
