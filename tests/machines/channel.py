"""The lab's end of the serial port on which guest_files/command_server.py listens."""

import contextlib
import itertools
import json
import socket
import threading
from concurrent.futures import Future
from typing import Any

from lab.commands import Done, Failure


class Channel:
    """Lasts for one boot of a guest. Any thread may call run()."""

    def __init__(self, connection: socket.socket) -> None:
        self.ready = threading.Event()
        self._connection = connection
        self._numbers = itertools.count()
        self._lock = threading.Lock()
        self._waiting: dict[int, Future[dict[str, Any]]] = {}
        threading.Thread(target=self._receive, daemon=True).start()

    def _receive(self) -> None:
        # A power loss can reset the connection, or cut a line short.
        with contextlib.suppress(OSError, ValueError), self._connection.makefile("rb") as lines:
            for response in map(json.loads, lines):
                if "ready" in response:
                    self.ready.set()
                else:
                    self._waiting.pop(response["number"]).set_result(response)
        with self._lock:
            self._connection.close()
            for future in self._waiting.values():
                future.set_exception(ConnectionError())

    def run(self, words: list[str], stdin: str, timeout: float) -> Done:
        """After a timeout the command keeps running in the guest."""
        future: Future[dict[str, Any]] = Future()
        try:
            with self._lock:
                number = next(self._numbers)
                self._waiting[number] = future
                request = {"number": number, "words": words, "stdin": stdin}
                self._connection.sendall(json.dumps(request).encode() + b"\n")
            response = future.result(timeout)
        except TimeoutError as late:
            raise Failure(f"{' '.join(words)}\ndid not end within {timeout:.0f} s") from late
        except OSError as error:
            raise Failure(f"{' '.join(words)}\ndid not end: the guest is off") from error
        return Done(words, response["code"], response["stdout"], response["stderr"])
