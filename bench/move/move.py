"""Measures how long PostgreSQL pauses under pgbench while its volume moves.

The pause is the longest time between two committed transactions, by the table pgbench_history.
"""

import argparse
import statistics
import sys
import time
from pathlib import Path

from lab.cluster import Lab
from lab.commands import wait_until
from lab.host import REGISTRY
from lab.project import Project
from lab.registry import start_registry

GOAL_SECONDS = 5
SERVICES = f"""
  db:
    image: {REGISTRY}/library/postgres:15
    environment: {{POSTGRES_PASSWORD: secret}}
    volumes: ["rows:/var/lib/postgresql/data"]
    healthcheck: {{test: [CMD, pg_isready, -h, 127.0.0.1], interval: 500ms, start_period: 2m}}
  load:
    image: {REGISTRY}/library/postgres:15
    init: true
    environment: {{PGHOST: db, PGUSER: postgres, PGPASSWORD: secret, PGCONNECT_TIMEOUT: "2"}}
    command: sh -c 'while sleep 0.1; do pgbench --no-vacuum --client 4 --rate ${{RATE}} --time 3600; done'
volumes:
  rows: {{}}
"""
LONGEST_GAP = """SELECT extract(epoch FROM max(gap)) FROM
    (SELECT mtime, mtime - lag(mtime) OVER (ORDER BY mtime) AS gap FROM pgbench_history) AS gaps
    WHERE mtime > to_timestamp({})"""


def query(project: Project, statement: str) -> float:
    return float(project.kvctl("exec", "db", "psql", "-U", "postgres", "-Atc", statement).stdout)


def await_transactions(project: Project, count: int) -> None:
    since = f"SELECT count(*) FROM pgbench_history WHERE mtime > to_timestamp({time.time()})"
    wait_until("pgbench commits", lambda: query(project, since) > count, 120, 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bin", type=Path, default="build/release/bin", metavar="DIRECTORY")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--scale", type=int, default=64, help="of pgbench; 64 gives 1 GB")
    parser.add_argument("--rate", type=int, default=200, help="transactions a second")
    options = parser.parse_args()
    pauses = []
    with Lab(options.bin) as lab:
        start_registry(lab.user)
        project = Project(lab, "moved", SERVICES, RATE=str(options.rate))
        project.up("db")
        project.kvctl("exec", "db", "pgbench", "-U", "postgres", "-iq", f"--scale={options.scale}", "postgres",
                      timeout=900)
        project.up()
        size = query(project, "SELECT pg_database_size('postgres')")
        print(f"{size / 1e9:.2f} GB without the write-ahead log\n| move (s) | pause (s) |\n|---|---|")
        await_transactions(project, 5 * options.rate)
        for _ in range(options.rounds):
            target = "h2" if project.the("db")["host"] == "h1" else "h1"
            begin = time.time()
            lab.kvctl("volume", "move", "moved_rows", target, timeout=900)
            took = time.time() - begin
            await_transactions(project, 5 * options.rate)
            pauses.append(query(project, LONGEST_GAP.format(begin)))
            print(f"| {took:.1f} | {pauses[-1]:.1f} |", flush=True)
    print(f"median pause: {statistics.median(pauses):.1f} s; the goal is under {GOAL_SECONDS} s")
    return 0 if statistics.median(pauses) < GOAL_SECONDS else 1


if __name__ == "__main__":
    sys.exit(main())
