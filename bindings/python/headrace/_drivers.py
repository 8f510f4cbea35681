"""What differs between the DB-API connections that headrace.outbox takes."""

from __future__ import annotations

import inspect
import select
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from typing import Any

from ._headrace import Invalid


def _package_of(thing: object) -> str | None:
    packages = (kind.__module__.partition(".")[0] for kind in type(thing).__mro__)
    return next((one for one in packages if one in ("sqlite3", "psycopg", "psycopg2")), None)


class Cursor:
    """Takes statements with a `?` for each value."""

    def __init__(self, cursor: Any) -> None:
        self.native = cursor
        self.package = _package_of(cursor)
        self.sqlite = self.package == "sqlite3"

    def execute(self, sql: str, values: Sequence[object] = ()) -> Any:
        if values:
            self.native.execute(sql if self.sqlite else sql.replace("?", "%s"), values)
        else:
            self.native.execute(sql)
        return self.native


@contextmanager
def cursor_of(connection: Any) -> Iterator[Cursor]:
    """The cursor tells the database, so a pool's wrapper around a connection will do."""
    if callable(getattr(connection, "cursor", None)):
        cursor = Cursor(connection.cursor())
        if cursor.package and not inspect.iscoroutinefunction(cursor.native.execute):
            with closing(cursor.native):
                yield cursor
            return
    raise Invalid(
        "expected a connection of sqlite3, psycopg or psycopg2 that is not async, "
        f"found {type(connection).__name__}"
    )


class Driver:
    """A relay's own connection: the Database of nodes/database/database.h."""

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connection = connection = connect()
        self._notifications: list[object] = []
        with cursor_of(connection) as cursor:
            self._package, self.sqlite = cursor.package, cursor.sqlite
        connection.commit()  # what connect() has set up
        if self.sqlite:
            connection.isolation_level = None
            connection.text_factory = bytes  # a row that is no UTF-8 must not hold up the others
            connection.row_factory = None
        if hasattr(connection, "autocommit"):
            connection.autocommit = True
        if self._package == "psycopg":
            connection.add_notify_handler(self._notifications.append)
        elif self._package == "psycopg2":
            connection.notifies = self._notifications
        self._cursor = Cursor(connection.cursor())

    def run(self, sql: str, texts: list[str]) -> Any:
        done = self._cursor.execute(sql, texts)
        rows = done.fetchall() if done.description else []
        return [row.values() for row in rows] if rows and isinstance(rows[0], Mapping) else rows

    def notified(self, millis: int) -> bool:
        socket = select.poll()
        socket.register(self._connection.fileno(), select.POLLIN)
        if not self._notifications and socket.poll(millis):
            if self._package == "psycopg2":
                self._connection.poll()
            else:
                self._connection.pgconn.consume_input()
                self._notifications.extend(iter(self._connection.pgconn.notifies, None))
        some = bool(self._notifications)
        self._notifications.clear()
        return some

    def close(self) -> None:
        self._connection.close()
