"""Lets eager mode run a job with `db=` after the commit of its transaction."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from enum import Enum
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from .._headrace import Invalid
from .._sql.connections import Statement, Steps, Target, run, run_async
from ._transactions import _is_mock

Action = Callable[[], None]


class Commit(Enum):
    AWAITED = 1  # The action waits for the commit.
    IMMEDIATE = 2  # No transaction is open.
    UNREPORTED = 3  # The connection reports no commits.


def after_commit(db: Any, action: Action) -> Commit:
    """Arranges the call of `action` only if the result is AWAITED. A rollback drops the call."""
    if db is None or _is_mock(db):
        return Commit.IMMEDIATE
    if getattr(db, "in_atomic_block", False) is True:  # A transaction of Django is open.
        db.on_commit(action)
        return Commit.AWAITED
    if isinstance(getattr(db, "run_on_commit", None), list):
        return Commit.IMMEDIATE if db.connection is None or db.autocommit else Commit.UNREPORTED
    with suppress(*_errors_of_stand_in(db)):
        return run(db, partial(_follow, db, action))
    return Commit.UNREPORTED


async def aafter_commit(db: Any, action: Action) -> Commit:
    """The form for async connections. SQLAlchemy calls `action` in one of its greenlets."""
    if db is None or _is_mock(db):
        return Commit.IMMEDIATE
    with suppress(*_errors_of_stand_in(db)):
        return await run_async(db, partial(_follow, db, action))
    return Commit.UNREPORTED


def _errors_of_stand_in(db: Any) -> tuple[type[Exception], ...]:
    """A test may pass any object as its database, but a failed transaction must not run a job."""
    errors = sys.modules.get("sqlalchemy.exc")
    if errors is not None and (hasattr(db, "get_bind") or hasattr(db, "exec_driver_sql")):
        return Invalid, errors.UnboundExecutionError
    return (Exception,)


def _follow(db: Any, action: Action, target: Target) -> Steps[Commit]:
    if target.holder is not None:
        yield Statement("SELECT 1", selects=True)  # Begins the transaction, as an INSERT would.
    if not target.in_transaction() and not target.begins_by_itself():
        return Commit.IMMEDIATE
    if target.holder is None:
        return Commit.UNREPORTED
    if hasattr(db, "get_bind"):
        session = db() if hasattr(db, "registry") else db
        _of_session(getattr(session, "sync_session", session)).add(action)
    else:
        _of_connection(target.holder).add(action)
    return Commit.AWAITED


class _Actions:
    """The actions of a transaction, with one list for each savepoint since the first action."""

    def __init__(self) -> None:
        self._levels: list[list[Action]] = [[]]

    def add(self, action: Action) -> None:
        self._levels[-1].append(action)

    def begin_savepoint(self, *_: object) -> None:
        self._levels.append([])

    def release_savepoint(self, *_: object) -> None:
        if len(self._levels) > 1:
            released = self._levels.pop()
            self._levels[-1] += released

    def roll_back_savepoint(self, *_: object) -> None:
        self._levels = self._levels[:-1] or [[]]

    def roll_back(self, *_: object) -> None:
        self._levels = [[]]

    def commit(self) -> None:
        levels, self._levels = self._levels, [[]]
        for level in levels:
            for action in level:
                action()


class _SessionActions(_Actions):
    """A session cannot run statements in `after_commit`, so the actions wait for the next event."""

    _has_committed = False

    def note_begin(self, _: object, transaction: Any) -> None:
        if transaction.nested:
            self.begin_savepoint()

    def note_commit(self, _: object) -> None:
        self._has_committed = True

    def note_end(self, session: Any, transaction: Any) -> None:
        if transaction.parent is not None and not transaction.nested:  # A flush has ended.
            return
        has_committed, self._has_committed = self._has_committed, False
        if transaction.nested:
            (self.release_savepoint if has_committed else self.roll_back_savepoint)()
        elif has_committed:
            with _outside_begin_block(session):
                self.commit()
        else:
            self.roll_back()


# The listeners stay for the life of their object, because SQLAlchemy cannot remove a listener
# during an event.
_followed: WeakKeyDictionary[Any, _Actions] = WeakKeyDictionary()
_subclasses: dict[type, type] = {}


def _of_session(session: Any) -> _Actions:
    if session not in _followed:
        actions = _followed[session] = _SessionActions()
        listen = importlib.import_module("sqlalchemy.event").listen
        listen(session, "after_transaction_create", actions.note_begin)
        listen(session, "after_commit", actions.note_commit)
        listen(session, "after_transaction_end", actions.note_end)
    return _followed[session]


def _of_connection(connection: Any) -> _Actions:
    if connection not in _followed:
        actions = _followed[connection] = _Actions()
        listen = importlib.import_module("sqlalchemy.event").listen
        listen(connection, "savepoint", actions.begin_savepoint)
        listen(connection, "release_savepoint", actions.release_savepoint)
        listen(connection, "rollback_savepoint", actions.roll_back_savepoint)
        listen(connection, "rollback", actions.roll_back)
        listen(connection, "begin", actions.roll_back)  # A failed commit causes no rollback event.
    transaction = connection.get_transaction()
    if (base := type(transaction)).__module__ != __name__:
        if base not in _subclasses:
            _subclasses[base] = _reporting_commit(base)
        transaction.__class__ = _subclasses[base]
    return _followed[connection]


def _reporting_commit(base: Any) -> type:
    """Returns a subclass of a transaction, because the event `commit` comes before the commit."""

    def commit(self: Any) -> None:
        base.commit(self)
        with _outside_begin_block(self.connection):
            _followed[self.connection].commit()

    return type(base.__name__, (base,), {"__slots__": (), "__module__": __name__, "commit": commit})


@contextmanager
def _outside_begin_block(db: Any) -> Iterator[None]:
    """Lets a task use the caller's scoped session while `with session.begin()` is still ending."""
    block = getattr(db, "_trans_context_manager", None)
    db._trans_context_manager = None
    try:
        yield
    finally:
        db._trans_context_manager = block
