"""A cluster is brought to the next version member by member, as kvd and kvd_next play them.

    rolling_upgrade_test.py BIN, from the repository's root
"""

import os
import re
import subprocess
import sys
import time
import urllib.request

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402: the path comes first

expect = deploy.expect


def newest_version():
    """Of the log entries that kvd reads; kvd_next reads one more."""
    with open("server/apply/entry_version.h", encoding="utf-8") as header:
        return int(re.search(r"kEntryVersion = (\d+)", header.read()).group(1))


def restart(cluster, member, program):
    """The others serve on meanwhile, and all three after it."""
    member.kill()
    rest = [m for m in cluster.members if m is not member]
    cluster.kvctl("put", "/up/while", program, members=rest)
    cluster.server = os.path.join(cluster.bin, program)
    member.start()
    cluster.wait_healthy([member])
    cluster.kvctl("put", "/up/after", program, members=[member])


def version(member):
    """The newest log entries that may be proposed, as a member knows it."""
    with urllib.request.urlopen(f"http://{member.endpoint}/metrics", timeout=5) as page:
        return int(re.search(r"^keelson_cluster_entry_version (\d+)", page.read().decode(),
                             re.MULTILINE).group(1))


def until_version(members, wanted):
    deadline = time.monotonic() + 20
    while any(version(m) != wanted for m in members):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


def kvctl(cluster, *words):
    return subprocess.run([os.path.join(cluster.bin, "kvctl"), "--endpoints", cluster.endpoints(), *words],
                          capture_output=True, text=True, timeout=60)


def until_doctor_says(cluster, text):
    """A member publishes its version shortly after it has begun to serve."""
    deadline = time.monotonic() + 20
    while text not in (said := kvctl(cluster, "doctor").stdout) and time.monotonic() < deadline:
        pass
    expect(f"doctor says: {text.strip()}", text in said, said)


def expect_refusal(cluster, what, text, *words):
    done = kvctl(cluster, "upgrade", "--finalize", *words)
    expect(what, done.returncode in (1, 2) and text in done.stderr, done.stderr)


def test_upgrade(cluster):
    one, other, last = cluster.members
    expect("a new cluster decides on its version", until_version(cluster.members, newest_version()))
    restart(cluster, one, "kvd_next")
    restart(cluster, other, "kvd_next")
    expect("it stays while a member is of the old version", version(one) == newest_version())
    until_doctor_says(cluster, f"have not started with the new kvd: {last.name}\n")
    expect_refusal(cluster, "the finalize names the old member", f"new kvd: {last.name}")
    restart(cluster, last, "kvd_next")
    until_doctor_says(cluster, "the upgrade is not finalized")
    cluster.kvctl("upgrade", "--finalize", "--dry-run")
    for program in ("kvd", "kvd_next"):
        for member in cluster.members:
            restart(cluster, member, program)
    expect("all members may go back until the finalize", version(one) == newest_version())


def test_finalize(cluster):
    last = cluster.members[-1]
    until_doctor_says(cluster, "the upgrade is not finalized")
    expect_refusal(cluster, "the finalize ignores no machine", "installs nothing", "--packages=.")
    last.kill()
    cluster.wait_healthy(cluster.members[:-1])
    expect_refusal(cluster, "the way back stays open while a member is down", f"{last.name} is not healthy")
    last.start()
    cluster.wait_healthy([last])
    expect("the finalize succeeds", '"finalized":true' in cluster.kvctl("upgrade", "--finalize", "-o", "json"))
    expect("it raises the version", until_version(cluster.members, newest_version() + 1))
    expect("it can be repeated", "no upgrade to finalize" in cluster.kvctl("upgrade", "--finalize"))
    expect("doctor no longer reminds of it", "finalize" not in kvctl(cluster, "doctor").stdout)


def test_too_old(cluster):
    """Whether its store or the log tells it: it ends before it applies anything."""
    one, other, last = cluster.members
    one.kill()
    cluster.server = os.path.join(cluster.bin, "kvd")
    one.start()
    one.process.wait(20)
    expect("the old version ends, and says what to do", one.process.returncode == 1 and
           "upgrade kvd on this member" in one.log_tail(), one.log_tail())
    cluster.kvctl("put", "/up/without", "it", members=[other, last])
    cluster.server = os.path.join(cluster.bin, "kvd_next")
    one.start()
    cluster.wait_healthy([one])
    expect("upgraded again it has everything",
           cluster.kvctl("-o", "simple", "get", "/up/without", members=[one]).split() ==
           ["/up/without", "it"])


def main():
    cluster = deploy.Cluster(sys.argv[1])
    try:
        cluster.start()
        cluster.wait_healthy()
        test_upgrade(cluster)
        test_finalize(cluster)
        test_too_old(cluster)
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
