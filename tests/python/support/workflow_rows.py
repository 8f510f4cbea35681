"""Adds workflows through an outbox table, as a program in another language would."""

import json
import sqlite3
import tempfile
import uuid
from contextlib import closing

from headrace import outbox


def add_workflow(node, *jobs):
    """Each job is the object of one line, and the first job is the root. Returns the root's ID."""
    root, lines = uuid.uuid4().hex, "\n".join(map(json.dumps, jobs))
    with tempfile.TemporaryDirectory() as folder, closing(sqlite3.connect(f"{folder}/db")) as db:
        db.execute("PRAGMA journal_mode = WAL")
        outbox.create(db)
        insert = "INSERT INTO headrace_outbox (kind, id, topic, payload) VALUES (?, ?, ?, ?)"
        db.execute(insert, ("workflow", root, jobs[0]["topic"], lines))
        db.commit()
        outbox.Relay(node, f"sqlite:{folder}/db").once()
        assert db.execute("SELECT error FROM headrace_outbox").fetchall() == []
    return root


def part(topic):
    """A part of the root."""
    return {"topic": topic, "parent": 1}
