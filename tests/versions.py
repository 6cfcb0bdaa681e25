"""Runs the tests of the drivers and the network against Debian's oldest and newest rsync, restic and nft.

Usage: versions.py PROGRAMS [--quick]. With --quick, it runs only the oldest rsync, and one test with the nft of Debian 13.
The packages are unpacked into build/lab once. Delete them there to get newer ones.
"""

import base64
import contextlib
import hashlib
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from lab.cache import cached
from lab.debian import Archive

# The main archive of Debian 12 has rsync 3.2 and restic 0.14, the oldest that the agent accepts.
OLDEST = {"rsync": "version 3.2.", "restic": "restic 0.14."}
SUITES = ("bookworm", "trixie", "unstable")
NETWORK_TESTS = ("clients", "hosts", "services", "faults", "resolver")


def program(suite: str, package: str, path: str = "") -> list[str]:
    """Returns the command that runs the package's program with the libraries of its own suite."""
    def make(scratch: Path, root: Path) -> None:
        archive = Archive(suite, scratch)
        needed = {package, "libc6"}
        while more := {name for name in archive.dependencies(needed) if "lib" in name} - needed:
            needed |= more
        archive.unpack(needed, root)

    root = cached(f"whole-{package}-{suite}", f"downloading {package} from Debian {suite}", make)
    loader = next(path for path in root.rglob("ld-linux*") if not path.is_symlink())
    libraries = ":".join(str(path) for path in root.glob("**/lib/*-linux-gnu"))
    return [str(loader), "--library-path", libraries, str(root / (path or f"usr/bin/{package}"))]


@contextlib.contextmanager
def rest_server(directory: Path) -> Iterator[str]:
    """Yields the location of an append-only server, with the user that restic_test expects."""
    digest = base64.b64encode(hashlib.sha1(b"a b/@:%secret").digest()).decode()
    (directory / ".htpasswd").write_text(f"me:{{SHA}}{digest}\n")
    words = [*program("trixie", "restic-rest-server"), "--append-only", "--private-repos",
             "--listen", "127.0.0.1:0", "--path", str(directory)]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
        try:
            found = (re.search(r"127\.0\.0\.1:[1-9]\d*", line) for line in server.stdout or ())
            yield f"rest:http://{next(filter(None, found))[0]}/me"
        finally:
            server.kill()


def passes(programs: Path, suite: str, name: str) -> bool:
    command = program(suite, name)
    version = subprocess.check_output([*command, "--version" if name == "rsync" else "version"], text=True)
    print(version.splitlines()[0], flush=True)
    if suite == SUITES[0] and OLDEST[name] not in version:
        sys.exit(f"Debian {suite} no longer has the oldest {name} that the agent accepts")
    with tempfile.TemporaryDirectory() as scratch, contextlib.ExitStack() as stack:
        wrapper = Path(scratch) / name
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        wrapper.chmod(0o755)
        variables = os.environ | {"PATH": f"{scratch}:{os.environ['PATH']}"}
        if name == "restic":
            variables["KEELSON_TEST_REST_SERVER"] = stack.enter_context(rest_server(Path(scratch)))
        return subprocess.call([programs / f"{name}_test", "--gtest_brief=1"], env=variables) == 0


def network_passes(programs: Path, suite: str, test: str) -> bool:
    """The network process ignores PATH, so a mount namespace has the other nft in the place of the system's."""
    command = program(suite, "nftables", "usr/sbin/nft")
    print(subprocess.check_output([*command, "--version"], text=True).strip(), flush=True)
    with tempfile.TemporaryDirectory() as scratch:
        wrapper = Path(scratch) / "nft"
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
        wrapper.chmod(0o755)
        script = Path(__file__).parent / f"cluster_net/net_{test}_test.py"
        return subprocess.call(["unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /usr/sbin/nft; exec "$@"',
                                wrapper, "/usr/bin/python3", "-B", script, programs]) == 0


def main() -> None:
    count = 1 if "--quick" in sys.argv else None
    runs = [(suite, name) for name in OLDEST for suite in SUITES]
    failed = [f"{name} of {suite}" for suite, name in runs[:count] if not passes(Path(sys.argv[1]), suite, name)]
    if os.geteuid() == 0:
        runs = [(suite, test) for suite in SUITES[1:] for test in NETWORK_TESTS]
        failed += [f"net_{test}_test with the nft of {suite}" for suite, test in runs[:count]
                   if not network_passes(Path(sys.argv[1]), suite, test)]
    else:
        print("skipped: the tests with other versions of nft need root")
    sys.exit(f"failed: {', '.join(failed)}" if failed else 0)


if __name__ == "__main__":
    main()
