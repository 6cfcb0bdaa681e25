"""The shop's data moves again and again under load, while agents are killed."""

import json
import os
import random
import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

from lab.check import scenario
from lab.cluster import Lab
from lab.commands import require, say, wait_until
from lab.platforms import keelson
from lab.shop import Shop

VOLUMES = ("shop_orders", "shop_queue")


class Writers:
    """Records when the engines run the containers of the two services with data."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab
        for host in lab.hosts:
            host.start("events", "docker", "events", "--since", str(int(time.time())), "--format",
                       "{{json .}}", "--filter", "event=start", "--filter", "event=die")

    def require_one_at_a_time(self, service: str) -> int:
        """Returns the number of starts. The hosts of the lab share a clock."""
        events = [json.loads(line) for host in self._lab.hosts for line in host.news("events").splitlines()]
        events = [one for one in events if one["Actor"]["Attributes"].get("com.docker.compose.service") == service]
        running = 0
        for event in sorted(events, key=lambda one: one["timeNano"]):
            running += 1 if event["Action"] == "start" else -1
            require(running <= 1, f"two containers of {service} ran at {event['timeNano']}")
        return (len(events) + 1) // 2


def settled_host(lab: Lab) -> str | None:
    """The host of the data, if no move is under way. Removes the copies that a move has kept."""
    copies = [one for one in lab.json("volume", "ls")["volumes"] if one["volume"] in VOLUMES]
    for one in copies:
        if one["state"] == "outdated":
            lab.kvctl("volume", "rm", one["volume"], "--host", one["host"], check=False)
    host: str = copies[0]["host"]
    is_there = lab.kvctl("volume", "move", *VOLUMES, host, "--dry-run", check=False)
    return host if len(copies) == 2 and is_there.stderr.count(f"is on {host} already") == 2 else None


def move_with_a_kill(lab: Lab, target: str, chance: random.Random, within: float) -> subprocess.CompletedProcess[str]:
    with ThreadPoolExecutor() as pool:
        move = pool.submit(lambda: lab.kvctl("volume", "move", *VOLUMES, target, check=False, timeout=300))
        wait([move], timeout=chance.uniform(0, within))
        victims = chance.sample(lab.hosts, chance.choice((1, 1, 2, 3)))
        for host in victims:
            host.kill("kvagent")
        if chance.random() < 0.1:
            wait_until("the host is lost", lambda: victims[0].name not in lab.ready_hosts(), 60)
        for host in victims:
            host.start_agent()
        for host in victims:
            host.wait_for_agent()
        return move.result()


@scenario("moving-shop", "the shop loses no order while its data moves and agents are killed")
def moving_shop(programs: Path) -> str:
    count = int(os.environ.get("KEELSON_MOVES", "10"))
    seed = int(os.environ.get("KEELSON_SEED", random.randrange(10**6)))
    say(f"to repeat: KEELSON_SEED={seed} KEELSON_MOVES={count} ./dev containers --checks moving-shop")
    chance = random.Random(seed)
    with keelson(programs) as platform:
        lab, shop, writers = platform.lab, Shop(platform), Writers(platform.lab)
        shop.up()
        outcomes: Counter[str] = Counter()
        quickest = 10.0
        with shop.ledger.ordering():
            while outcomes["done"] < count:
                require(outcomes["undone"] <= count, "most moves are undone")
                shop.ledger.wait_for_orders(2)
                home = settled_host(lab)
                target = chance.choice([host.name for host in lab.hosts if host.name != home])
                begin = time.monotonic()
                done = move_with_a_kill(lab, target, chance, quickest)
                if done.returncode == 0:
                    quickest = min(quickest, time.monotonic() - begin)
                lab.wait_until_ready()
                wait_until("the move has ended", lambda: settled_host(lab), 120)
                moved = settled_host(lab) == target
                require(moved or done.returncode != 0, "the command succeeded, but the data has not moved")
                outcomes["done" if moved else "undone"] += 1
                say(f"{outcomes.total()}: {done.stderr.splitlines()[-1]}")
            shop.ledger.wait_for_orders()
        orders = shop.verify_ledger()
        shop.run("exec", "-T", "db", "pg_amcheck", "-U", "shop", "--install-missing", "--heapallindexed", "shop")
        for service in ("db", "queue"):
            require(writers.require_one_at_a_time(service) > count, f"starts of {service} were not seen")
    return f"{count} moves, {outcomes['undone']} more undone; {orders} orders"
