"""Runs in a guest, and runs the commands that arrive on its serial port, side by side.

Requests and responses are lines of JSON. No firewall or partition affects the port.
"""

import json
import os
import subprocess
import threading

ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/mnt", "HOME": "/root", "LANG": "C.UTF-8"}


def serve(port: int) -> None:
    lock = threading.Lock()

    def send(**response: object) -> None:
        rest = json.dumps(response).encode() + b"\n"
        with lock:
            while rest:
                rest = rest[os.write(port, rest):]

    def execute(number: int, words: list[str], stdin: str) -> None:
        try:
            done = subprocess.run(words, input=stdin, capture_output=True, text=True,
                                  errors="replace", env=ENVIRONMENT, check=False)
            send(number=number, code=done.returncode, stdout=done.stdout, stderr=done.stderr)
        except OSError as error:
            send(number=number, code=127, stdout="", stderr=str(error))

    send(ready=True)
    with open(port, "rb") as requests:
        for line in requests:
            threading.Thread(target=execute, kwargs=json.loads(line)).start()


if __name__ == "__main__":
    serve(os.open("/dev/" + os.listdir("/sys/class/virtio-ports")[0], os.O_RDWR))
