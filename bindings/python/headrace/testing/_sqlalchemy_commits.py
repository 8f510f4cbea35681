"""Calls actions after the commit of SQLAlchemy's transaction, unless they were rolled back.

SQLAlchemy's events do not tell what the database has kept. A Session may only have joined the
transaction of a Connection, one rollback can undo several savepoints, and PostgreSQL turns the
commit of a failed transaction into a rollback. So each action leaves a mark in the transaction, as
the outbox would leave a row, and the marks that remain at the commit decide.
"""

from __future__ import annotations

import importlib
import itertools
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any
from weakref import WeakKeyDictionary, ref

from .._sql.connections import Statement, Steps, Target

Action = Callable[[], None]

_TABLE = "temp.headrace_eager_jobs"
_SETTING = "'headrace.eager_jobs'"
_marks = itertools.count()
_subclasses: dict[type, type] = {}
# By the outermost transaction of a Connection. A value must not keep its key alive.
_waiting: WeakKeyDictionary[Any, dict[int, tuple[Action, ref[Any] | None]]] = WeakKeyDictionary()
_due: WeakKeyDictionary[Any, list[Action]] = WeakKeyDictionary()  # By the committing Session.


def follow(db: Any, action: Action, target: Target) -> Steps[None]:
    """`db` is the Session or Connection that has the open transaction of `target`."""
    if not target.holder.in_transaction():
        yield Statement("SELECT 1", selects=True)  # Begins the transaction, as an INSERT would.
    transaction, mark = target.holder.get_transaction(), next(_marks)
    waiting = _waiting.setdefault(transaction, {})
    if target.sqlite:
        yield Statement(f"CREATE TABLE IF NOT EXISTS {_TABLE} (mark INTEGER)")
        if not waiting:
            yield Statement(f"DELETE FROM {_TABLE}")
        yield Statement(f"INSERT INTO {_TABLE} VALUES ({mark})")
    else:
        marks = f"concat(current_setting({_SETTING}, true), ' {mark}')"
        yield Statement(f"SELECT length(set_config({_SETTING}, {marks}, true))", selects=True)
    waiting[mark] = action, _session_of(db)
    _intercept_commit(transaction)
    savepoint = target.holder.get_nested_transaction() if target.sqlite else None
    while savepoint is not None:  # Its release commits if sqlite3 has sent no BEGIN before it.
        _intercept_commit(savepoint)
        savepoint = savepoint._previous_nested


def _session_of(db: Any) -> ref[Any] | None:
    if not hasattr(db, "get_bind"):
        return None
    session = db() if hasattr(db, "registry") else db
    session = getattr(session, "sync_session", session)
    if session not in _due:
        _due[session] = []
        events = importlib.import_module("sqlalchemy.event")
        events.listen(session, "after_transaction_end", _call_due_actions)
    return ref(session)


def _intercept_commit(transaction: Any) -> None:
    """Changes the class of the transaction, because SQLAlchemy has no event after the commit."""
    if (base := type(transaction)).__module__ == __name__:
        return
    if base not in _subclasses:
        _subclasses[base] = _subclass(base)
    transaction.__class__ = _subclasses[base]


def _subclass(base: Any) -> type:
    def prepare(self: Any) -> None:  # The marks of a two-phase transaction are unreadable later.
        _drop_rolled_back(self.connection)
        base.prepare(self)

    def commit(self: Any) -> None:
        connection = self.connection
        outermost = connection.get_transaction()
        if self.is_valid and not getattr(self, "_is_prepared", False):
            _drop_rolled_back(connection)
        base.commit(self)
        if self is outermost or not connection.connection.driver_connection.in_transaction:
            with _outside_begin_block(connection):
                for action, session in _waiting.pop(outermost, {}).values():
                    _call_or_postpone(action, session and session())

    members = {"commit": commit} | ({"prepare": prepare} if hasattr(base, "prepare") else {})
    return type(base.__name__, (base,), {"__slots__": (), "__module__": __name__, **members})


def _drop_rolled_back(connection: Any) -> None:
    waiting = _waiting.get(connection.get_transaction(), {})
    if connection.dialect.name == "sqlite":
        query = f"SELECT group_concat(mark, ' ') FROM {_TABLE}"
    else:
        query = f"SELECT current_setting({_SETTING}, true)"
    try:
        kept = connection.exec_driver_sql(query).scalar() or ""
    except importlib.import_module("sqlalchemy.exc").DBAPIError:
        kept = ""  # The transaction has failed, or a rollback has removed the table.
    for mark in waiting.keys() - map(int, kept.split()):
        del waiting[mark]


def _call_or_postpone(action: Action, session: Any) -> None:
    """A task may use its caller's session, which runs no statements while it commits."""
    transaction = None if session is None else session.get_transaction()
    if transaction is None or transaction.is_active:
        action()
    else:
        _due[session].append(action)


def _call_due_actions(session: Any, transaction: Any) -> None:
    if transaction.parent is None and (actions := _due[session]):
        _due[session] = []
        with _outside_begin_block(session):
            for action in actions:
                action()


@contextmanager
def _outside_begin_block(db: Any) -> Iterator[None]:
    """Lets a task use the caller's scoped session while `with session.begin()` is still ending."""
    block = getattr(db, "_trans_context_manager", None)
    db._trans_context_manager = None
    try:
        yield
    finally:
        db._trans_context_manager = block
