"""Imports products page by page, and resumes an import that another worker began."""

import sqlite3
import time
from contextlib import closing

import headrace


def fetch_page(page: int) -> list[tuple[int, str]]:
    """Stands in for a slow web API that returns 100 products per page."""
    time.sleep(1)
    return [(number, f"product {number}") for number in range((page - 1) * 100, page * 100)]


def import_products(job: headrace.RunningJob) -> str:
    pages = job.params["pages"]
    done = job.kept.get("pages_done", 0)
    if done:
        print("resuming after page", done)

    with closing(sqlite3.connect("products.db")) as db:
        db.execute("CREATE TABLE IF NOT EXISTS products (number INTEGER PRIMARY KEY, name TEXT)")
        for page in range(done + 1, pages + 1):
            if job.stopping:  # For example after Ctrl-C.
                raise headrace.HandBack
            products = fetch_page(page)
            # Commit first and save the checkpoint second. A crash between the two repeats this
            # page, and OR REPLACE makes that harmless. The opposite order could skip a page.
            with db:
                db.executemany("INSERT OR REPLACE INTO products VALUES (?, ?)", products)
            job.keep("pages_done", page)
            job.progress(page, of=pages)
            print(f"imported page {page} of {pages}")
        (count,) = db.execute("SELECT count(*) FROM products").fetchone()
    return f"{count} products"


with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:
    node.consume("products.import", import_products)
    node.run()
