"""A flipped bit in any file of a data directory is never served: bit_flips_test.py BIN.

Run from the repository's root. Each case restores the directories of a killed cluster, flips one
bit on one member or on all three, and starts the cluster while a client writes to all members.
A member must repair itself and serve all acknowledged writes, or refuse to start. It may refuse only
for damage to its identity or its log, and it may wait only if an entry is damaged on all members.

KEELSON_BIT_FLIPS=N tries N places in each kind of file, on one member and on all three. Without
it, three cases run. KEELSON_BIT_FLIPS_SEED repeats the choice of cases and places.
"""

import base64
import collections
import http.client
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

BIN = Path(sys.argv.pop(1)).resolve()
DEADLINE = 30
NAMES = ["m1", "m2", "m3"]
KINDS = {
    "identity": "identity",
    "log": "wal/*.wal",
    "commit": "wal/commit",
    "owner": "wal/owner",
    "pointer": "db/CURRENT",
    "table": "db/*/*.sst",
    "MANIFEST": "db/*/MANIFEST-*",
    "CURRENT": "db/*/CURRENT",
    "OPTIONS": "db/*/OPTIONS-*",
    "IDENTITY": "db/*/IDENTITY",
}
MAY_STOP = {"identity", "owner", "log"}


def encode(data):
    return base64.b64encode(data).decode()


class BitFlipsTest(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="kvd-bit-flips-")
        self.addCleanup(scratch.cleanup)
        self.dir = Path(scratch.name)
        ports = deploy.free_ports(range(31700, 31706))
        self.clients = {n: f"http://127.0.0.1:{p}" for n, p in zip(NAMES, ports[:3])}
        self.peers = {n: f"http://127.0.0.1:{p}" for n, p in zip(NAMES, ports[3:])}
        self.processes = {}
        self.addCleanup(self.kill_all)
        seed = int(os.environ.get("KEELSON_BIT_FLIPS_SEED", random.randrange(1 << 32)))
        print(f"KEELSON_BIT_FLIPS_SEED={seed}", flush=True)
        self.random = random.Random(seed)
        self.model = {}

    def start_all(self):
        members = ",".join(f"{name}={self.peers[name]}" for name in NAMES)
        for name in NAMES:
            peer, client = self.peers[name], self.clients[name]
            with open(self.dir / f"{name}.log", "wb") as log:
                self.processes[name] = subprocess.Popen(
                    [BIN / "kvd", f"--name={name}", f"--data-dir={self.dir / 'live' / name}",
                     f"--initial-advertise-peer-urls={peer}", f"--listen-peer-urls={peer}",
                     f"--listen-client-urls={client}", f"--advertise-client-urls={client}",
                     f"--initial-cluster={members}"], stdout=log, stderr=log)

    def kill_all(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def call(self, name, method, timeout=DEADLINE, **request):
        """Returns the response, an error with its "code", or None if the member did not respond."""
        url = f"{self.clients[name]}/v3/kv/{method}"
        try:
            with urllib.request.urlopen(url, json.dumps(request).encode(), timeout) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            return json.load(error)
        except (OSError, http.client.HTTPException):
            return None

    def put_keys(self, numbers):
        for number in numbers:
            key, value = encode(b"k%03d" % number), encode(self.random.randbytes(200))
            revision = self.call("m1", "put", key=key, value=value)["header"]["revision"]
            self.model[key] = value
        return revision

    def write_until(self, done, written):
        number = 0
        while not done.wait(0.002):
            number += 1
            key = encode(b"w%06d" % number)
            if "header" in (self.call(NAMES[number % 3], "put", 0.5, key=key, value=key) or {}):
                written[key] = key

    def outcome_of(self, name, written):
        """Checks what the member serves. Returns None while its outcome is open."""
        code = self.processes[name].poll()
        log = (self.dir / f"{name}.log").read_text(errors="replace")
        if code is not None:
            last_line = log.splitlines()[-1]
            self.assertGreater(code, 0, last_line)
            self.assertIn(str(self.dir / "live" / name), last_line, "the error names no file")
            return "stopped"
        acknowledged = {**self.model, **written}
        response = self.call(name, "range", 0.5, key=encode(b"k"), range_end=encode(b"x"))
        if response is None or "code" in response:
            return "waits" if "no reachable member has an intact copy" in log else None
        served = {pair["key"]: pair["value"] for pair in response.get("kvs", [])}
        self.assertTrue(acknowledged.items() <= served.items(), f"{name} lacks acknowledged data")
        self.assertTrue(all(served[key] == key for key in served.keys() - acknowledged.keys()))
        return "repaired" if re.search("is repaired|rebuilt the damaged", log) else "served"

    def outcomes(self, written=None):
        deadline = time.monotonic() + DEADLINE
        while True:
            found = {name: self.outcome_of(name, written or {}) for name in NAMES}
            if sum(outcome in ("stopped", "waits") for outcome in found.values()) >= 2:
                return {name: outcome or "without a quorum" for name, outcome in found.items()}
            if all(found.values()):
                return found
            self.assertLess(time.monotonic(), deadline, found)
            time.sleep(0.02)

    def make_directories(self):
        """Leaves half of the keys in table files (a compaction flushes), and all in the log."""
        self.start_all()
        self.outcomes()
        self.assertIn("header", self.call("m1", "compaction", revision=self.put_keys(range(60))))
        self.put_keys(range(60, 120))
        deadline = time.monotonic() + DEADLINE
        while not all(self.files(name, "table") for name in NAMES):
            self.assertLess(time.monotonic(), deadline, "a member has not flushed")
            time.sleep(0.02)
        self.assertEqual(set(self.outcomes().values()), {"served"})
        self.kill_all()
        (self.dir / "live").rename(self.dir / "saved")

    def files(self, name, kind):
        return sorted((self.dir / "live" / name / "member").glob(KINDS[kind]))

    def flip(self, name, kind):
        """Flips a bit of a byte that is not zero, since most of a log segment is unused."""
        places = [(path, match.start()) for path in self.files(name, kind)
                  for match in re.finditer(rb"[^\0]", path.read_bytes().rstrip(b"\0"))]
        self.assertTrue(places, f"{name} has no file of the kind {kind}")
        path, offset = self.random.choice(places)
        bit = self.random.randrange(8)
        with open(path, "r+b") as file:
            byte = os.pread(file.fileno(), 1, offset)[0]
            os.pwrite(file.fileno(), bytes([byte ^ 1 << bit]), offset)
        return f"{name}: {path.name}, byte {offset}, bit {bit}"

    def run_case(self, kind, count):
        self.kill_all()
        shutil.rmtree(self.dir / "live", ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", self.dir / "saved", self.dir / "live"],
                       check=True)
        damaged = self.random.sample(NAMES, count)
        with self.subTest(flips=[self.flip(name, kind) for name in damaged]):
            done, written = threading.Event(), {}
            writer = threading.Thread(target=self.write_until, args=(done, written))
            self.start_all()
            writer.start()
            try:
                self.outcomes(written)
            finally:
                done.set()
                writer.join()
            found = self.outcomes(written)
            for name in NAMES:
                may_stop = kind in MAY_STOP and name in damaged
                self.assertTrue(found[name] in ("served", "repaired") or may_stop, found)
            return [found[name] for name in damaged]
        return ["FAILED"]

    def test_a_flipped_bit_is_never_served(self):
        self.make_directories()
        cases = [(kind, count) for kind in KINDS for count in (1, 3)]
        places = int(os.environ.get("KEELSON_BIT_FLIPS", 0))
        for kind, count in cases if places else self.random.sample(cases, 3):
            outcomes = collections.Counter()
            for _ in range(places or 1):
                outcomes.update(self.run_case(kind, count))
            print(f"{kind:<9} on {count} of 3: {dict(outcomes)}", flush=True)


if __name__ == "__main__":
    unittest.main()
