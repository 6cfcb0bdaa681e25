"""The reference application, deploy/examples/shop, on a platform of the lab."""

import shutil

from lab.commands import REPOSITORY, Done, Failure, wait_until
from lab.host import REGISTRY
from lab.ledger import Ledger, Order
from lab.platforms import Platform

PORT = 8080


class Shop:
    """A copy of the project, with a ledger. The constructor deploys nothing."""

    def __init__(self, platform: Platform) -> None:
        self.platform = platform
        self.directory = platform.directory / "shop"
        shutil.copytree(REPOSITORY / "deploy" / "examples" / "shop", self.directory)
        self.configure()
        self.ledger = Ledger(platform.directory / "ledger.jsonl", platform.user, platform.urls(PORT))

    def configure(self, **variables: str) -> None:
        """Rewrites .env. Variables that are not named get their defaults."""
        (self.directory / ".env").write_text("".join(
            f"{name}={value}\n" for name, value in {"REGISTRY": REGISTRY, **variables}.items()))

    def up(self, check: bool = True) -> Done:
        return self.platform.up(self.directory, check)

    def run(self, *words: str, check: bool = True) -> Done:
        return self.platform.run(self.directory, *words, check=check)

    def query(self, statement: str) -> list[list[str]]:
        """Runs psql in the database's container, and returns the rows."""
        done = self.run("exec", "-T", "db", "psql", "-U", "shop", "--no-align", "--tuples-only",
                        "--command", statement)
        return [line.split("|") for line in done.stdout.splitlines()]

    def require_no_errors(self) -> None:
        """A failure shows how far the failed orders came: to nginx, or to the database."""
        try:
            self.ledger.require_no_errors()
        except Failure as failure:
            failed = {entry.order.id for entry in self.ledger.entries() if entry.error}
            stored = failed & {key for key, in self.query("SELECT id FROM orders")}
            lines = [line for line in self.run("logs", "proxy").stdout.splitlines() if '" 201 ' not in line]
            raise Failure("\n".join([*lines[-20:], f"{failure}; the database has {len(stored)} of them"])) from None

    def verify_ledger(self) -> int:
        """Requires that every acknowledged order is stored and gets shipped. Returns their number.

        REQUIRES: the client has stopped. The worker learns of an order only from Redis, so an
        order that Redis has lost is never shipped.
        """
        rows = self.query("SELECT id, item, quantity FROM orders")
        self.ledger.require_whole({key: Order(key, item, int(count)) for key, item, count in rows})
        try:
            wait_until("the worker ships every acknowledged order", lambda: not self.unshipped(), 120, 0.5)
        except Failure as late:
            queued = self.run("exec", "-T", "queue", "redis-cli", "llen", "orders:new").stdout.strip()
            raise Failure(f"{self.run('logs', '--timestamps', '--tail', '20', 'worker').stdout}"
                          f"{late}; {len(self.unshipped())} remain, {queued} are queued") from late
        return len(self.ledger.acknowledged())

    def unshipped(self) -> set[str]:
        rows = self.query("SELECT id FROM orders WHERE shipped_by IS NULL")
        return {key for key, in rows} & {order.id for order in self.ledger.acknowledged()}
