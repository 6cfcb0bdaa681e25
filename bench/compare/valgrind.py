"""Runs a member under one of Valgrind's tools, and reads the profiles."""

import json
import re
import subprocess
from pathlib import Path

from servers import Cluster, ClusterError, Member

CALLGRIND = ("--tool=callgrind", "--compress-strings=no", "--callgrind-out-file={profile}")
DHAT = ("--tool=dhat", "--mode=copy", "--num-callers=4", "--read-inline-info=no", "--dhat-out-file={profile}")
# Polling and the comparison of states cost by the second, not by the put. /proc does not count io_uring's writes.
COUNTABLE = ("--busy-poll=false", "--corrupt-check-time=24h", "--io-uring=false")
ALLOCATOR = re.compile(r"(operator new|(malloc|calloc|realloc|aligned_alloc|posix_memalign|memalign|mallocx|rallocx)\b)")
TIMEOUT_SECONDS = 120


def profile_of(member: Member) -> Path:
    return Path(member.data_dir + ".profile")


def stop(member: Member) -> None:
    """Lets the member shut down in order. Valgrind then writes the profile."""
    member.process.terminate()
    try:
        code = member.process.wait(TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired as error:
        raise ClusterError(f"{member.name} did not stop: {member.log_tail()}") from error
    if code != 0:
        raise ClusterError(f"{member.name} ended with code {code}: {member.log_tail()}")


def restart(cluster: Cluster, member: Member, tool: tuple[str, ...]) -> None:
    stop(member)
    flags = [flag.format(profile=profile_of(member)) for flag in tool]
    member.start(["valgrind", "--fair-sched=yes", *flags, *member.process.args, *COUNTABLE])
    cluster.wait_ready(TIMEOUT_SECONDS)


def instructions(callgrind_profile: str) -> int:
    return int(re.findall(r"^totals: (\d+)", callgrind_profile, re.MULTILINE)[0])


def instructions_so_far(member: Member) -> int:
    subprocess.run(["callgrind_control", "--dump", str(member.pid)], check=True, capture_output=True)
    profile = profile_of(member)
    return sum(instructions(dump.read_text()) for dump in profile.parent.glob(profile.name + ".*"))


def allocations(callgrind_profile: str) -> int:
    """Counts the calls into the allocator. A call of malloc by operator new is not a second allocation."""
    total, caller, callee = 0, "", ""
    for line in callgrind_profile.splitlines():
        field, _, value = line.partition("=")
        if field == "fn":
            caller = value
        elif field == "cfn":
            callee = value
        elif field == "calls" and ALLOCATOR.match(callee) and not ALLOCATOR.match(caller):
            total += int(value.split()[0])
    if total == 0:
        raise ClusterError("the profile names no allocator; use a kvd that is not stripped")
    return total


def copied_bytes(dhat_profile: str) -> int:
    total = sum(site["tb"] for site in json.loads(dhat_profile)["pps"])
    if total == 0:
        raise ClusterError("Valgrind saw no memcpy; use a kvd that links the C library dynamically")
    return total
