"""Runs the comparisons of tests/protocols at their full length. They start servers of their own."""

import os
import sys

from harness import run_scenarios

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../protocols"))
import sizes_differential_test  # noqa: E402: the path comes first
import v2_differential_test  # noqa: E402
import zookeeper_differential_test  # noqa: E402

BINARIES = os.path.dirname(os.environ["SERVER"])
run_scenarios([("zookeeper", lambda: zookeeper_differential_test.run(BINARIES, sys.argv[1])),
               ("sizes", lambda: sizes_differential_test.run(BINARIES, 5, classpath=sys.argv[1])),
               ("v2", lambda: v2_differential_test.run(BINARIES))])
