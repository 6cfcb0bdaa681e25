"""Ships orders. The worker exits if a backend fails, and the restart policy starts it again."""

import os

from backends import NEW_ORDERS, queue, transaction

TAKEN_ORDERS = "orders:taken"


def main() -> None:
    carrier = os.environ["CARRIER"]
    lists = queue()
    while True:
        # An order stays in the second list until it is shipped, so a crash does not lose it.
        lists.blmove(NEW_ORDERS, TAKEN_ORDERS, timeout=1)
        for order in lists.lrange(TAKEN_ORDERS, 0, -1):
            with transaction() as cursor:
                cursor.execute("UPDATE orders SET shipped_by = %s WHERE id = %s AND shipped_by IS NULL",
                               (carrier, order))
            lists.lrem(TAKEN_ORDERS, 1, order)
            print(f"shipped order {order} by {carrier}")


if __name__ == "__main__":
    main()
