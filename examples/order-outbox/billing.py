"""Books each order once, including the orders that were placed while this program was offline."""

import sqlite3
from contextlib import closing

import headrace
from headrace import outbox


def book(event: headrace.Event) -> None:
    order, cents = event.params["order"], event.params["cents"]
    # Callbacks run on the node's threads, and an SQLite connection belongs to one thread.
    with closing(sqlite3.connect("billing.db")) as db, db:
        db.execute("BEGIN IMMEDIATE")
        # An event can arrive again after a crash. Its ID commits together with the booking.
        if not outbox.first_time(db, event.id, "billing"):
            return
        db.execute("INSERT INTO ledger VALUES (?, ?)", (order, cents))
    print(f"booked order {order}: {cents} cents")


with closing(sqlite3.connect("billing.db")) as db:
    db.execute("CREATE TABLE IF NOT EXISTS ledger (order_number INTEGER, cents INTEGER)")
    outbox.create(db)

# A durable registration needs a data directory. It stays registered after the program exits.
with headrace.Node(name="billing", data="billing-data", join=["tcp://127.0.0.1:7420"]) as node:
    node.register("order.placed", book, durable="billing")
    node.run()
