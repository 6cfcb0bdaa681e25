"""A network process under test, and the agent that talks to it."""

import json
import os
import shutil
import socket
import subprocess
import tempfile
import time


def wait_until(what, condition, seconds=15):
    """Returns the first true result of `condition`."""
    end = time.monotonic() + seconds
    while True:
        result = condition()
        if result:
            return result
        if time.monotonic() > end:
            raise AssertionError(f"{what}: not within {seconds} s")
        time.sleep(0.02)


class Host:
    """The folder of one host, and the processes that serve from it one after the other."""

    def __init__(self, program, before=(), options=()):
        self.program = program
        self.folder = tempfile.mkdtemp(prefix="keelson-net-")
        self.control = self.folder + "/net.sock"
        self.command = [*before, program, "--control", self.control, "--state",
                        self.folder + "/net.json", *options]
        self.processes = []

    def start(self):
        process = subprocess.Popen([*self.command, "run"])
        self.processes.append(process)
        return process

    def call(self):
        """A connection to the process, as soon as there is one."""
        def connect():
            connection = socket.socket(socket.AF_UNIX)
            try:
                connection.connect(self.control)
                return connection
            except OSError:
                connection.close()
                return None
        return wait_until("the network process listens", connect)

    def tell(self, state):
        """Sends a state and returns the answer. A process that leaves closes the connection: then the
        next one is asked, as an agent does."""
        def answer():
            with self.call() as connection:
                connection.settimeout(30)
                try:
                    connection.sendall(json.dumps(state).encode() + b"\n")
                    return connection.makefile().readline()
                except ConnectionError:  # It has left before it read the state.
                    return ""
        return json.loads(wait_until("the network process answers", answer))

    def remove(self):
        return subprocess.run([*self.command, "remove"], timeout=60, check=False).returncode

    def close(self):
        for process in self.processes:
            if process.poll() is None:
                process.terminate()
            process.wait(timeout=30)
        shutil.rmtree(self.folder, ignore_errors=True)


def program_of(arguments):
    """The program under test; the folder of binaries is the last argument."""
    return os.path.abspath(arguments.pop() + "/net_process")
