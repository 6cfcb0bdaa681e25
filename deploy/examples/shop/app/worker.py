"""Ships orders. The worker exits if a backend fails, and the restart policy starts it again."""

import os
from typing import Any

from backends import NEW_ORDERS, queue, transaction

TAKEN_ORDERS = "orders:taken"
MAX_BATCH = 500


def take_orders(lists: Any) -> list[str]:
    """An order stays in the second list until it is shipped, so a crash does not lose it."""
    lists.blmove(NEW_ORDERS, TAKEN_ORDERS, timeout=1)
    batch = lists.pipeline()
    for _ in range(min(lists.llen(NEW_ORDERS), MAX_BATCH)):
        batch.lmove(NEW_ORDERS, TAKEN_ORDERS)
    return batch.lrange(TAKEN_ORDERS, 0, -1).execute()[-1]


def ship(lists: Any, orders: list[str], carrier: str) -> None:
    with transaction() as cursor:
        cursor.execute("UPDATE orders SET shipped_by = %s WHERE id = ANY(%s) AND shipped_by IS NULL",
                       (carrier, orders))
    batch = lists.pipeline()
    for order in orders:
        batch.lrem(TAKEN_ORDERS, 1, order)
        print(f"shipped order {order} by {carrier}")
    batch.execute()


def main() -> None:
    lists = queue()
    while True:
        if orders := take_orders(lists):
            ship(lists, orders, os.environ["CARRIER"])


if __name__ == "__main__":
    main()
