"""Notices that the transaction of a job with `db=` has rolled back.

The outbox table is not used, because the database of a test need not have it.
"""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from typing import Any

from .._sql.connections import Statement, Steps, Target, _is_async, run, run_async

_TABLE = "temp.headrace_test_jobs"


class Watch:
    """Watches a transaction. This base class stands for autocommit and for a mock of a database."""

    def has_rolled_back(self) -> bool:
        return False

    async def refresh(self) -> None:
        """Asks an async connection, for the next `has_rolled_back()`."""


def watch(db: Any, cleanup: ExitStack) -> Watch:
    if isinstance(getattr(db, "run_on_commit", None), list):
        return _Django(db) if db.in_atomic_block else Watch()
    if not _is_mock(db):
        with suppress(Exception):  # A test may pass any object as its database.
            return run(db, partial(_begin, db, cleanup))
    return Watch()


async def awatch(db: Any, cleanup: ExitStack) -> Watch:
    if not _is_mock(db):
        with suppress(Exception):
            return await run_async(db, partial(_begin, db, cleanup))
    return Watch()


def _is_mock(db: Any) -> bool:
    return type(db).__module__ == "unittest.mock"


def _begin(db: Any, cleanup: ExitStack, target: Target) -> Steps[Watch]:
    if target.holder is not None:
        yield Statement("SELECT 1", selects=True)  # Begins the transaction, as an INSERT would.
        is_open = target.in_transaction() or target.begins_by_itself()
        return _SQLAlchemy(target.holder, cleanup) if is_open else Watch()
    id = os.urandom(8).hex()
    if target.sqlite:
        yield Statement(f"CREATE TABLE IF NOT EXISTS {_TABLE} (id TEXT)")
        yield Statement(f"INSERT INTO {_TABLE} VALUES (?)", (id,))
    else:  # A rollback also undoes a change of a setting.
        yield Statement(f"SELECT set_config('headrace.job_{id}', 'on', false)", selects=True)
    return _Marked(db, id) if target.in_transaction() else Watch()


class _SavepointsUntil:
    """Contains the IDs of all savepoints that a connection of Django has made so far."""

    def __init__(self, count: int) -> None:
        self._count = count

    def __contains__(self, id: str) -> bool:
        number = id.rpartition("_x")[2]
        return number.isdigit() and int(number) <= self._count


def note_django_savepoints(db: Any) -> None:
    """Makes Django drop its latest on_commit() callback at a rollback to any earlier savepoint.

    By itself, Django considers only the savepoints of atomic(), and not those of savepoint().
    """
    _, *callback = db.run_on_commit[-1]
    db.run_on_commit[-1] = (_SavepointsUntil(db.savepoint_state), *callback)


class _Django(Watch):
    """Django forgets a callback of on_commit() when its transaction or savepoint rolls back."""

    def __init__(self, db: Any) -> None:
        # `django.db.connection` is another connection on each thread.
        self._connection = sys.modules["django.db"].connections[db.alias]
        self._has_committed = False
        self._connection.on_commit(self._commit)
        note_django_savepoints(self._connection)

    def _commit(self) -> None:
        self._has_committed = True

    def has_rolled_back(self) -> bool:
        waits = any(self._commit in entry for entry in self._connection.run_on_commit)
        return not waits and not self._has_committed


class _SQLAlchemy(Watch):
    """Follows the events of a Connection, which a Session gives back when its transaction ends."""

    def __init__(self, connection: Any, cleanup: ExitStack) -> None:
        self._outcome: str | None = None
        self._savepoints: set[str] = set()  # A rollback to any of these undoes the job.
        savepoint = connection.get_nested_transaction()
        while savepoint is not None:
            self._savepoints.add(savepoint._savepoint)
            savepoint = savepoint._previous_nested
        events = importlib.import_module("sqlalchemy.event")
        for name in "commit", "rollback", "rollback_savepoint":
            listener: Callable[..., None] = partial(self._note, name)
            events.listen(connection, name, listener)
            cleanup.callback(events.remove, connection, name, listener)

    def _note(self, event: str, _connection: object, savepoint: object = None, *_: object) -> None:
        is_ours = event != "rollback_savepoint" or savepoint in self._savepoints
        if self._outcome is None and is_ours:
            self._outcome = event

    def has_rolled_back(self) -> bool:
        return self._outcome not in (None, "commit")


class _Marked(Watch):
    """Looks for the mark that `_begin()` has left in the session of a driver's connection."""

    def __init__(self, db: Any, id: str) -> None:
        self._db = db
        self._id = id
        self._is_gone = False

    def has_rolled_back(self) -> bool:
        if not self._is_gone and not _is_async(self._db):
            with suppress(Exception):  # The connection is closed, or belongs to another thread.
                self._is_gone, has_begun = run(self._db, self._look)
                if has_begun:
                    self._db.rollback()
        return self._is_gone

    async def refresh(self) -> None:
        if not self._is_gone and _is_async(self._db):
            with suppress(Exception):
                self._is_gone, has_begun = await run_async(self._db, self._look)
                if has_begun:
                    await self._db.rollback()

    def _look(self, target: Target) -> Steps[tuple[bool, bool]]:
        """Returns whether the mark is gone, and whether the query has begun a transaction."""
        was_open = target.in_transaction()
        if not target.sqlite:
            sql = f"SELECT 1 WHERE current_setting('headrace.job_{self._id}', true) = 'on'"
            rows = yield Statement(sql, selects=True)
        elif rows := (yield Statement(f"PRAGMA temp.table_info({_TABLE[5:]})", selects=True)):
            rows = yield Statement(f"SELECT 1 FROM {_TABLE} WHERE id = ?", (self._id,), True)
        return not rows, bool(target.in_transaction() and not was_open)
