"""Three hosts on one machine: network namespaces on a bridge, each with a Docker engine of its own,
a member of the store and an agent. Nothing outside of them is touched.

The machine's own engine, if there is one, never hears of it: these listen on sockets of their own.
"""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any

HOSTS = ("h1", "h2", "h3")


def run(*words: str | Path, check: bool = True, stdin: str | None = None,
        timeout: float = 60) -> subprocess.CompletedProcess[str]:
    """Runs a command; a failed one ends the whole with what it said."""
    done = subprocess.run([str(word) for word in words], input=stdin or "", capture_output=True,
                          text=True, timeout=timeout, check=False)
    if check and done.returncode != 0:
        raise SystemExit(f"{' '.join(map(str, words))}\nended with {done.returncode}:\n"
                         f"{done.stdout}{done.stderr}")
    return done


def wait_until(what: str, holds: Any, seconds: float, pause: float = 0.1) -> float:
    """Until `holds()` is true; how long it took."""
    begin = time.monotonic()
    while not holds():
        if time.monotonic() - begin > seconds:
            raise SystemExit(f"not within {seconds:.0f} s: {what}")
        time.sleep(pause)
    return time.monotonic() - begin


def unmount(directory: Path) -> None:
    """What engines have left mounted below it."""
    run("sh", "-c", f"grep ' {directory}/' /proc/self/mounts | cut -d' ' -f2 | sort -r |"
                    " xargs -r umount -l", check=False)


class Host:
    """One machine of the lab."""

    def __init__(self, lab: "Lab", name: str, number: int) -> None:
        self.lab = lab
        self.name = name
        self.namespace = f"{lab.prefix}-{name}"
        self.address = f"10.99.0.{10 + number}"
        self.directory = lab.directory / name
        self.socket = self.directory / "docker.sock"
        self.agent_socket = self.socket  # at which the agent finds the engine
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.log_began: dict[str, int] = {}  # where that of the last start begins

    def inside(self, *words: str | Path) -> list[str]:
        """The command, in the host's network. `ip netns exec` would hide the cgroups from Docker."""
        return ["nsenter", f"--net=/run/netns/{self.namespace}", *map(str, words)]

    def start(self, name: str, *words: str | Path, **environment: str) -> None:
        self.directory.mkdir(parents=True, exist_ok=True)
        with open(self.directory / f"{name}.log", "ab") as log:
            self.log_began[name] = log.tell()
            self.processes[name] = subprocess.Popen(
                self.inside(*words), stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, start_new_session=True, cwd=self.directory,
                env={**os.environ, **environment})

    def start_engine(self) -> None:
        self.start("dockerd", "dockerd", "--host", f"unix://{self.socket}",
                   "--data-root", self.directory / "docker", "--exec-root", self.directory / "exec",
                   "--pidfile", self.directory / "docker.pid", "--live-restore",
                   # For a registry in the lab.
                   "--insecure-registry", "10.99.0.0/24")

    def start_member(self, *flags: str, members: "Sequence[Host]" = ()) -> None:
        everybody = ",".join(f"{host.name}=https://{host.address}:2380"
                             for host in members or self.lab.hosts)
        self.start("kvd", self.lab.bin / "kvd", *flags, "--name", self.name,
                   "--data-dir", self.directory / "kvd",
                   "--cluster-secret-file", self.lab.directory / "cluster.secret",
                   "--client-cert-auth", "--initial-cluster", everybody,
                   "--listen-client-urls", f"https://{self.address}:2379",
                   "--advertise-client-urls", f"https://{self.address}:2379",
                   "--listen-peer-urls", f"https://{self.address}:2380",
                   "--initial-advertise-peer-urls", f"https://{self.address}:2380")

    def start_agent(self, *join: str | Path, **environment: str) -> None:
        join = join or ("--join", self.lab.endpoints, "--token-file", self.lab.directory / "host.token")
        memory = self.directory / "run"  # what /run is on a machine of its own
        if not memory.is_mount():
            memory.mkdir(parents=True, exist_ok=True)
            run("mount", "-t", "tmpfs", "tmpfs", memory)
        self.start("kvagent", self.lab.bin / "kvagent", *join, "--name", self.name,
                   "--address", self.address, "--engine", self.agent_socket,
                   "--data-dir", self.directory / "agent", "--run-dir", memory, **environment)

    def docker(self, *words: str, check: bool = True) -> str:
        return run("docker", "-H", f"unix://{self.socket}", *words, check=check).stdout

    def engine_answers(self) -> bool:
        return self.socket.exists() and run("docker", "-H", f"unix://{self.socket}", "version",
                                            check=False).returncode == 0

    def set_link(self, state: str) -> None:
        """Whether it reaches others, and they it: "up" or "down"."""
        run("ip", "-n", self.namespace, "link", "set", "eth0", state)

    def pull_the_plug(self) -> None:
        """Nobody reaches it any more, and what it ran for the cluster dies at once."""
        self.set_link("down")
        for name in ("kvagent", "kvd"):
            self.kill(name)

    def plug_in(self) -> None:
        self.set_link("up")
        self.start_member()
        self.start_agent()

    def kill(self, name: str, how: signal.Signals = signal.SIGKILL) -> None:
        process = self.processes.pop(name, None)
        if process is None:
            return
        if process.poll() is None:
            process.send_signal(how)
        process.wait(timeout=60)

    def wipe(self) -> None:
        """Whatever was on its disk is gone. REQUIRES: it was stopped."""
        unmount(self.directory)
        shutil.rmtree(self.directory)

    def remove_containers(self) -> None:
        """They outlive their engine. The agent ends, since it would make them anew."""
        self.kill("kvagent", signal.SIGTERM)
        containers = self.docker("ps", "--all", "--quiet", check=False).split()
        if containers:
            self.docker("rm", "--force", *containers, check=False)

    def stop(self) -> None:
        self.remove_containers()
        run(*self.inside(self.lab.bin / "kvagent", "leave", "--data-dir",
                         self.directory / "agent", "--run-dir", self.directory / "run",
                         "--engine", self.socket),
            check=False)
        self.kill("kvd", signal.SIGTERM)
        self.kill("dockerd", signal.SIGTERM)

    def news(self, name: str) -> str:
        """What a process has said since its last start."""
        with open(self.directory / f"{name}.log", errors="replace") as log:
            log.seek(self.log_began[name])
            return log.read()

    def log_tail(self, name: str, lines: int = 15) -> str:
        path = self.directory / f"{name}.log"
        if not path.exists():
            return ""
        return "".join(path.read_text(errors="replace").splitlines(True)[-lines:])


class Lab:
    """All hosts, and the person who works with them."""

    def __init__(self, binaries: str | Path) -> None:
        self.bin = Path(binaries).resolve()
        self.directory = Path(tempfile.mkdtemp(prefix="keelson-hosts-"))
        self.prefix = f"kl{os.getpid()}"
        self.hosts = [Host(self, name, i + 1) for i, name in enumerate(HOSTS)]
        self.endpoints = ",".join(f"https://{host.address}:2379" for host in self.hosts)
        self.person = f"{self.prefix}-me"

    def __getitem__(self, name: str) -> Host:
        return next(host for host in self.hosts if host.name == name)

    def start(self) -> None:
        self._connect()
        secret = self.directory / "cluster.secret"
        secret.write_text(os.urandom(32).hex() + "\n")
        secret.chmod(0o600)
        for host in self.hosts:
            host.start_engine()
            host.start_member()
        token = self.directory / "h1" / "kvd" / "admin.token"
        wait_until("the first member writes its token", token.exists, 30)
        wait_until("the store lets its admin in", lambda: self.kvctl(
            "login", "--token-file", token, "--name", "me", check=False).returncode == 0, 30)
        (self.directory / "host.token").write_text(
            self.kvctl("token", "create", "--role", "manager").stdout)
        for host in self.hosts:
            wait_until(f"the engine of {host.name} answers", host.engine_answers, 60)
            host.start_agent()
        wait_until("all hosts are ready", lambda: self.ready_hosts() == list(HOSTS), 60)

    def _connect(self) -> None:
        switch = f"{self.prefix}-sw"
        run("ip", "netns", "add", switch)
        run("ip", "-n", switch, "link", "add", "br0", "type", "bridge")
        run("ip", "-n", switch, "link", "set", "br0", "up")
        places = [(host.namespace, host.address) for host in self.hosts]
        for number, (namespace, address) in enumerate([*places, (self.person, "10.99.0.1")]):
            run("ip", "netns", "add", namespace)
            run("ip", "-n", namespace, "link", "set", "lo", "up")
            run("ip", "link", "add", f"kl{number}", "netns", switch, "type", "veth",
                "peer", "name", "eth0", "netns", namespace)
            run("ip", "-n", namespace, "addr", "add", f"{address}/24", "dev", "eth0")
            run("ip", "-n", namespace, "link", "set", "eth0", "up")
            run("ip", "-n", switch, "link", "set", f"kl{number}", "master", "br0", "up")

    def as_person(self, *words: str | Path, at: str = "") -> list[str]:
        """The command as the person runs it, at a machine of their own or at a host."""
        place = self[at].namespace if at else self.person
        return ["nsenter", f"--net=/run/netns/{place}", "env",
                f"XDG_CONFIG_HOME={self.directory}/config", f"KVCTL_ENDPOINTS={self.endpoints}",
                *map(str, words)]

    def kvctl(self, *words: str | Path, check: bool = True, stdin: str | None = None,
              timeout: float = 120) -> subprocess.CompletedProcess[str]:
        return run(*self.as_person(self.bin / "kvctl", *words), check=check, stdin=stdin,
                   timeout=timeout)

    def json(self, *words: str | Path) -> Any:
        return json.loads(self.kvctl(*words, "-o", "json").stdout)

    def ready_hosts(self) -> list[str]:
        done = self.kvctl("node", "ls", "-o", "json", check=False)
        if done.returncode != 0:
            return []
        return [node["name"] for node in json.loads(done.stdout)["nodes"]
                if node["status"] == "ready" and node.get("info", {}).get("subnet")]

    def get(self, url: str, timeout: int = 2) -> str | None:
        """What a person's browser would get; None if nobody answers."""
        done = run(*self.as_person("curl", "-sf", "--max-time", str(timeout), url), check=False)
        return done.stdout if done.returncode == 0 else None

    def pages(self, port: int) -> list[str]:
        """Where a published page is answered: on every host."""
        return [f"http://{host.address}:{port}/index.html" for host in self.hosts]

    def clean(self) -> None:
        """As it was at the start: nothing runs, and all hosts take work."""
        for one in self.json("ls")["applications"]:
            self.kvctl("down", "-p", one["application"])
        for node in self.json("node", "ls")["nodes"]:
            if node["settings"].get("cordoned"):
                self.kvctl("node", "uncordon", node["name"])
        wait_until("all hosts are ready", lambda: self.ready_hosts() == list(HOSTS), 30)
        for host in self.hosts:
            host.docker("volume", "prune", "--force")

    def give_image(self, name: str, folder: Path, *changes: str) -> None:
        """An image from a folder, on the first host: the others get it from there."""
        archive = self.directory / "image.tar"
        run("tar", "-C", folder, "-cf", archive, ".")
        options: Sequence[str] = [word for change in changes for word in ("--change", change)]
        self.hosts[0].docker("import", *options, str(archive), name)

    def last_words(self, lines: int = 15) -> str:
        return "\n".join(f"--- {host.name}: kvagent\n{host.log_tail('kvagent', lines)}"
                         for host in self.hosts)

    def stop(self) -> None:
        for host in self.hosts:
            with contextlib.suppress(Exception):
                host.stop()
        for namespace in (*(host.namespace for host in self.hosts), self.person,
                          f"{self.prefix}-sw"):
            run("ip", "netns", "del", namespace, check=False)
        unmount(self.directory)
        shutil.rmtree(self.directory, ignore_errors=True)
