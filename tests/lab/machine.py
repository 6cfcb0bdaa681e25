"""One machine of the lab, with its own processes, network, disk and boot id."""

import contextlib
import os
import random
import shutil
import signal
import subprocess
import uuid
from collections.abc import Iterator, Sequence
from pathlib import Path

from lab.commands import REPOSITORY, Done, Word, require, run, wait_until
from lab.namespaces import Namespaces, Switch, child_of

NETWORK = "10.99.0"
USER_ADDRESS = f"{NETWORK}.1"
INSTALLED = Path("/usr/local/sbin")  # on the machine's own disk, and first on its PATH


def python_module(module: str) -> list[str]:
    """Returns the command that runs a module of this package on a machine."""
    return ["env", f"PYTHONPATH={REPOSITORY / 'tests'}", "python3", "-B", "-m", f"lab.{module}"]


class Machine:
    """A machine is off until power_on(). Its disk and its logs are kept in `directory`."""

    def __init__(self, switch: Switch, directory: Path, number: int,
                 shared: Sequence[Path] = ()) -> None:
        """The machine can write to the `shared` directories of the real one, at the same paths."""
        self.name = directory.name
        self.address = f"{NETWORK}.{number}"
        self.directory = directory
        self.disk = directory / "disk"
        self.environment = {"PATH": f"{INSTALLED}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root",
                            "LANG": "C.UTF-8"}
        self._switch = switch
        self._mac = f"02:00:00:00:00:{number:02x}"
        self._shared = shared
        self._namespaces: Namespaces | None = None
        self._daemons: dict[str, subprocess.Popen[bytes]] = {}
        self._pids: dict[str, int] = {}  # of the daemons themselves, not of their parents
        self._log_offsets: dict[str, int] = {}
        self._format_disk()

    def _format_disk(self) -> None:
        (self.disk / "etc").mkdir(parents=True)
        for name, text in {"hostname": self.name, "machine-id": uuid.uuid4().hex,
                           "hosts": f"127.0.0.1 localhost\n127.0.1.1 {self.name}",
                           "resolv.conf": f"nameserver {USER_ADDRESS}"}.items():
            (self.disk / "etc" / name).write_text(text + "\n")

    def replace_disk(self) -> None:
        """Gives the machine an empty disk. REQUIRES: the machine is off."""
        assert not self.is_on
        shutil.rmtree(self.disk)
        self._format_disk()

    @property
    def is_on(self) -> bool:
        return self._namespaces is not None

    @property
    def _init(self) -> int:
        assert self._namespaces is not None, f"{self.name} is off"
        return self._namespaces.pid

    def boot(self) -> None:
        """Starts the machine without any of its daemons."""
        assert not self.is_on
        self._namespaces = Namespaces(
            "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--mount-proc",
            Path(__file__).with_name("boot.sh"), self.disk, self.name, f"ro:{REPOSITORY}",
            *(f"rw:{path}" for path in self._shared), "--")
        self._switch.connect(self.name, self._init, self._mac)
        self.run("ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        self.set_link("up")

    def connect(self, switch: Switch, device: str, address: str) -> None:
        """Adds a link to another network, until the machine is off."""
        switch.connect(self.name, self._init, self._mac, device)
        self.sh(f"ip address add {address}/24 dev {device}; ip link set {device} up")

    def power_on(self) -> None:
        """Boots the machine. Subclasses also start the daemons that the machine starts at boot."""
        self.boot()

    def power_off(self) -> None:
        """Kills all processes at once. Mounts, /run, network devices and firewall rules are lost."""
        if self._namespaces is None:
            return
        namespaces, self._namespaces = self._namespaces, None
        try:
            self._switch.disconnect(self.name)  # first, so that no peer sees a connection close
        finally:
            namespaces.close()
        while self._daemons:
            self._daemons.popitem()[1].wait(timeout=60)

    def set_link(self, state: str) -> None:
        """Sets the machine's network link "up" or "down"."""
        self.run("ip", "link", "set", "eth0", state)

    def inside(self, *words: Word, **environment: str) -> list[str]:
        """Returns a command line that runs `words` on the machine.

        Only a child process can enter a PID namespace. `timeout` without a limit is its parent and
        forwards SIGTERM and SIGINT, and `setpriv` makes the child die if the parent is killed.
        """
        variables = [f"{name}={value}" for name, value in (self.environment | environment).items()]
        return ["nsenter", "--target", str(self._init), "--mount", "--net", "--uts", "--ipc", "--pid",
                "--no-fork", "timeout", "--foreground", "0", "setpriv", "--pdeathsig", "KILL",
                "env", "--ignore-environment", *variables, *map(str, words)]

    def run(self, *words: Word, check: bool = True, stdin: str | None = None,
            timeout: float = 60) -> Done:
        return run(*self.inside(*words), check=check, stdin=stdin, timeout=timeout)

    def sh(self, script: str, check: bool = True) -> Done:
        return self.run("sh", "-c", script, check=check)

    def path(self, path: Word) -> Path:
        """Returns the path by which the real machine reaches a file of this one, until it is off."""
        return Path(f"/proc/{self._init}/root") / Path(path).relative_to("/")

    def write(self, path: Word, text: str, mode: int = 0o644) -> None:
        file = self.path(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def install(self, program: Path, name: str = "") -> Path:
        """Puts a program on the machine's PATH as a package does: running processes keep the old file."""
        installed = INSTALLED / (name or program.name)
        target = self.disk / installed.relative_to("/")
        if not (target.exists() and target.samefile(program)):
            new = target.with_name(uuid.uuid4().hex)
            try:
                new.hardlink_to(program.resolve())
            except OSError:  # The program is on another file system.
                shutil.copy(program, new)
            new.replace(target)
        return installed

    def start(self, name: str, *words: Word, **environment: str) -> None:
        """Starts a daemon. Its output is appended to a log that survives a power loss."""
        assert not self.runs(name), f"{name} already runs on {self.name}"
        with open(self._log(name), "ab") as log:
            self._log_offsets[name] = log.tell()
            self._daemons[name] = subprocess.Popen(
                self.inside(*words, **environment), stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, start_new_session=True)
        while self.runs(name):
            if pid := child_of(self._daemons[name].pid):
                self._pids[name] = pid
                return

    def start_module(self, module: str, *words: str) -> subprocess.Popen[str]:
        """Runs a module of this package on the machine, and waits until it prints "ready"."""
        process = subprocess.Popen(
            self.inside(*python_module(module), *words),
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, start_new_session=True)
        require(process.stdout and process.stdout.readline() == "ready\n",
                f"{module} did not start on {self.name}")
        return process

    @contextlib.contextmanager
    def forwarded_port(self) -> Iterator[int]:
        """Yields a free loopback port of the real machine, which leads to the same port of this one."""
        # An outgoing connection could take a port that the kernel has chosen.
        port = next(one for one in random.sample(range(10000, 14000), 100)
                    if not run("ss", "-Hatn", f"sport = :{one}").stdout)
        inner = f"nsenter --target {self._init} --net socat - TCP\\:127.0.0.1\\:{port}"
        with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "socat",
                               f"TCP-LISTEN:{port},bind=127.0.0.1,reuseaddr,fork", f"EXEC:{inner}"],
                              stderr=subprocess.DEVNULL) as process:
            try:
                wait_until("socat listens", lambda: run("ss", "-Hltn", f"sport = :{port}").stdout, 30)
                yield port
            finally:
                process.terminate()

    def runs(self, name: str) -> bool:
        return name in self._daemons and self._daemons[name].poll() is None

    def send_signal(self, name: str, how: signal.Signals) -> None:
        if self.runs(name):
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._pids[name], how)

    def kill(self, name: str, how: signal.Signals = signal.SIGKILL) -> None:
        """Sends a signal to a daemon, if it runs, and waits for its end."""
        self.send_signal(name, how)
        if daemon := self._daemons.pop(name, None):
            daemon.wait(timeout=60)

    def _log(self, name: str) -> Path:
        return self.directory / f"{name}.log"

    def news(self, name: str) -> str:
        """Returns what a daemon has logged since its last start."""
        return self._log(name).read_bytes()[self._log_offsets[name]:].decode(errors="replace")

    def log_tail(self, name: str, lines: int = 15) -> str:
        if not self._log(name).exists():
            return ""
        return "".join(self._log(name).read_text(errors="replace").splitlines(True)[-lines:])
