"""Finds the figures in which the subject is worse than an earlier version, beyond the noise."""

import statistics
from typing import Any

import report

MIN_ROUNDS = 3
TOLERANCE = 1.05
COMPARED = ("ops_per_s", "p99_ms", "cpu_us_per_op", "rss_mb", "gap_ms", "restart_s", "percent_of_a_core", "syncs_per_op")


def verdicts(results: dict[str, dict[str, list[dict[str, Any]]]]) -> list[dict[str, Any]]:
    """A figure has regressed if its median is over 5 % worse, and each round is worse than all of the baseline's."""
    found = []
    for cell, sides in results.items():
        for metric in COMPARED:
            old, new = ([one[metric] for one in sides[side] if one.get(metric)] for side in ("baseline", "subject"))
            if not old:
                continue
            more_is_better = metric in report.MORE_IS_BETTER
            rule, bound = (">=", round(1 / TOLERANCE, 2)) if more_is_better else ("<=", TOLERANCE)
            ratio = statistics.median(new) / statistics.median(old) if new else None
            met = None
            if min(len(old), len(new)) >= MIN_ROUNDS:
                overlaps = max(new) >= min(old) if more_is_better else min(new) <= max(old)
                met = overlaps or report.COMPARE[rule](ratio, bound)
            found.append({"what": f"{cell} {metric}", "of": "rounds overlap, or ratio", "rule": rule, "bound": bound,
                          "value": ratio, "met": met})
    return found
