"""Creates the schema. A second run changes nothing."""

from backends import transaction

with transaction() as cursor:
    cursor.execute("""
        CREATE TABLE IF NOT EXISTS orders (
            id text PRIMARY KEY,
            item text NOT NULL,
            quantity integer NOT NULL,
            shipped_by text
        )""")
print("the schema is up to date")
