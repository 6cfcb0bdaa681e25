"""PostgreSQL on a mirrored volume loses no acknowledged order, whichever host fails."""

import collections
import contextlib
import time
from collections.abc import Callable, Iterator, Sequence

from lab.commands import require, say, wait_until
from machines.cluster import Cluster, GuestHost
from machines.database import TIMEOUT, VOLUME, Database, container_created, failover_decided, ordering
from machines.guest import in_parallel
from machines.scenario import on_cluster, spread

Seconds = dict[str, float]
# A fault gets the primary and its current copy, and leaves all hosts on and connected.
Fault = Callable[[Cluster, Database, GuestHost, GuestHost], Seconds]


def play(cluster: Cluster, faults: Sequence[Fault], rounds: int) -> str:
    """Applies the faults in turn, and checks the ledger after each."""
    measured = collections.defaultdict(list)
    with ordering(cluster) as database:
        hosts = database.settle()
        for number in range(rounds):
            fault = faults[number % len(faults)]
            seconds = fault(cluster, database, *hosts)
            hosts = database.settle()
            whole = database.verify()
            say(f"round {number + 1}, {fault.__name__}: "
                + "".join(f"{name} {value:.1f} s; " for name, value in seconds.items()) + whole)
            for name, value in seconds.items():
                measured[name].append(value)
        cluster.kvctl("volume", "verify", VOLUME)
    return "; ".join([f"{rounds} rounds", whole, *(f"{name} {spread(values)}" for name, values in measured.items())])


@contextlib.contextmanager
def partition(host: GuestHost, addresses: Sequence[str]) -> Iterator[None]:
    listed = ", ".join(addresses)
    host.run("nft", "-f", "-", stdin=f"""table ip partition {{
        chain in {{ type filter hook input priority -300; ip saddr {{ {listed} }} drop; }}
        chain out {{ type filter hook output priority -300; ip daddr {{ {listed} }} drop; }}
        }}\n""")
    yield
    host.run("nft", "delete", "table", "ip", "partition")


def failover(cluster: Cluster, database: Database, copy: GuestHost) -> Seconds:
    begin = time.time()
    answer = database.wait_for_answer(copy, begin)
    return {"decision": failover_decided([host for host in cluster.hosts if host.is_on]) - begin,
            "new container": container_created(copy) - begin, "first answer": answer}


def pause(database: Database, primary: GuestHost) -> Seconds:
    begin = time.time()
    wait_until("the copy is no longer current", lambda: database.mirror().get("state") != "current", TIMEOUT, 2)
    return {"pause": database.longest_pause(primary, begin)}


def lose_primary(cluster: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    primary.power_off()
    seconds = failover(cluster, database, copy)
    primary.power_on()
    return seconds


def lose_primary_for_long(cluster: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    primary.power_off()
    begin = time.time()
    seconds = failover(cluster, database, copy)
    database.wait_for_copy(lost=primary)
    seconds["copy on the third host"] = time.time() - begin
    primary.power_on()
    return seconds


def lose_copy(_: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    copy.power_off()
    seconds = pause(database, primary)
    copy.power_on()
    return seconds


def lose_all(cluster: Cluster, database: Database, primary: GuestHost, _: GuestHost) -> Seconds:
    in_parallel(GuestHost.power_off, cluster.hosts)
    begin = time.time()
    in_parallel(GuestHost.power_on, cluster.hosts)
    return {"boot to first answer": database.wait_for_answer(primary, begin)}


def isolate_primary(cluster: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    """The client still reaches the deposed primary, which must acknowledge nothing."""
    others = [host.address for host in cluster.hosts if host is not primary]
    with partition(primary, others + [host.member.address for host in cluster.hosts]):
        return failover(cluster, database, copy)


def separate_copies(_: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    with partition(copy, [primary.address]):
        return pause(database, primary)


def isolate_copy(_: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    copy.set_reachable(False)
    seconds = pause(database, primary)
    copy.set_reachable(True)
    return seconds


def move(cluster: Cluster, database: Database, _: GuestHost, copy: GuestHost) -> Seconds:
    begin = time.time()
    cluster.kvctl("volume", "move", VOLUME, copy.name)
    require(database.mirror()["primary"] == copy.name, "the volume has not moved")
    return {"pause of a move": database.longest_pause(copy, begin)}


def grow(_: Cluster, database: Database, primary: GuestHost, _copy: GuestHost) -> Seconds:
    def mebibytes() -> int:
        return int(database.run("df", "-Pm", "/var/lib/postgresql/data").split()[-5])

    before, started = mebibytes(), database.started()
    database.up((database.mirror()["bytes"] >> 20) + 64)
    wait_until("the file system grows", lambda: mebibytes() > before + 48, TIMEOUT, 2)
    require(database.started() == started, f"PostgreSQL on {primary.name} was restarted")
    return {}


def restart_agents(cluster: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    begin, started = time.time(), database.started()
    for host in (copy, primary):
        host.run("systemctl", "restart", "kvagent")
    wait_until("the agent responds", lambda: database.run("echo", check=False), TIMEOUT, 2)
    cluster.wait_until_ready()
    require(database.started() == started, "PostgreSQL was restarted")
    return {"pause at an agent's restart": database.longest_pause(primary, begin)}


def reboot_primary(_: Cluster, _database: Database, primary: GuestHost, _copy: GuestHost) -> Seconds:
    seconds = primary.shut_down()
    primary.power_on()
    return {"shutdown": seconds}


def declare(name: str, what: str, faults: Sequence[Fault], rounds: int | None = None) -> None:
    """Without `rounds`, each fault happens once."""
    on_cluster(name, what, rounds)(lambda cluster, count: play(cluster, faults, count if rounds else len(faults)))


declare("smoke", "PostgreSQL with two copies survives one fault of each kind",
        [lose_primary_for_long, lose_copy, isolate_primary, lose_all])
declare("primary-lost", "the copy takes over after a power loss of the primary", [lose_primary], 20)
declare("copy-lost", "the primary continues after a power loss of the copy", [lose_copy], 10)
declare("partitions", "only one side of a partition acknowledges orders",
        [isolate_primary, separate_copies, isolate_copy], 10)
declare("all-lost", "everything returns after a power loss of all hosts", [lose_all], 3)
declare("maintenance", "a mirrored volume grows, moves, and outlasts restarts of agents and a reboot",
        [grow, restart_agents, move, reboot_primary])


def switch_tunnel(cluster: Cluster, database: Database, primary: GuestHost, copy: GuestHost) -> Seconds:
    begin = time.time()
    cluster.kvctl("tunnel", "enable", "--wait-timeout", "10m")
    programs = [one["wireguard"] for one in cluster.json("tunnel", "status")["hosts"]]
    require(programs == ["kernel"] * len(cluster.hosts), f"the hosts use {programs}")
    database.wait_for_copy()
    connections = primary.sh("ss -Htn state established '( sport >= :23000 and sport <= :23999 ) or "
                             "( dport >= :23000 and dport <= :23999 )'")
    require("10.210." in connections and copy.address not in connections, f"DRBD has {connections}")
    return {"pause": database.longest_pause(primary, begin)}


@on_cluster("tunnel", "a mirror moves into the kernel's WireGuard under load, and fails over through it")
def tunnel(cluster: Cluster, _: int) -> str:
    figures = play(cluster, [switch_tunnel, lose_primary], 2)
    cluster.kvctl("tunnel", "disable", "--wait-timeout", "10m")
    Database(cluster).wait_for_copy()
    return figures
