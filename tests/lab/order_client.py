"""Places orders in the shop until it is terminated: order_client LEDGER URL...

The client appends one JSON object to the ledger for each order, after the response or the error.
It never repeats an order, so the ledger shows every failed request.
"""

import http.client
import itertools
import json
import random
import sys
import threading
import time
import urllib.request
import uuid

PAUSE = 0.1  # between two orders at one URL
TIMEOUT = 10


def place_orders(ledger: str, url: str) -> None:
    client = uuid.uuid4().hex[:8]
    for number in itertools.count():
        order = {"id": f"{client}-{number}", "item": random.choice(["tea", "rice", "soap"]),
                 "quantity": random.randint(1, 1000)}
        error = None
        try:
            with urllib.request.urlopen(f"{url}/orders", json.dumps(order).encode(), TIMEOUT) as reply:
                if json.load(reply) != {"id": order["id"]}:
                    error = "the response is for another order"
        except (OSError, ValueError, http.client.HTTPException) as failure:
            error = f"{time.strftime('%H:%M:%S')} {failure!r}"
        with open(ledger, "a") as file:  # Each line is one append, so lines do not mix.
            file.write(json.dumps({"url": url, "order": order, "error": error}) + "\n")
        time.sleep(PAUSE)


if __name__ == "__main__":
    for address in sys.argv[2:]:
        threading.Thread(target=place_orders, args=(sys.argv[1], address)).start()
    print("ready", flush=True)
