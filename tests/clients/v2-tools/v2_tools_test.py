"""Tools and test suites of etcd's v2 API. The suites expect fixed ports, so each gets a network namespace."""

import contextlib
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent))
from harness import ask, expect, run_scenarios, until  # noqa: E402: the path comes first

BUILD, MEMBERS = Path(sys.argv[1]), sys.argv[2].split(",")
URLS = [f"http://{member}" for member in MEMBERS]
KVD = os.environ["SERVER"]
WITH_FIXED_PORTS = f"""
'{KVD}' --data-dir data --enable-v2 --listen-zookeeper-urls tcp://127.0.0.1:2181 \\
  --listen-client-urls http://127.0.0.1:4001 --advertise-client-urls http://127.0.0.1:4001 2>kvd.log &
until etcdctl --endpoints http://127.0.0.1:4001 set /ready 1 >/dev/null 2>&1; do sleep 0.2; done
"""


def output_of(*command, **options):
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=400, check=False, env={**os.environ, "ETCDCTL_API": "2"}, **options)
    print(done.stdout, file=sys.stderr)
    expect(command[0], done.returncode == 0, done.stdout[-600:])
    return done.stdout


def isolated(script):
    """All processes of the script end with it."""
    with tempfile.TemporaryDirectory() as directory:
        return output_of("unshare", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec",
                         f"ip link set lo up\n{script}", cwd=directory)


def etcdctl(line):
    return output_of("etcdctl", "--endpoints", ",".join(URLS), "--total-timeout", "20s", *line.split())


@contextlib.contextmanager
def without_member(number):
    ask("kill", MEMBERS[number])
    try:
        yield
    finally:
        ask("start", MEMBERS[number])


def use_etcdctl():
    expect("cluster-health", "cluster is healthy" in etcdctl("cluster-health"))
    with without_member(0):
        for line, expected in (
                ("set /c/a one", "one"), ("mk /c/b two", "two"), ("update /c/b three", "three"),
                ("set /c/a four --swap-with-value one", "four"), ("mkdir /c/d", ""), ("mk --in-order /c/d five", "five"),
                ("updatedir /c/d --ttl 100", ""), ("setdir /c/e", ""), ("get --quorum /c/a", "four"),
                ("ls --quorum --recursive --sort -p /c", "/c/a\n/c/b\n/c/d/\n/c/d/0"), ("rmdir /c/e", ""),
                ("watch --after-index 1 /c/b", "two"), ("rm --recursive /c", ""), ("member list", "isLeader=true")):
            expect(line, expected in etcdctl(line))


def use_confd():
    with tempfile.TemporaryDirectory() as name:
        directory, target = Path(name), Path(name, "rendered")
        for path, text in (("conf.d/a.toml", f'[template]\nsrc = "a"\ndest = "{target}"\nkeys = ["/app"]\n'),
                           ("templates/a", '{{range getvs "/app/*"}}{{.}} {{end}}')):
            (directory / path).parent.mkdir()
            (directory / path).write_text(text)
        etcdctl("set /app/a one")
        confd = subprocess.Popen([BUILD / "confd/program", "-watch", "-backend", "etcd", "-confdir", name,
                                  *(f"-node={url}" for url in URLS)], stdout=sys.stderr)
        try:
            for number, (line, text) in enumerate((("set /app/b two", "one two "), ("set /app/a three", "three two "),
                                                   ("rm /app/b", "three "))):
                with without_member(number):
                    etcdctl(line)
                    until(f"confd renders {text}", 60, lambda text=text: target.exists() and target.read_text() == text)
        finally:
            confd.kill()
            confd.wait()


def use_fleetctl():
    with tempfile.TemporaryDirectory() as directory, without_member(1):
        Path(directory, "a.service").write_text("[Service]\nExecStart=/bin/true\n")
        etcdctl("set /elected 1")
        for line, expected in (("submit a.service", ""), ("cat a.service", "ExecStart=/bin/true"),
                               ("start --no-block a.service", ""), ("list-unit-files", "launched"),
                               ("list-machines", "MACHINE"), ("destroy a.service", "Destroyed")):
            said = output_of(BUILD / "fleetctl/program", "--driver=etcd", f"--endpoint={URLS[0]}", *line.split(), cwd=directory)
            expect(line, expected in said, said)


def go_suite(*commands):
    return f"{sum(isolated(WITH_FIXED_PORTS + one + ' -test.v').count('--- PASS') for one in commands)} tests"


def python_etcd():
    said = isolated(f"""printf '#!/bin/sh\\nexec %s --enable-v2 "$@"\\n' "'{KVD}'" >etcd; chmod +x etcd
                    PATH=$PWD:$PATH /usr/bin/python3 -m unittest etcd.tests.integration.test_simple""")
    return said[said.rindex("Ran "):].splitlines()[0]


if __name__ == "__main__":
    run_scenarios([
        ("etcdctl", use_etcdctl), ("confd", use_confd), ("fleetctl", use_fleetctl),
        # TestSync dials made-up names. The two tests of watches count goroutines, and also fail with etcd.
        ("go-etcd", lambda: go_suite(f"'{BUILD}/go-etcd/program' -test.skip 'TestSync|TestWatch'")),
        ("libkv", lambda: go_suite(f"'{BUILD}/libkv-etcd'", f"'{BUILD}/libkv-zookeeper'")), ("python-etcd", python_etcd)])
