"""The shop's HTTP interface, as a WSGI application."""

import json
from collections.abc import Callable
from typing import Any

from backends import NEW_ORDERS, queue, transaction

Response = tuple[str, object]


def place_order(body: bytes) -> Response:
    """The client chooses the id, so it may repeat a request that got no response."""
    try:
        order = json.loads(body)
        row = (str(order["id"]), str(order["item"]), int(order["quantity"]))
    except (KeyError, TypeError, ValueError):
        return "400 Bad Request", {"error": "an order needs an id, an item and a quantity"}
    with transaction() as cursor:
        cursor.execute(
            "INSERT INTO orders (id, item, quantity) VALUES (%s, %s, %s) ON CONFLICT DO NOTHING", row)
    queue().rpush(NEW_ORDERS, row[0])
    # A single write, so that the lines of two processes do not mix.
    print(f"accepted order {row[0]}\n", end="")
    return "201 Created", {"id": row[0]}


def list_orders() -> Response:
    with transaction() as cursor:
        cursor.execute("SELECT id, item, quantity, shipped_by FROM orders ORDER BY id")
        names = [column.name for column in cursor.description]
        return "200 OK", [dict(zip(names, row)) for row in cursor]


def route(request: dict[str, Any]) -> Response:
    match request["REQUEST_METHOD"], request["PATH_INFO"]:
        case "POST", "/orders":
            return place_order(request["wsgi.input"].read())
        case "GET", "/orders":
            return list_orders()
        case "GET", "/health":
            return "200 OK", {"healthy": True}
    return "404 Not Found", {"error": "use GET or POST /orders"}


def application(request: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    status, value = route(request)
    body = json.dumps(value).encode() + b"\n"
    start_response(status, [("Content-Type", "application/json"), ("Content-Length", str(len(body)))])
    return [body]
