"""Sends the same random v2 requests to Debian's etcd and to kvd, and compares all responses and events.

    v2_differential_test.py BIN [OPERATIONS [SEED]]
"""

import collections
import json
import random
import shutil
import sys

import servers

SKIPPED = 77
STREAMS = (("/", "true"), ("/a", "true"), ("/b/_h", "true"), ("/c", "false"))


def plain(value):
    """Leaves out the clock, and sorts the listings."""
    if isinstance(value, list):
        return sorted(map(plain, value), key=lambda node: node["key"])
    if not isinstance(value, dict):
        return value
    result = {name: plain(one) for name, one in value.items()}
    if "ttl" in result:
        result.update(ttl=round(result["ttl"], -5), expiration=len(result["expiration"]) > 0)
    return result


def draw(dice, index, known):
    key = "".join("/" + dice.choice(("a", "b", "c", "a", "b", "_h", "\u00e9 ?")) for _ in range(dice.choice((1, 2, 2, 3))))
    key = "/" if dice.random() < 0.01 else dice.choice(known) if known and dice.random() < 0.1 else key
    method = dice.choices(("GET", "PUT", "POST", "DELETE"), (25, 45, 5, 25))[0]
    truth = ("true", "true", "false", "True", "1", "0") * 9 + ("yes",)
    values = ("x", "y", "", "<&> \u00e9\n")
    options = {
        "GET": {"recursive": (0.5, truth), "sorted": (0.5, truth), "quorum": (0.2, truth)},
        "PUT": {"value": (0.8, values), "dir": (0.15, truth), "ttl": (0.2, (10**5, 2 * 10**5, "", "x")),
                "prevExist": (0.25, truth), "prevValue": (0.12, values), "refresh": (0.05, truth),
                "prevIndex": (0.1, (0, "x", *range(max(index - 15, 1), index + 1))), "noValueOnSuccess": (0.03, truth)},
        "POST": {"value": (0.9, values), "dir": (0.1, truth), "ttl": (0.2, (10**5,))},
        "DELETE": {"dir": (0.3, truth), "recursive": (0.2, truth), "prevValue": (0.12, values),
                   "prevIndex": (0.1, range(max(index - 15, 1), index + 1))}}
    parameters = {name: dice.choice(choices) for name, (odds, choices) in options[method].items() if dice.random() < odds}
    if method == "PUT" and dice.random() < 0.1:
        parameters.update(refresh="true", ttl=10**5, value="")
    return method, key, parameters


def same_index(clients):
    """Writes to the server whose index is lower, so that no index has to be translated."""
    while len(set(indexes := [client.call("GET", "/")[1] for client in clients])) > 1:
        clients[indexes.index(min(indexes))].call("PUT", "/_level", value="x")
    for client in clients:
        client.call("PUT", "/_level", value="x")
    return indexes[0] + 1


class Comparison:
    def __init__(self, members, seed):
        self.seed, self.counts = seed, collections.Counter()
        self.clients = [[servers.V2(member) for member in members] for _ in range(3)]
        self.first = self.index = same_index(self.clients[0])
        self.watchers = {stream: [servers.V2(member) for member in members] for stream in STREAMS}
        self.streams = {(key, recursive): [one.begin("GET", key, wait="true", stream="true", recursive=recursive)
                                           for one in pair] for (key, recursive), pair in self.watchers.items()}

    def require_same(self, what, theirs, ours):
        assert theirs == ours, f"seed {self.seed}, at index {self.index}: {what}\netcd: {theirs}\nkvd:  {ours}"

    def call(self, pair, method, key, **parameters):
        theirs, ours = ((status, index, plain(body)) for status, index, body in
                        (client.call(method, key, **parameters) for client in pair))
        self.require_same((method, key, parameters), theirs, ours)
        self.index = max(self.index, ours[1])
        return ours

    def compare_streams(self):
        """Each stream is read up to an event of its own key."""
        for (key, _), pair in self.streams.items():
            mark = "/mark" if key == "/" else key
            self.call(self.clients[0], "DELETE", "/b" if "_h" in key else mark, recursive="true")
            self.call(self.clients[0], "PUT", mark, value="mark")
            events = [[], []]
            for stream, found in zip(pair, events, strict=True):
                while not found or found[-1]["node"]["modifiedIndex"] != self.index:
                    event = plain(json.loads(stream.readline()))
                    # etcd tells a directory's watcher twice of its deletion, and a watcher below only if its key exists.
                    if event not in found[-1:] and not key.startswith(event["node"]["key"] + "/"):
                        found.append(event)
            for theirs, ours in zip(*events, strict=False):
                self.require_same(f"the stream of {key}", theirs, ours)
            self.counts["events"] += len(events[1])

    def run(self, operations):
        dice, known = random.Random(self.seed), collections.deque(maxlen=10)
        for number in range(1, operations + 1):
            pair = dice.choice(self.clients)
            method, key, parameters = draw(dice, self.index, known)
            status, _, body = self.call(pair, method, key, **parameters)
            self.counts["succeeded"] += status < 300
            if status < 300 and method == "POST":
                known.append(body["node"]["key"])
            if status < 300 and method in ("PUT", "DELETE") and "refresh" not in parameters and dice.random() < 0.3:
                self.call(pair, "GET", key, wait="true", waitIndex=max(self.first + 1, self.index - dice.randrange(30)))
                self.counts["events"] += 1
            if number % 50 == 0:  # etcd drops a watcher that has 100 unread events.
                self.compare_streams()
        return f"{operations} requests, {self.counts['succeeded']} without an error, {self.counts['events']} events"


def run(binaries, operations=20_000, seed=1):
    with servers.etcd() as theirs, servers.keelson(binaries, 1) as ours:
        return Comparison([theirs.members[0], ours.members[0]], seed).run(operations)


if __name__ == "__main__":
    if not shutil.which("etcd"):
        print("SKIPPED: the package etcd-server is missing")
        sys.exit(SKIPPED)
    print(run(sys.argv[1], *map(int, sys.argv[2:])))
