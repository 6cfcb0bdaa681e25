"""A lab: three hosts that form a cluster, and the machine of the user who works with them."""

import contextlib
import json
import os
import shutil
import sys
import tempfile
import zlib
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from lab.commands import Done, Word, require, run, wait_until
from lab.engines import DEBIAN_12, Engine
from lab.host import CLUSTER_SECRET, HOST_TOKEN, MEMBER_DATA, DockerHost, Host
from lab.namespaces import Switch

HOSTS = ("h1", "h2", "h3")


class Lab:
    """`with Lab(programs) as lab:` starts all machines, and removes them with their disks at the end.

    `directory` is the user's working directory. It has the same path on the real machine and on
    the user's, and the hosts do not see it. All machines see `shared`, as they would a NAS.
    """

    def __init__(self, programs: Word, engines: Sequence[Engine] = (DEBIAN_12,) * 3,
                 user_engine: Engine = DEBIAN_12) -> None:
        self.programs = Path(programs).resolve()
        for engine in (*engines, user_engine):
            engine.programs()  # downloads them once, before the engines start in parallel
        self.root = Path(tempfile.mkdtemp(prefix="keelson-lab-", dir="/tmp"))  # No machine sees /tmp.
        self.switch = Switch()
        self.directory = self.root / "work"
        self.directory.mkdir()
        self.shared = self.root / "shared"
        self.shared.mkdir()
        self.hosts = [Host(self.switch, self.root / name, 11 + index, engines[index], self.programs,
                           [self.shared]) for index, name in enumerate(HOSTS)]
        self.further_hosts: list[Host] = []  # Whoever adds one also stops it.
        for host in self.hosts:
            host.members = self.hosts
        self.endpoints = ",".join(host.client_url for host in self.hosts)
        self.user = DockerHost(self.switch, self.root / "me", 1, user_engine, [self.directory, self.shared])
        self.user.environment |= {"HOME": "/home/me", "KVCTL_ENDPOINTS": self.endpoints}
        self._secret = os.urandom(32).hex() + "\n"

    def __enter__(self) -> "Lab":
        try:
            self.start()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        if error is not None and issubclass(error, Exception):
            print(self.last_words(), file=sys.stderr, flush=True)
        self.stop()

    def __getitem__(self, name: str) -> Host:
        return next(host for host in self.hosts + self.further_hosts if host.name == name)

    def on_all_hosts(self, action: Callable[[Host], object]) -> None:
        """Runs the action for all hosts in parallel."""
        with ThreadPoolExecutor(len(self.hosts)) as pool:
            list(pool.map(action, self.hosts))

    def start(self) -> None:
        self.user.power_on()
        # The hosts' name server is a closed port here. Without the limit, every query fails at once.
        self.user.sh("echo 0 > /proc/sys/net/ipv4/icmp_ratemask")
        self.user.path("/home/me").mkdir()
        self.user.install(self.programs / "kvctl")
        self._form_cluster()

    def wipe(self) -> None:
        """Destroys the disks of all hosts, and forms a new cluster with another secret."""
        self.power_off()
        self.on_all_hosts(Host.replace_disk)
        self.user.run("rm", "-r", "/home/me/.config")
        self._secret = os.urandom(32).hex() + "\n"
        self._form_cluster()

    def _form_cluster(self) -> None:
        self.on_all_hosts(self.set_up)
        written = self["h1"].path(f"{MEMBER_DATA}/admin.token")
        wait_until("the first member writes its token", written.exists, 60)
        self.user.write("/home/me/admin.token", written.read_text(), 0o600)
        self.on_all_hosts(Host.wait_for_member)
        self.kvctl("login", "--token-file", "/home/me/admin.token", "--name", "me")
        self.on_all_hosts(self.join)
        self.wait_until_ready()

    def set_up(self, host: Host, *member_flags: str) -> None:
        """Boots a host with an empty disk, and starts its member and its engine."""
        host.boot()
        host.write(CLUSTER_SECRET, self._secret, 0o600)
        host.start_member(*member_flags)
        host.start_engine()

    def join(self, host: Host, role: str = "manager") -> None:
        """Starts the agent of a host with a new token."""
        host.write(HOST_TOKEN, self.kvctl("token", "create", "--role", role).stdout, 0o600)
        host.start_agent()

    def power_off(self) -> None:
        """Cuts the power of all hosts. The user's machine stays on."""
        self.on_all_hosts(Host.power_off)

    def power_on(self) -> None:
        """Starts the hosts that are off, and waits until all are ready."""
        self.on_all_hosts(lambda host: None if host.is_on else host.power_on())
        self.on_all_hosts(Host.wait_for_agent)
        self.wait_until_ready()

    def stop(self) -> None:
        with contextlib.ExitStack() as steps:  # in reverse order, and each even if another fails
            steps.callback(shutil.rmtree, self.root)
            steps.callback(self.switch.close)
            steps.callback(self.user.power_off)
            steps.callback(self.power_off)

    def kvctl(self, *words: Word, check: bool = True, stdin: str | None = None,
              timeout: float = 120, programs: Path | None = None) -> Done:
        """Runs kvctl on the user's machine; with `programs`, the kvctl of that directory."""
        program: Word = "kvctl"
        if programs is not None:
            program = self.user.install(programs / "kvctl", f"kvctl-{zlib.crc32(bytes(programs)):x}")
        return self.user.run(program, *words, check=check, stdin=stdin, timeout=timeout)

    def json(self, *words: Word) -> Any:
        return json.loads(self.kvctl(*words, "-o", "json").stdout)

    def ready_hosts(self) -> list[str]:
        done = self.kvctl("node", "ls", "-o", "json", check=False)
        if done.returncode != 0:
            return []
        return [node["name"] for node in json.loads(done.stdout)["nodes"]
                if node["status"] == "ready" and node.get("info", {}).get("subnet")]

    def wait_until_ready(self) -> None:
        wait_until("all hosts are ready", lambda: self.ready_hosts() == list(HOSTS), 60)

    def get(self, url: str, timeout: int = 5) -> str | None:
        """Requests a page from the user's machine. Returns None if the request fails."""
        done = self.user.run("curl", "-sf", "--max-time", str(timeout), url, check=False)
        return done.stdout if done.returncode == 0 else None

    def pages(self, port: int) -> list[str]:
        """Returns the URL of a published page on every host."""
        return [f"http://{host.address}:{port}/index.html" for host in self.hosts]

    def clean(self) -> None:
        """Removes all applications and volumes, and uncordons all hosts. REQUIRES: all hosts are on."""
        self.on_all_hosts(Host.wait_for_member)
        for one in self.json("ls")["applications"]:
            self.kvctl("down", "-p", one["application"])
        for node in self.json("node", "ls")["nodes"]:
            if node["settings"].get("cordoned"):
                self.kvctl("node", "uncordon", node["name"])
        self.wait_until_ready()
        for one in self.json("volume", "ls")["volumes"]:
            done = self.kvctl("volume", "rm", one["volume"], "--host", one["host"], check=False)
            # The list may still have had a volume that the check has just removed with Docker.
            require(done.returncode == 0 or "there is no volume" in done.stderr, f"`volume rm` fails: {done.stderr}")
        self.on_all_hosts(lambda host: host.docker(
            "volume", "rm", *host.docker("volume", "ls", "--quiet").split(), check=False))

    def give_image(self, name: str, folder: Path, *changes: str, to: DockerHost | None = None) -> None:
        """Imports a folder as an image, by default on the first host, which passes it to the others."""
        machine = to or self.hosts[0]
        archive = f"/tmp/{os.urandom(8).hex()}.tar"
        run("tar", "-C", folder, "-cf", machine.path(archive), ".")
        machine.docker("import", *(f"--change={change}" for change in changes), archive, name, timeout=300)
        machine.path(archive).unlink()

    def last_words(self, lines: int = 15) -> str:
        return "\n".join(f"--- {host.name}: {name}\n{host.log_tail(name, lines)}"
                         for host in self.hosts for name in ("kvd", "kvagent"))
