"""Patroni keeps its primary while its store moves from three members of etcd to Keelson and back."""

import contextlib
import json
import os
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import program  # noqa: E402: the path comes first
from harness import expect, run_scenarios, until  # noqa: E402
from moves import Moves  # noqa: E402
from sides import encoded  # noqa: E402


class Database:
    def __init__(self, stack):
        self.stack, self.rows = stack, 0

    def on_etcd(self):
        self.moves = Moves(self.stack)
        # Without use_proxies, Patroni would read the list of members and bypass the balancer.
        self.pair = self.stack.enter_context(program.two_servers({"hosts": [self.moves.balancer.endpoint], "use_proxies": True}))
        program.start(self.pair)
        self.primary, _ = until("two servers", 60, self.pair.roles)
        self.first = self.identity()

    def identity(self):
        """A demotion restarts PostgreSQL, a promotion begins a timeline, and a lost lock is created again."""
        lock, = self.moves.primary.call("kv/range", key=encoded("/service/keelson/leader"))["kvs"]
        return {"lock": (lock["value"], lock["create_revision"], lock["lease"]),
                "timeline": self.primary.ask("patroni").get("timeline"),
                "started": self.primary.sql("SELECT pg_postmaster_start_time()")}

    def insert(self):
        self.primary.sql(f"INSERT INTO t VALUES ({self.rows})")
        self.rows += 1

    def write_for(self, seconds):
        """Returns the longest time that a row has taken."""
        end, longest = time.monotonic() + seconds, 0.0

        def write():
            nonlocal longest
            began = time.monotonic()
            self.insert()
            longest = max(longest, time.monotonic() - began)
            return began > end
        until("the primary accepts rows", seconds + 60, write)
        return longest

    def move(self):
        self.moves.follow()
        self.insert()
        message = self.moves.switch()
        # The lock outlives its TTL only if Patroni renews it at the new primary.
        longest = self.write_for(program.TTL + 5)
        self.moves.stop_former_primary()
        expect("the primary is the same", self.identity() == self.first, f"{self.first}, then {self.identity()}")
        self.check_watches()
        primary, standby = until("two servers", 60, self.pair.roles)
        expect("the roles are the same", primary is self.primary)
        until("the standby has every row", 30, lambda: standby.sql("SELECT count(*) FROM t") == str(self.rows))
        return f"{primary.name} leads on timeline {self.first['timeline']}; longest insert {longest:.2f} s. {message}"

    def check_watches(self):
        """Both servers must apply a setting that only the new primary has."""
        key, setting = "/service/keelson/config", f"{5000 + self.rows}kB"
        config = self.primary.ask("config")
        config["postgresql"]["parameters"]["work_mem"] = setting
        self.moves.primary.put(key, json.dumps(config))
        for server in self.pair.servers:
            until(f"{server.name} applies a new setting", 60, lambda server=server: server.sql(
                f"SELECT pg_size_bytes(current_setting('work_mem')) = pg_size_bytes('{setting}')") == "t")


def main():
    with contextlib.ExitStack() as stack:
        database = Database(stack)
        run_scenarios([("on-etcd", database.on_etcd), ("to-keelson", database.move), ("back-to-etcd", database.move)],
                      chained=True)


if __name__ == "__main__":
    main()
