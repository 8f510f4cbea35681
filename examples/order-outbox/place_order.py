"""Saves an order and its event in one transaction. This program needs no running node."""

import argparse
import sqlite3
from contextlib import closing

from headrace import outbox

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("cents", type=int, help="the order's total")
cents = parser.parse_args().cents

with closing(sqlite3.connect("shop.db")) as db:
    db.execute("PRAGMA journal_mode = WAL")
    db.execute("CREATE TABLE IF NOT EXISTS orders (number INTEGER PRIMARY KEY, cents INTEGER)")
    outbox.create(db)

    with db:  # A crash leaves both the order and its event, or neither.
        db.execute("BEGIN IMMEDIATE")  # The relay writes too, so take the write lock first.
        number = db.execute("INSERT INTO orders (cents) VALUES (?)", (cents,)).lastrowid
        outbox.publish(db, "order.placed", {"order": number, "cents": cents})

print("placed order", number)
