#!/usr/bin/env python3
"""Runs two servers with etcd's API side by side and reports how they compare.

Both run as three members on loopback, started, loaded and warmed up anew in each of the rounds, which
alternate A/B, B/A, with their data on the same disk and every sync on. All load comes from kvbench
and, unless the cell says otherwise, goes to the leader.

  compare.py                          everything, 5 rounds: over an hour
  compare.py --goals                  the main rows with their goals, beside etcd, ZooKeeper and the floor
  compare.py --quick                  one short round of everything, on small stores
  compare.py --only put --rounds 7    one group; --only put/10x100 runs one cell of it
  compare.py --against HEAD~5         the regressions since a commit; HEAD shows the noise
  compare.py --baseline zookeeper     put, get, watch and fail-over beside ZooKeeper
"""

import argparse
import contextlib
import json
import os
import platform
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import peers
import procstat
import regressions
import report
import rows
import summary_page
import syncprobe
from cells import CELL_ERRORS, SHARING_A_CLUSTER, Environment, Settings, groups
from kvbench_tool import Kvbench
from servers import Etcd, Kvd, kind_of
from tls import Certificates

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MEMORY_FILE_SYSTEMS = {"tmpfs", "ramfs"}
# More CPU than this used by others makes a cell's figures doubtful.
FOREIGN_CPU_LIMIT = 10
ONCE = ("syncs", "idle", "big", "cold")  # groups that --rounds does not repeat
WITH_FLOOR = ("put", "get")  # their single operations can't be faster than bench/floor


def parse_args(argv):
    bin_dir = os.path.join(ROOT, "build", "release", "bin")
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--subject", default=os.path.join(bin_dir, "kvd"),
                        help="server to be judged (%(default)s)")
    peer = parser.add_mutually_exclusive_group()
    peer.add_argument("--baseline", help="server to compare with, or the word zookeeper (etcd 3.7, built by Go)")
    peer.add_argument("--against", metavar="COMMIT",
                      help="compare with the kvd of a commit, or at a path; a verdict needs three rounds")
    parser.add_argument("--kvbench", default=os.path.join(bin_dir, "kvbench"))
    parser.add_argument("--floor",
                        help="the least that a put and a get can cost (floor_bench beside kvbench); '': not measured")
    parser.add_argument("--only", action="append", metavar="GROUP[/CELL]",
                        help="run only these; may be repeated: " + ", ".join(groups()))
    parser.add_argument("--goals", action="store_true",
                        help="run the main rows, and print them as one table; ZooKeeper joins if the baseline is etcd")
    parser.add_argument("--keys", type=int, help=f"keys of the main rows, and puts of the warm-up ({Settings.keys})")
    parser.add_argument("--values", choices=("json", "random"), default=Settings.values)
    parser.add_argument("--cache-mib", type=int,
                        help=f"all caches of a member; the group cold stores ten times as much ({Settings.cache_mib})")
    parser.add_argument("--rounds", type=int, help="rounds of each group (5; --goals: 3; --quick: 1)")
    parser.add_argument("--big-rounds", type=int, default=1,
                        help="rounds of the groups syncs, idle, big and cold (1)")
    parser.add_argument("--seconds", type=float, help="measured time of a cell (5; --quick: 2)")
    parser.add_argument("--big-keys", type=int, help="keys of the big group (1000000)")
    parser.add_argument("--lag-writes", type=int,
                        help="puts that a stopped follower misses before it comes back (210000)")
    parser.add_argument("--quick", action="store_true",
                        help="smallest run that still exercises every cell; figures are rough")
    parser.add_argument("--tls", action="store_true",
                        help="clients and members speak TLS, with certificates on both sides")
    parser.add_argument("--users", action="store_true",
                        help="--tls, and the load comes from a user with a permission for its keys")
    parser.add_argument("--summary", metavar="DIRECTORY",
                        help="also measure ZooKeeper, and write performance.svg and table.md there")
    parser.add_argument("--json", metavar="FILE", help="write everything there as JSON")
    parser.add_argument("--work-dir", default=os.path.join(ROOT, "build"),
                        help="where the data directories go; a real disk (%(default)s)")
    parser.add_argument("--base-port", type=int, default=21200,
                        help="first of 40 ports on loopback (%(default)s)")
    parser.add_argument("--check", action="store_true", help="exit 1 if a target is missed")
    args = parser.parse_args(argv)
    if args.summary and (args.tls or args.users or args.baseline or args.against):
        parser.error("--summary has its own peers and no TLS; leave out --tls, --users, --baseline and --against")
    if args.goals and (args.tls or args.users or args.baseline == "zookeeper"):
        parser.error("--goals compares with etcd or kvd, without TLS; select rows with --only instead")
    if args.floor is None:
        args.floor = os.path.join(os.path.dirname(args.kvbench), "floor_bench")
    if args.goals and not args.only:
        args.only = list(summary_page.GOAL_CELLS)
    args.rounds = args.rounds or (1 if args.quick else 3 if args.goals else 5)
    return args


def settings_of(args):
    settings = Settings()
    if args.quick:
        settings = Settings(seconds=2, warmup=0.5, big_keys=100_000, failover_kills=1, restarts=1,
                            sync_seconds=1, keys=20_000, cache_mib=8)
    for name in ("seconds", "keys", "values", "cache_mib", "big_keys", "lag_writes", "users"):
        if value := getattr(args, name):
            setattr(settings, name, value)
    return settings


def file_system_of(path):
    """Type of the file system that holds a path."""
    best = ("", "unknown")
    with open("/proc/mounts", encoding="utf-8", errors="replace") as mounts:
        for line in mounts:
            _, point, kind = line.split()[:3]
            inside = os.path.realpath(path).startswith(point.rstrip("/") + "/")
            if inside and len(point) >= len(best[0]):
                best = (point, kind)
    return best[1]


def selected(only, every=None):
    """Group names to run, among `every`, and a predicate on "group/cell" for what to report."""
    every = every or list(groups())
    known = rows.table(Settings())
    wanted = only or list(every)
    for item in wanted:
        if item.split("/")[0] not in every:
            raise SystemExit(f"--only {item}: no such group; there are {', '.join(every)}")
        cells = [name for name in known if name.split("/")[0] == item.split("/")[0]]
        if "/" in item and cells and item not in cells:
            raise SystemExit(f"--only {item}: no such cell; there are {', '.join(cells)}")
    names = [name for name in every if any(item.split("/")[0] == name for item in wanted)]
    return names, lambda cell: any(
        cell == item or cell.split("/")[0] == item for item in wanted)


def floor_of(binary, env, name):
    """What a single operation costs with the same hops and syncs and nothing else."""
    result = subprocess.run([binary, env.work_dir, str(env.settings.seconds / 2)],
                            capture_output=True, text=True, check=True)
    found = json.loads(result.stdout)[name]
    return {"p50_ms": found["p50_us"] / 1000, "p99_ms": found["p99_us"] / 1000}


class Comparison:
    """One run: rounds of groups, each for both systems."""

    def __init__(self, args, env, kinds):
        self.args = args
        self.env = env
        self.kinds = kinds  # side -> kind
        self.results = {}  # "group/cell" -> side -> [metrics]
        self.problems = []
        self.probes = []
        self.disturbed = []  # (percent of the CPU that others used, where)

    def _is_comparable(self, name):
        sides = [side for side, kind in self.kinds.items() if kind.for_group(name)]
        return "subject" in sides and len(sides) > 1 and not (name == "znodes" and self.env.certificates)

    def run(self):
        names, self.env.wants = selected(self.args.only, list(filter(self._is_comparable, groups())))
        sharing = [name for name in names if name in SHARING_A_CLUSTER]
        stages = [sharing] + [[name] for name in names if name not in sharing]
        sides = list(self.kinds)
        for stage in filter(None, stages):
            for number in range(self.args.big_rounds if stage[0] in ONCE else self.args.rounds):
                self.env.seed = number + 1
                self._run_round(stage, sides, number)
                sides.reverse()

    def _run_round(self, names, sides, number):
        self.probes.append(syncprobe.probe(self.env.work_dir))
        for name in names:
            if name in WITH_FLOOR and self.args.floor and self.env.wants(f"{name}/1x1"):
                self._measure_floor(name)
        for side in sides:
            try:
                for name in names:
                    if kind := self.kinds[side].for_group(name):
                        self._run_group(name, kind, side, number)
            finally:
                self.env.stop_warmed_cluster()

    def _measure_floor(self, name):
        try:
            floor = floor_of(self.args.floor, self.env, name)
        except (OSError, subprocess.CalledProcessError) as error:
            self.problems.append(f"{name}: no floor: {error}")
            return
        self._take(f"{name}/1x1", "floor", floor)

    def _run_group(self, name, kind, side, number):
        started = time.monotonic()
        missing = {item for item in self.args.only or [name] if item.split("/")[0] == name}
        try:
            with contextlib.closing(groups()[name](self.env, kind)) as cells:
                for cell, metrics in cells:
                    self._take(f"{name}/{cell}", side, metrics)
                    missing.discard(f"{name}/{cell}")
                    if not missing:
                        break
            self.problems += [f"--only {item}: no such cell" for item in missing - {name}]
        except CELL_ERRORS as error:
            self.problems.append(f"{name}, {kind.name}, round {number + 1}: {error}")
            self.env.stop_warmed_cluster()
        print(f"  {name} round {number + 1} {kind.name}: {time.monotonic() - started:.0f} s",
              file=sys.stderr, flush=True)

    def _take(self, cell, side, metrics):
        if not self.env.wants(cell):
            return
        sides = self.results.setdefault(cell, {"baseline": [], "subject": []})
        sides.setdefault(side, []).append(metrics)
        if side == "floor":
            return
        name = self.kinds[side].name
        if metrics.get("errors"):
            self.problems.append(f"{cell}, {name}: {metrics['errors']} errors, "
                                 f"first {metrics['first_error']}")
        if metrics.get("warning"):
            self.problems.append(f"{cell}, {name}: {metrics['warning']}")
        foreign = metrics.get("foreign_cpu_percent", 0)
        if foreign > FOREIGN_CPU_LIMIT:
            self.disturbed.append((foreign, f"{cell}, {name}"))

    def document(self):
        summary = report.summarize(self.results)
        device = report.medians(self.probes)
        if self.disturbed:
            percent, where = max(self.disturbed)
            self.problems.append(
                f"others used the CPU during {len(self.disturbed)} measurements, at worst "
                f"{percent:.0f} % ({where}): repeat on a quiet machine")
        device["name"] = procstat.device_of(self.env.work_dir) or "unknown"
        return {
            "systems": {side: {"name": kind.name, "binary": kind.binary, "version": kind.version()}
                        for side, kind in self.kinds.items()},
            "machine": {"cpus": os.cpu_count(), "kernel": platform.release(),
                        "file_system": file_system_of(self.env.work_dir),
                        "load_average": os.getloadavg()},
            "settings": vars(self.env.settings),
            "device": device,
            "summary": summary,
            "targets": regressions.verdicts(self.results) if self.args.against else report.verdicts(summary),
            "problems": self.problems,
            "rounds": self.results,
        }


def make_kinds(args):
    args.baseline = args.baseline or (peers.kvd_of(args.against) if args.against else peers.newest_etcd())
    subject = os.path.basename(args.subject)
    baseline = os.path.basename(args.baseline)
    if subject == baseline:
        subject, baseline = subject + "-B", baseline + "-A"
    kinds = {"baseline": kind_of(args.baseline, baseline), "subject": kind_of(args.subject, subject)}
    if args.against:
        kinds = {side: Kvd(kind.name, kind.binary) for side, kind in kinds.items()}
    if args.summary or (args.goals and isinstance(kinds["baseline"], Etcd)):
        kinds["zookeeper"] = kind_of("zookeeper", "zookeeper")
    for kind in kinds.values():
        print(f"{kind.name}: {kind.binary}, {kind.version()}", file=sys.stderr)
    return kinds


def on_terminate(_signal, _frame):
    raise KeyboardInterrupt


def main(argv):
    args = parse_args(argv)
    signal.signal(signal.SIGTERM, on_terminate)
    os.makedirs(args.work_dir, exist_ok=True)
    if file_system_of(args.work_dir) in MEMORY_FILE_SYSTEMS:
        raise SystemExit(f"--work-dir {args.work_dir} is in memory: syncs would cost nothing there")
    kinds = make_kinds(args)
    work_dir = tempfile.mkdtemp(prefix="compare.", dir=args.work_dir)
    certificates = Certificates(work_dir) if args.tls or args.users else None
    kvbench = Kvbench(args.kvbench, {"values": args.values} | (certificates.client_flags() if certificates else {}))
    env = Environment(kvbench, settings_of(args), work_dir, args.base_port, certificates)
    comparison = Comparison(args, env, kinds)
    interrupted = False
    try:
        comparison.run()
    except KeyboardInterrupt:
        interrupted = True
        comparison.problems.append("interrupted: what follows is incomplete")
    finally:
        if not comparison.probes:
            comparison.probes.append(syncprobe.probe(work_dir))
        document = comparison.document()
        shutil.rmtree(work_dir, ignore_errors=True)
    print(report.render(document))
    if args.goals:
        names = {side: kind.name for side, kind in kinds.items()}
        print("\n" + summary_page.table(comparison.results, env.settings, names, with_goals="zookeeper" in kinds))
    if args.json:
        with open(args.json, "w", encoding="utf-8") as out:
            json.dump(document, out, indent=1)
    if args.summary and not interrupted:
        summary_page.write(comparison.results, env.settings, args.summary)
    missed = any(target["met"] is not True for target in document["targets"])
    return 130 if interrupted else 1 if args.check and missed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
