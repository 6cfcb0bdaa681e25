"""Somebody who asks for pages all the time, and counts what fails.

Each page is asked for over new connections and over one that is kept for as long as the server keeps
it. This file is also the program that does so, inside of a network of the lab.
"""

import http.client
import json
import signal
import sys
import threading
import time
import urllib.parse
from collections.abc import Sequence

from lab.commands import Failure
from lab.machine import Machine

PAUSE = 0.05  # between two requests of one connection


class Visitors:
    """From their making until leave()."""

    def __init__(self, machines: Sequence[Machine], urls: Sequence[str]) -> None:
        """Starts one client on each machine."""
        self.processes = [machine.start_module("visitors", *urls) for machine in machines]

    def leave(self) -> int:
        """How many requests were answered. Ends all if one was not."""
        answered = 0
        failed: list[str] = []
        for process in self.processes:
            process.terminate()
            said, _ = process.communicate(timeout=60)
            report = json.loads(said)
            answered += report["answered"]
            failed += report["failed"]
        if failed:
            raise Failure(f"{len(failed)} of {answered + len(failed)} requests failed: " +
                             "; ".join(failed[:5]))
        if answered == 0:
            raise Failure("nobody asked for anything")
        return answered


class Visit(threading.Thread):
    """One page, again and again."""

    def __init__(self, url: str, keeps: bool) -> None:
        super().__init__(daemon=True)
        self.url = urllib.parse.urlsplit(url)
        self.keeps = keeps
        self.over = threading.Event()
        self.answered = 0
        self.failed: list[str] = []

    def run(self) -> None:
        connection = http.client.HTTPConnection(self.url.netloc, timeout=10)
        while not self.over.wait(PAUSE):
            reused = connection.sock is not None
            begin = time.time()
            try:
                connection.request("GET", self.url.path or "/")
                answer = connection.getresponse()
                answer.read()
                if answer.status != 200:
                    raise http.client.HTTPException(f"status {answer.status}")
                self.answered += 1
                if not self.keeps:
                    connection.close()
            except (OSError, http.client.HTTPException) as error:
                connection.close()
                when = time.strftime("%H:%M:%S", time.localtime(begin))
                self.failed.append(
                    f"{when}, {time.time() - begin:.2f} s, {self.url.netloc}, "
                    f"{'kept' if reused else 'new'} connection: {error!r}")


def main(urls: list[str]) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    visits = [Visit(url, keeps) for url in urls for keeps in (False, True)]
    for visit in visits:
        visit.start()
    print("ready", flush=True)
    signal.sigwait({signal.SIGTERM})
    for visit in visits:
        visit.over.set()
    for visit in visits:
        visit.join()
    print(json.dumps({"answered": sum(visit.answered for visit in visits),
                      "failed": [text for visit in visits for text in visit.failed]}))


if __name__ == "__main__":
    main(sys.argv[1:])
