"""The life of the reference application, with its real programs."""

from lab.commands import require, say, wait_until
from lab.platforms import Platform, on_both_platforms
from lab.shop import Shop

RUNNING = ["db", "proxy", "queue", "web", "web", "worker"]


@on_both_platforms("smoke", "the shop loses no order in a failed release or a power loss")
def smoke(platform: Platform) -> str:
    shop = Shop(platform)
    deploy(shop)
    with shop.ledger.ordering():
        shop.ledger.wait_for_orders()
        shop.ledger.require_no_errors()
        inspect(shop)
        roll_back_a_failed_release(shop)
        seconds = lose_power(shop)
    orders = shop.verify_ledger()
    say(f"all {orders} acknowledged orders are stored and shipped")
    shop.run("down")
    left = platform.containers()
    require(not left, f"`down` left containers behind: {left}")
    return f"{orders} orders; back {seconds:.0f} s after the hosts had started"


def running_services(shop: Shop) -> list[str]:
    return sorted(one.service for one in shop.platform.containers() if one.running)


def deploy(shop: Shop) -> None:
    say("deploying the shop")
    shop.up()
    running = running_services(shop)
    require(running == RUNNING, f"after `up` these services run: {running}")
    print(shop.run("ps").stdout, flush=True)


def inspect(shop: Shop) -> None:
    say("following an order through the logs and the database")
    order = shop.ledger.acknowledged()[0]
    for service, line in (("migrate", "the schema is up to date"), ("proxy", "POST /orders"),
                          ("web", f"accepted order {order.id}\n"),
                          ("worker", f"shipped order {order.id} by post")):
        wait_until(f"the log of {service} has {line!r}",
                   lambda: line in shop.run("logs", service).stdout, 60)
    rows = shop.query(f"SELECT item, quantity, shipped_by FROM orders WHERE id = '{order.id}'")
    require(rows == [[order.item, str(order.quantity), "post"]], f"psql shows {rows} for {order}")


def roll_back_a_failed_release(shop: Shop) -> None:
    say("deploying a release in which gunicorn cannot start")
    before = shop.platform.containers()
    shop.configure(WEB_WORKERS="many")
    failed = shop.up(check=False)
    print(*failed.stderr.splitlines()[-1:], flush=True)
    require(failed.returncode == 1 and "web" in failed.stderr,
            f"`up` must name web and exit with 1, not {failed.returncode}:\n{failed.stderr}")
    shop.configure()
    if shop.platform.rolls_back:
        wait_until("the failed containers are removed",
                   lambda: len(shop.platform.containers()) <= len(before), 60)
        after = shop.platform.containers()
        require(after == before, f"the rollback changed containers: {sorted(after ^ before)}")
        shop.ledger.require_no_errors()
    else:
        shop.up()
        shop.run("restart", "proxy")  # nginx resolves the addresses of web only when it starts.
    shop.ledger.wait_for_orders()


def lose_power(shop: Shop) -> float:
    say("cutting the power of all hosts while orders arrive")
    before = {one for one in shop.platform.containers() if one.running}
    shop.platform.power_cycle()
    seconds = shop.ledger.wait_for_orders()
    survivors = before & shop.platform.containers()
    require(not survivors, f"these containers ran through the power loss: {survivors}")
    wait_until("all services run again", lambda: running_services(shop) == RUNNING, 120, 0.5)
    return seconds
