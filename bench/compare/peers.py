"""Builds the servers that a comparison needs, once, below build/peers."""

import functools
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILT = ROOT / "build" / "peers"


def build(*words: str | Path) -> None:
    if subprocess.run(words, stdout=sys.stderr, check=False).returncode != 0:
        raise SystemExit(f"this command failed: {' '.join(map(str, words))}")


def newest_etcd() -> str:
    """Go's own cache decides whether there is anything to compile."""
    if shutil.which("go") is None:
        raise SystemExit("building etcd 3.7 needs Go 1.21 or later; install it, or name a server with --baseline")
    print("building etcd from bench/peers/etcd; the first build takes some minutes", file=sys.stderr)
    build("go", "build", "-C", ROOT / "bench/peers/etcd", "-buildvcs=false", "-o", BUILT / "etcd")
    return str(BUILT / "etcd")


@functools.cache
def zookeeper_classpath() -> str:
    """Logback is left out, because without a configuration it logs every request."""
    found = BUILT / "zookeeper.classpath"
    build("mvn", "--quiet", "--batch-mode", "-f", ROOT / "bench/peers/zookeeper/pom.xml", "dependency:build-classpath",
          "-DexcludeGroupIds=ch.qos.logback", f"-Dmdep.outputFile={found}")
    return found.read_text().strip()


def kvd_of(commit: str) -> str:
    """Also takes the path of a program that is already built."""
    if "/" in commit and os.path.isfile(commit):
        return commit
    found = subprocess.run(["git", "-C", ROOT, "rev-parse", "--verify", "--short=8", "--end-of-options",
                            f"{commit}^{{commit}}"], capture_output=True, text=True, check=False)
    if found.returncode != 0:
        raise SystemExit(f"--against {commit}: this clone has no such commit")
    name = found.stdout.strip()
    program = BUILT / f"kvd-{name}"
    if not program.exists():
        BUILT.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=BUILT) as source:
            build("git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, source)
            build("git", "-C", source, "checkout", "--quiet", "--detach", name)
            build(f"{source}/dev", "build", "release", "--target", "kvd")
            os.replace(f"{source}/build/release/bin/kvd", program)
    return str(program)
