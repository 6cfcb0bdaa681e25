"""Random changes of keys, leases, users and roles, and the state that each of them leads to."""

import base64
import copy
import json
import os
import random
import urllib.request

from backup_test import wait_until

SEED = int(os.environ.get("KEELSON_SEED", random.randrange(1 << 32)))


def encode(text):
    return base64.b64encode(text.encode()).decode()


def decode(text):
    return base64.b64decode(text).decode(errors="surrogateescape")


def call(url, method, **request):
    with urllib.request.urlopen(f"{url}/v3/{method}", json.dumps(request).encode(), 60) as page:
        return json.load(page)


def read_keys(url, revision=0):
    found = call(url, "kv/range", key=encode("\0"), rangeEnd=encode("\0"), revision=revision)
    return int(found["header"]["revision"]), {
        decode(pair["key"]): (decode(pair.get("value", "")), int(pair.get("lease", 0)),
                              int(pair["mod_revision"])) for pair in found.get("kvs", [])}


def read_state(url):
    revision, keys = read_keys(url)
    return {
        "revision": revision, "keys": keys,
        "leases": {int(one["ID"]) for one in call(url, "lease/leases").get("leases", [])},
        "users": {name: set(call(url, "auth/user/get", name=name).get("roles", []))
                  for name in call(url, "auth/user/list").get("users", [])},
        "roles": {name: {decode(one["key"])
                         for one in call(url, "auth/role/get", role=name).get("perm", [])}
                  for name in call(url, "auth/role/list").get("roles", [])}}


class Model:
    """Changes the cluster at random, and records what it must contain."""

    def __init__(self, url):
        self.url, self.random, self.count = url, random.Random(SEED), 0
        self.state = {"revision": 1, "keys": {}, "leases": set(), "users": {}, "roles": {}}
        self.moments = {}  # by the value of --at

    def record(self, at=None):
        self.moments[at or str(self.state["revision"])] = copy.deepcopy(self.state)

    def put(self, key, lease=0):
        self.count += 1
        value = f"<value {self.count}>"
        call(self.url, "kv/put", key=encode(key), value=encode(value), lease=lease)
        self.state["revision"] += 1
        self.state["keys"][key] = (value, lease, self.state["revision"])
        self.record()
        return value

    def forget(self, keys):
        self.state["revision"] += bool(keys)
        for key in keys:
            del self.state["keys"][key]

    def keys_of(self, lease):
        return [key for key, pair in self.state["keys"].items() if pair[1] == lease]

    def change_keys(self):
        key, lease = f"k{self.random.randrange(12)}", self.random.randint(1, 4)
        kind = self.random.choice(["put", "put", "delete", "lease"])
        if kind == "put":
            self.put(key, lease if lease in self.state["leases"] else 0)
        elif kind == "delete":
            call(self.url, "kv/deleterange", key=encode(key))
            self.forget([key] if key in self.state["keys"] else [])
        elif lease in self.state["leases"]:
            call(self.url, "lease/revoke", ID=lease)
            self.state["leases"].remove(lease)
            self.forget(self.keys_of(lease))
        else:
            call(self.url, "lease/grant", ID=lease, TTL=3600)
            self.state["leases"].add(lease)
        self.record()

    def change_users(self):
        users, roles = self.state["users"], self.state["roles"]
        user, role = f"u{self.random.randrange(3)}", f"r{self.random.randrange(3)}"
        if user not in users:
            call(self.url, "auth/user/add", name=user, options={"no_password": True})
            users[user] = set()
        elif role not in roles:
            call(self.url, "auth/role/add", name=role)
            call(self.url, "auth/role/grant", name=role, perm={"key": encode(user)})
            roles[role] = {user}
        elif role not in users[user]:
            call(self.url, "auth/user/grant", user=user, role=role)
            users[user].add(role)
        else:
            call(self.url, "auth/user/delete", name=user)
            del users[user]
        self.record()

    def let_leases_expire(self):
        """Returns the revisions of three expiries, which usually share a log entry."""
        leases = {101, 102, 103}
        for lease in leases:
            call(self.url, "lease/grant", ID=lease, TTL=8)
            self.state["leases"].add(lease)
            self.record()
        for lease in leases:
            self.put(f"expiring{lease}", lease)
        first = self.state["revision"] + 1
        wait_until(lambda: read_keys(self.url)[0] == first + 2, "the leases expire")
        for revision in range(first, first + 3):
            (key,) = set(self.state["keys"]) - set(read_keys(self.url, revision)[1])
            self.state["leases"].remove(self.state["keys"][key][1])
            self.forget([key])
            self.record()
        return [str(revision) for revision in range(first, first + 3)]
