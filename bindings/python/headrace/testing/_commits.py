"""Lets eager mode run a job with `db=` after the commit of its transaction."""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import partial
from typing import Any

from .._headrace import Invalid
from .._sql.connections import Statement, Steps, Target, run, run_async
from ._sqlalchemy_commits import follow
from ._transactions import _is_mock, note_django_savepoints

Action = Callable[[], None]
_MARKS_OF_A_DATABASE = "cursor", "get_bind", "exec_driver_sql"


def after_commit(db: Any, action: Action) -> bool:
    """Calls `action` after the commit, and never after a rollback.

    Returns `False`, and never calls `action`, if there is no commit to wait for. Raises Invalid if
    the commit could not be noticed.
    """
    if _is_stand_in(db):
        return False
    if isinstance(getattr(db, "run_on_commit", None), list):
        return _follow_django(db, action)
    try:
        return run(db, partial(_follow, db, action))
    except _errors_of_unbound_session():
        return False


async def aafter_commit(db: Any, action: Action) -> bool:
    """The form for async connections. SQLAlchemy calls `action` in one of its greenlets."""
    if _is_stand_in(db):
        return False
    try:
        return await run_async(db, partial(_follow, db, action))
    except _errors_of_unbound_session():
        return False


def _is_stand_in(db: Any) -> bool:
    """A test may pass any object as its database."""
    return _is_mock(db) or not any(hasattr(db, name) for name in _MARKS_OF_A_DATABASE)


def _errors_of_unbound_session() -> tuple[type[Exception], ...]:
    errors = sys.modules.get("sqlalchemy.exc")
    return () if errors is None else (errors.UnboundExecutionError,)


def _follow_django(db: Any, action: Action) -> bool:
    if not db.in_atomic_block and db.get_autocommit():
        return False
    if not (db.in_atomic_block and db.commit_on_exit):
        raise _unnoticed("Django's connection while autocommit is off")
    db.on_commit(action)
    note_django_savepoints(db)
    return True


def _follow(db: Any, action: Action, target: Target) -> Steps[bool]:
    if not target.in_transaction() and not target.begins_by_itself():
        # SQLAlchemy, and psycopg2 inside `with`, send their BEGIN ahead of the first statement.
        yield Statement("SELECT 1", selects=True)
        if not target.in_transaction():
            return False
    if target.holder is None:
        raise _unnoticed(f"{type(db).__module__}.{type(db).__name__}")
    yield from follow(db, action, target)
    return True


def _unnoticed(connection: str) -> Invalid:
    return Invalid(
        f"db: eager mode cannot notice the commit of {connection}, so the job would run even after "
        "a rollback; enqueue without db= after the commit, use SQLAlchemy or Django's atomic(), or "
        "turn off eager and run `headrace worker --database URL`"
    )
