"""Runs statements on the application's own connection or session, inside its transaction.

An operation is a generator. It yields each Statement and receives its rows or its row count, so one
operation serves both run() and run_async(). Objects are recognized by their methods. That needs no
import of their libraries, and also accepts a proxy of such an object.
"""

from __future__ import annotations

import gc
import importlib
import inspect
import itertools
import re
import sys
from collections.abc import Awaitable, Callable, Generator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any, NamedTuple, TypeVar
from weakref import WeakSet

from .._headrace import Invalid

T = TypeVar("T")
_DRIVERS = ("sqlite3", "psycopg", "psycopg2")
OUTBOX_MARK = "headrace_outbox"  # outbox_tables() sets this key in `Table.info`.
_without_holder: WeakSet[Any] = WeakSet()  # Connections from engine.raw_connection().


class Statement(NamedTuple):
    sql: str  # Has a `?` for each value.
    values: Sequence[object] = ()
    selects: bool = False


class Target(NamedTuple):
    """What an operation knows of the database."""

    sqlite: bool
    connection: Any  # The driver's own connection, which an operation may only inspect.
    holder: Any = None  # SQLAlchemy's Connection, if the statements go through one

    def in_transaction(self) -> bool | None:
        """Returns `None` if the driver is unknown."""
        if hasattr(self.connection, "is_in_transaction"):  # asyncpg
            return bool(self.connection.is_in_transaction())
        if self.sqlite:
            return getattr(self.connection, "in_transaction", None)
        status = getattr(getattr(self.connection, "info", None), "transaction_status", None)
        return None if status is None else bool(status)

    def begins_by_itself(self) -> bool:
        """Whether the driver opens a transaction before an INSERT."""
        autocommit = getattr(self.connection, "autocommit", None)
        if isinstance(autocommit, bool):
            return not autocommit
        return self.sqlite and getattr(self.connection, "isolation_level", None) is not None


Steps = Generator[Statement, Any, T]
Operation = Callable[[Target], Steps[T]]


def run(connection: Any, operation: Operation[T]) -> T:
    if _is_async(connection):
        raise Invalid(
            f"connection: {type(connection).__name__} is async. Await the form of this function "
            "that begins with `a`, such as outbox.aadd()"
        )
    connection = _holder_of(connection) or connection
    of_sqlalchemy = hasattr(connection, "exec_driver_sql") or hasattr(connection, "get_bind")
    of_sqlalchemy &= not hasattr(connection, "cursor")
    with (_through_sqlalchemy if of_sqlalchemy else _through_cursor)(connection) as (target, call):
        steps, answer = operation(target), None
        while True:
            try:
                statement = steps.send(answer)
            except StopIteration as end:
                return end.value  # type: ignore[no-any-return]
            answer = call(statement)


async def run_async(connection: Any, operation: Operation[T]) -> T:
    if not _is_async(connection):
        raise Invalid(
            "connection: expected SQLAlchemy's AsyncSession or AsyncConnection, or an async "
            f"connection of psycopg, asyncpg or aiosqlite, found {type(connection).__name__}. For "
            "other connections, call the function without the `a`, such as outbox.add()"
        )
    if hasattr(connection, "registry"):  # async_scoped_session
        connection = connection()
    if hasattr(connection, "run_sync"):
        return await connection.run_sync(run, operation)  # type: ignore[no-any-return]
    target, call = _async_driver(connection)
    steps, answer = operation(target), None
    while True:
        try:
            statement = steps.send(answer)
        except StopIteration as end:
            return end.value  # type: ignore[no-any-return]
        answer = await call(statement)


def package_of(thing: object) -> str | None:
    packages = (kind.__module__.partition(".")[0] for kind in thing.__class__.__mro__)
    return next((one for one in packages if one in _DRIVERS), None)


def open_cursor(connection: Any) -> Any:
    """Returns a cursor whose `connection` is the driver's own, even if the argument wraps it."""
    if callable(getattr(connection, "cursor", None)) and not _is_async(connection):
        cursor = connection.cursor()
        if package_of(getattr(cursor, "connection", None)):
            return cursor
    raise Invalid(
        "connection: expected a connection of sqlite3, psycopg, psycopg2 or Django, or (except for "
        f"a relay) SQLAlchemy's Session or Connection, found {type(connection).__name__}"
    )


def _is_async(connection: Any) -> bool:
    return any(  # asyncpg has no commit()
        inspect.iscoroutinefunction(getattr(connection, name, None))
        for name in ("commit", "prepare")
    ) or hasattr(type(connection), "is_in_transaction")


def _holder_of(pooled: Any) -> Any:
    """Returns SQLAlchemy's Connection if `pooled` is its `.connection` and is in no transaction.

    Connection.commit() does nothing unless the Connection itself has begun the transaction, so a
    row that is written beneath it would be lost. The pooled connection has no reference to its
    Connection, so this function asks the garbage collector.
    """
    sqlalchemy = sys.modules.get("sqlalchemy")
    if sqlalchemy is None or not hasattr(pooled, "dbapi_connection"):
        return None
    driver = getattr(pooled, "driver_connection", None)
    target = Target(package_of(driver) == "sqlite3", driver)
    if target.in_transaction() or pooled in _without_holder:
        return None
    holders = gc.get_referrers(pooled)
    attributes = [one for one in holders if type(one) is dict and "_dbapi_connection" in one]
    if attributes:  # before Python 3.11, an object holds its attributes through a dict
        holders += gc.get_referrers(*attributes)
    for one in holders:
        if issubclass(type(one), sqlalchemy.engine.Connection):
            return one
    _without_holder.add(pooled)
    return None


def _numbered(sql: str, prefix: str) -> str:
    numbers = itertools.count(1)
    return re.sub(r"\?", lambda _: f"{prefix}{next(numbers)}", sql)


def _arguments(statement: Statement, mark: str) -> tuple[Any, ...]:
    """Returns the arguments of execute(). If there are no values, no driver interprets `%`."""
    if not statement.values:
        return (statement.sql,)
    sql = _numbered(statement.sql, mark) if mark == "$" else statement.sql.replace("?", mark)
    return sql, statement.values


def _mark_of(cursor: Any, sqlite: bool) -> str:
    raw = any(kind.__name__ == "RawCursorMixin" for kind in cursor.__class__.__mro__)  # psycopg
    return "?" if sqlite else "$" if raw else "%s"


def _tuples(rows: Any) -> list[tuple[Any, ...]]:
    return [tuple(row.values() if isinstance(row, Mapping) else row) for row in rows]


def _plain_rows(cursor: Any, package: str | None) -> None:
    """Makes the cursor return tuples, whatever row factory the application has chosen."""
    if package == "psycopg":
        cursor.row_factory = importlib.import_module("psycopg.rows").tuple_row
    elif package == "sqlite3":
        cursor.row_factory = None


Link = Generator[tuple[Target, Callable[[Statement], Any]], None, None]


@contextmanager
def _through_cursor(connection: Any) -> Link:
    with closing(open_cursor(connection)) as cursor:
        package = package_of(cursor.connection)
        target = Target(package == "sqlite3", cursor.connection)
        mark = (
            "%s"
            if hasattr(cursor, "db") and hasattr(connection, "vendor")
            else _mark_of(cursor, target.sqlite)
        )  # Django

        def call(statement: Statement) -> Any:
            _plain_rows(cursor, package)
            cursor.execute(*_arguments(statement, mark))
            return _tuples(cursor.fetchall()) if statement.selects else cursor.rowcount

        yield target, call


@contextmanager
def _through_sqlalchemy(given: Any) -> Link:
    is_session = hasattr(given, "get_bind")
    engine = _engine_of(given() if hasattr(given, "registry") else given) if is_session else None

    def routing() -> dict[str, Any]:  # SQLAlchemy changes the dict that it is given
        return {} if engine is None else {"bind_arguments": {"bind": engine}}

    connection = given.connection(**routing()) if is_session else given
    name = connection.dialect.name
    if name not in ("sqlite", "postgresql"):
        raise Invalid(f"connection: the outbox works with SQLite and PostgreSQL, not {name}")
    text = importlib.import_module("sqlalchemy").text

    def call(statement: Statement) -> Any:
        sql = text(_numbered(statement.sql.replace(":", r"\:"), ":v"))
        values = {f"v{n}": one for n, one in enumerate(statement.values, 1)}
        result = given.execute(sql, values, **routing())
        return _tuples(result) if statement.selects else result.rowcount

    yield Target(name == "sqlite", connection.connection.driver_connection, connection), call


def _engine_of(session: Any) -> Any:
    """Chooses among the `binds` of a Session. Returns None if the Session can choose by itself."""
    binds = getattr(session, "binds", None) or getattr(session, "_Session__binds", None)
    if not binds:
        return None
    with suppress(importlib.import_module("sqlalchemy.exc").UnboundExecutionError):
        session.get_bind()
        return None
    engines = set(binds.values())
    if len(engines) > 1:
        engines = {binds[key] for key in binds if _is_outbox(key)} or {
            binds[key]
            for key in binds
            if isinstance(key, type) and hasattr(key, "metadata")
            if any(map(_is_outbox, key.metadata.tables.values()))
        }
    if len(engines) != 1:
        raise Invalid(
            "connection: the Session binds several databases, and none is known to have the "
            'outbox; pass session.connection(bind_arguments={"mapper": Order}), or add the outbox '
            "table of headrace.sqlalchemy.outbox_tables() to the Session's binds"
        )
    return engines.pop()


def _is_outbox(key: Any) -> bool:
    return not isinstance(key, type) and OUTBOX_MARK in getattr(key, "info", ())


def _async_driver(connection: Any) -> tuple[Target, Callable[[Statement], Awaitable[Any]]]:
    sqlite = hasattr(connection, "execute_fetchall")

    async def asyncpg(statement: Statement) -> Any:
        arguments = _numbered(statement.sql, "$"), *statement.values
        if statement.selects:
            return [tuple(row) for row in await connection.fetch(*arguments)]
        count = (await connection.execute(*arguments)).rpartition(" ")[2]  # as in "INSERT 0 1"
        return int(count) if count.isdigit() else 0

    async def with_cursor(statement: Statement) -> Any:
        async with connection.cursor() as cursor:
            _plain_rows(cursor, "sqlite3" if sqlite else "psycopg")
            await cursor.execute(*_arguments(statement, _mark_of(cursor, sqlite)))
            return _tuples(await cursor.fetchall()) if statement.selects else cursor.rowcount

    if hasattr(connection, "is_in_transaction"):
        return Target(False, connection), asyncpg
    if sqlite or hasattr(connection, "pgconn"):
        return Target(sqlite, connection), with_cursor
    raise Invalid(
        "connection: expected an async connection of psycopg, asyncpg or aiosqlite, "
        f"found {type(connection).__name__}"
    )
