"""Reads the problems of a cluster from `doctor`, the console, a webhook receiver and the metrics."""

import json
import re
from dataclasses import dataclass, field
from typing import Any

from lab.cluster import Lab
from lab.commands import Failure, require, wait_until
from lab.machine import python_module

CONSOLE = "http://127.0.0.1:8700"
PLACES = ("doctor", "console", "alert", "metric")

Entry = dict[str, Any]  # Each has a "kind".


@dataclass
class Report:
    """The open problems that one place shows. After an error, nothing is known of them."""

    place: str
    entries: list[Entry] = field(default_factory=list)
    error: str | None = None

    def find(self, kind: str, name: str) -> Entry | None:
        """A metric only counts problems, so it need not have the name or advice."""
        return next((one for one in self.entries if one["kind"] == kind
                     and (self.place == "metric" or (name in json.dumps(one) and one.get("advice")))), None)

    def __str__(self) -> str:
        lines = [self.error] if self.error else [json.dumps(one) for one in self.entries]
        return f"{self.place} shows:\n  " + "\n  ".join(lines or ["nothing"])


def start_receiver(lab: Lab, port: int) -> None:
    """Starts a server on the user's machine that logs the bodies of the requests for /record."""
    lab.user.start(f"receiver-{port}", *python_module("echo_server"), PORT=str(port))
    wait_until("the receiver listens", lambda: lab.get(f"http://127.0.0.1:{port}/"), 30, 0.5)


class Reports:
    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        self.known_kinds: set[str] = set()  # The metric has a series for each kind of the product.
        self._slow_disks: set[str] = set()
        start_receiver(lab, 8000)
        lab.kvctl("webhook", "add", "ops", stdin=f"http://{lab.user.address}:8000/record")
        lab.user.start("console", "kvctl", "ui", "--no-browser", "--port=8700")
        wait_until("the console prints its address", lambda: "token=" in lab.user.news("console"), 30)
        token = re.findall(r"token=(\w+)", lab.user.news("console"))[0]
        self._secret = self._call("sign-in", token, {})["secret"]

    def read(self, place: str) -> Report:
        readers = {"doctor": self._doctor, "console": self._console, "alert": self._alerts, "metric": self._metrics}
        try:
            return Report(place, [one for one in readers[place]() if one.get("kind")])
        except (Failure, ValueError, KeyError) as error:
            return Report(place, error=repr(error))

    def is_healthy(self, report: Report) -> bool:
        """Tolerates slow syncs, which are real on a busy machine. A metric may count those that `doctor` has named."""
        self._slow_disks |= {one["subject"] for one in report.entries
                             if one.get("subject", "").startswith("disk of member")}

        def is_slow_disk(one: Entry) -> bool:
            if report.place == "metric":
                return bool(one["kind"] == "member-slow" and one["count"] <= len(self._slow_disks))
            return one.get("subject") in self._slow_disks

        return not report.error and all(map(is_slow_disk, report.entries))

    def _doctor(self) -> list[Entry]:
        done = self._lab.kvctl("doctor", "-o", "json", check=False)
        require(done.stdout, f"doctor exits with {done.returncode}: {done.stderr}")
        return list(json.loads(done.stdout)["findings"])

    def _call(self, name: str, secret: str, body: Entry) -> Any:
        return json.loads(self._lab.user.run(
            "curl", "--silent", "--fail-with-body", "--header", f"Origin: {CONSOLE}", "--header",
            f"Authorization: Bearer {secret}", "--json", json.dumps(body), f"{CONSOLE}/api/{name}").stdout)

    def _console(self) -> list[Entry]:
        return list(self._call("table", self._secret, {"command": "doctor", "json": True})["json"]["findings"])

    def _alerts(self) -> list[Entry]:
        # The receiver's threads may print two bodies on one line.
        text, last = self._lab.user.news("receiver-8000"), {}
        for start in re.finditer(r'\{"id"', text):
            body = json.JSONDecoder().raw_decode(text, start.start())[0]
            last[body["alert"], body["subject"]] = body
        return [{"kind": kind} | {key: body.get(key) for key in ("subject", "what", "why", "advice")}
                for (kind, _), body in last.items() if body["status"] == "firing" and kind != "test"]

    def _metrics(self) -> list[Entry]:
        samples: list[Entry] = []
        for host in self._lab.hosts + self._lab.further_hosts:
            if host.runs("kvagent"):
                page = host.run("curl", "--silent", "--fail", "--max-time", "10",
                                "http://127.0.0.1:7601/metrics").stdout
                samples += [{"kind": kind, "agent": host.name, "count": float(count)} for kind, count in
                            re.findall(r'^keelson_cluster_problems\{kind="(.+?)"\} (\S+)', page, re.MULTILINE)]
        require(samples, "no agent has the metric")
        self.known_kinds |= {one["kind"] for one in samples}
        return [one for one in samples if one["count"] > 0]
