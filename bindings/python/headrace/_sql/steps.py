"""The statements behind the functions of headrace.outbox, as operations for connections.py."""

from __future__ import annotations

import re
import uuid
from typing import Any

from .. import _headrace
from .._headrace import Invalid, _to_seconds
from .._types import Seconds
from .connections import Statement, Steps, Target
from .row import Row

_native: Any = _headrace


def plain_id(id: str) -> str:
    return id.replace("-", "").lower()


def create(table: str, notify: bool, target: Target) -> Steps[None]:
    for sql in _native._creation(target.sqlite, table, notify):
        yield Statement(sql)


def insert(table: str, row: Row, _: Target) -> Steps[str]:
    name, columns = _native._table(table, ""), ", ".join(Row._fields)
    yield Statement(f"INSERT INTO {name} ({columns}) VALUES (?, ?, ?, ?, ?, ?)", tuple(row))
    return plain_id(row.id)


def first_time(table: str, id: str, consumer: str, target: Target) -> Steps[bool]:
    processed = _native._table(table, "_processed")
    if not target.begins_by_itself() and target.in_transaction() is False:
        # SQLAlchemy, and psycopg2 inside `with`, send their BEGIN ahead of the first statement.
        yield Statement("SELECT 1", selects=True)
        if not target.in_transaction():
            raise Invalid(
                "outbox.first_time() needs an open transaction, but the connection is in "
                "autocommit mode, so an effect that fails would never be tried again. Open a "
                "transaction around both: BEGIN IMMEDIATE in sqlite3, connection.transaction() in "
                "psycopg and asyncpg, transaction.atomic() in Django"
            )
    sql = f"INSERT INTO {processed} (id, consumer) VALUES (?, ?) ON CONFLICT DO NOTHING"
    # In psycopg's pipeline mode, a statement has no row count yet when execute() returns.
    return bool((yield Statement(f"{sql} RETURNING 1", (id, consumer), selects=True)))


def purge(table: str, older_than: Seconds, target: Target) -> Steps[int]:
    processed = _native._table(table, "_processed")
    seconds = _to_seconds(older_than, "older_than")
    if seconds > 1e9:
        raise Invalid(f"older_than {older_than}: give a time from zero to thirty years")
    ago = _native._ago(target.sqlite, seconds)
    sql = f"DELETE FROM {processed} WHERE at < {ago}"
    if target.sqlite:
        return int((yield Statement(sql)))
    counted = f"WITH gone AS ({sql} RETURNING 1) SELECT count(*) FROM gone"
    return int((yield Statement(counted, selects=True))[0][0])


def find_job(table: str, id: str, _: Target) -> Steps[tuple[str, str] | None]:
    """Returns the state and the error of the job's row, unless the row has been relayed."""
    if not isinstance(id, str) or not re.fullmatch("[0-9a-f]{32}", plain_id(id)):
        raise Invalid(f"id {id!r}: expected 32 hex digits or a UUID, as str")
    forms = plain_id(id), str(uuid.UUID(id))
    rows = yield Statement(
        f"SELECT state, error FROM {_native._table(table, '')} "
        "WHERE state IN ('PENDING', 'DEAD', 'DUPLICATE') AND kind IN ('job', 'workflow') "
        "AND id IN (?, ?, ?, ?)",
        (*forms, *map(str.upper, forms)),
        selects=True,
    )
    found = [(_text(state), _text(error)) for state, error in rows]
    # If a failed job was added again, its pending row describes the current state.
    return max(found, key=lambda row: row[0] == "PENDING", default=None)


def says_id_is_taken(error: str, id: str) -> bool:
    """Reads the error of a DEAD row. The table has no column for a reason, so the text is fixed."""
    return error.startswith(f"the id {id} belongs to")


def _text(cell: str | bytes | None) -> str:
    """psycopg returns bytes from a database with the encoding SQL_ASCII."""
    return cell.decode(errors="replace") if isinstance(cell, bytes) else cell or ""
