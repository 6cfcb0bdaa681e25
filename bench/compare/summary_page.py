"""The table and the chart of docs/performance.md, and the shorter table of --goals."""

import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import rows
from report import MORE_IS_BETTER, TARGETS, medians, number

Results = dict[str, dict[str, list[dict[str, Any]]]]
RATE = "ops_per_s"
ROWS = (
    ("put/1x1", RATE, "put 1 x 1, {keys}"),
    ("put/50x1", RATE, "put 50 x 1, {keys}"),
    ("put/10x100", RATE, "put 10 x 100, {keys}"),
    ("hot/put-50x1", RATE, "put 50 x 1, {keys}"),
    ("hot/put", RATE, "put 10 x 100, {keys}"),
    ("large/put", RATE, "put 10 x 10 of 6 KB, {keys}"),
    ("cold/put", RATE, "put 10 x 10 of 6 KB, {keys}"),
    ("big/load", RATE, "put of new keys, {keys}"),
    ("txn/10x100", RATE, "transaction 10 x 100, {keys}"),
    ("get/1x1", RATE, "get 1 x 1, {keys}"),
    ("get/10x100", RATE, "get 10 x 100, {keys}"),
    ("hot/get", RATE, "get 10 x 100, {keys}"),
    ("cold/get", RATE, "get 10 x 10 of 6 KB, {keys}"),
    ("sget/10x100", RATE, "serializable get 10 x 100, {keys}"),
    ("ycsb/a", RATE, "YCSB A, {keys}"),
    ("ycsb/b", RATE, "YCSB B, {keys}"),
    ("kubernetes/mix", RATE, "writes in the mix of Kubernetes, 5,000 keys"),
    ("znodes/multi", RATE, "ZooKeeper's multi of 5 sets, {keys}"),
    ("znodes/create", RATE, "ZooKeeper's create"),
    ("locks/1", RATE, "hand-overs of one lock"),
    ("locks/50", RATE, "hand-overs of 50 locks"),
    ("leases/churn", RATE, "lease churn"),
    ("watch/max", RATE, "events to 1,000 watchers"),
    ("put/1x1", "p50_ms", "p50 of put 1 x 1, ms"),
    ("get/1x1", "p50_ms", "p50 of get 1 x 1, ms"),
    ("put/10x100", "p99_ms", "p99 of put 10 x 100, ms"),
    ("put/10x100", "cpu_us_per_op", "processor time of three members for a put, us"),
    ("big/memory-loaded", "rss_mb", "memory of the largest member after the new keys, MB"),
    ("big/restart", "restart_s", "from a restart with these keys to the first read, s"),
    ("failover/gap", "worst_gap_ms", "longest write gap after kill -9 of the leader, ms"),
    ("idle/cpu", "percent_of_a_core", "three idle members, % of a core"),
)
GOAL_CELLS = ("put/1x1", "put/10x100", "get/10x100", "hot", "locks/50", "znodes", "large", "cold", "kubernetes",
              "big/load", "big/memory-loaded")
SERVERS = {"subject": "Keelson", "baseline": "etcd 3.7", "zookeeper": "ZooKeeper 3.9"}
COLORS = ("#1565c0", "#9e9e9e", "#ef9a3c")


def measured_rows(results: Results, settings: Any) -> Iterator[tuple[str, str, str, dict[str, float]]]:
    """Yields the cell, the metric, the label, and the median of each side whose clients have not failed."""
    keys = {name: (row.dataset.flags | row.flags)["keys"] for name, row in rows.table(settings).items()}
    for cell, metric, words in ROWS:
        sides = {side: medians(rounds) for side, rounds in results.get(cell, {}).items()}
        found = {side: figures[metric] for side, figures in sides.items() if figures.get(metric) and not figures.get("errors")}
        if found:
            yield cell, metric, words.format(keys=f"{keys.get(cell, settings.big_keys):,} keys"), found


def times_better(found: dict[str, float], metric: str, peer: str) -> str:
    if not found.keys() >= {"subject", peer}:
        return "-"
    ratio = found["subject"] / found[peer]
    return f"{ratio if metric in MORE_IS_BETTER else 1 / ratio:.2f}"


def table(results: Results, settings: Any, names: dict[str, str], with_goals: bool = False) -> str:
    """`names` maps each side to its heading."""
    peers = [side for side in names if side != "subject"]
    goals = {(cell, metric): f"{bound if metric in MORE_IS_BETTER else 1 / bound:.1f}"
             for cell, metric, of, _, bound, _ in TARGETS if of in ("ratio", "times_zookeeper")}
    header = ["", names["subject"], *(names[peer] for peer in peers), "floor",
              *(f"times better than {names[peer]}" for peer in peers), "goal"]
    lines = [header, ["---"] * len(header)]
    for cell, metric, words, found in measured_rows(results, settings):
        lines.append([words, *(number(found.get(side)) for side in ("subject", *peers, "floor")),
                      *(times_better(found, metric, peer) for peer in peers), goals.get((cell, metric), "-")])
    return "".join(f"| {' | '.join(line if with_goals else line[:-1])} |\n" for line in lines)


def chart(rates: dict[str, dict[str, float]]) -> str:
    """Takes each label's rates by side. Returns SVG, or nothing if no label has both Keelson's and etcd's."""
    sides = [side for side in SERVERS if any(side in found for found in rates.values())]
    lines = [f'"{words}" ' + " ".join(str(found.get(side, 0) / found["baseline"]) for side in sides)
             for words, found in rates.items() if found.keys() >= {"subject", "baseline"}]
    if not lines:
        return ""
    bars = [f"$rates using (${2 + at}/2):($0+{(at - 1) / 4}):(${2 + at}/2):(0.12){':ytic(1)' * (at == 1)}"
            f" with boxxyerror linecolor '{COLORS[at]}' title '{SERVERS[side]}'" for at, side in enumerate(sides)]
    script = ["$rates << END", *lines, "END",
              f"set terminal svg size 760,{110 + 36 * len(lines)} font 'sans-serif,13' background 'white'",
              f"set yrange [{len(lines) - 0.5}:-0.5]; set offsets 0,1,0,0; set style fill solid noborder",
              "set border 3; set tics nomirror scale 0; set grid xtics; set key top right reverse Left samplen 1",
              "set xlabel 'operations a second, relative to etcd'",
              f"plot {', '.join(bars)}, $rates using 2:($0-0.25):(sprintf(' %.1f', $2)) with labels left notitle"]
    return subprocess.run(["gnuplot"], input="\n".join(script), stdout=subprocess.PIPE, text=True, check=True).stdout


def write(results: Results, settings: Any, directory: str) -> None:
    Path(directory).mkdir(parents=True, exist_ok=True)
    Path(directory, "table.md").write_text(table(results, settings, SERVERS))
    rates = {words: found for _, metric, words, found in measured_rows(results, settings) if metric == RATE}
    if picture := chart(rates):
        Path(directory, "performance.svg").write_text(picture)
