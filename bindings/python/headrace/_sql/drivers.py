"""The relay's own database connection, through sqlite3, psycopg or psycopg2."""

from __future__ import annotations

import importlib
import os
import select
from collections.abc import Callable
from contextlib import ExitStack, closing
from typing import Any

from .._headrace import Invalid
from .connections import open_cursor, package_of


class Driver:
    """Implements the interface `Database` of nodes/database/database.h.

    The class uses the driver's connection directly, beneath any wrapper. A pool's wrapper would
    ignore the switch to autocommit, and a tracer's wrapper would record every poll. close()
    restores all settings, because a wrapper may return the connection to the application.
    """

    def __init__(self, connect: Callable[[], Any]) -> None:
        given = connect()
        with ExitStack() as undo:
            if callable(getattr(given, "close", None)):
                undo.callback(given.close)
            with closing(open_cursor(given)) as cursor:
                self._connection = cursor.connection
            self._undo = undo
            self._package = package_of(self._connection)
            self.sqlite = self._package == "sqlite3"
            self._begin_with = ""
            self._notifications: list[object] = []
            self.backend_pid, self.socket = 0, -1
            self.path = os.fsencode(str(getattr(connect, "sqlite_path", "")))
            given.commit()  # Keeps the settings that connect() has made.
            if self.sqlite:
                self._set_up_sqlite()
            else:
                self._set_up_postgresql()
            if hasattr(given, "dbapi_connection"):
                self._leave_pool(given)
            self._undo = undo.pop_all()

    def _set(self, name: str, value: object) -> None:
        before = getattr(self._connection, name)
        setattr(self._connection, name, value)
        self._undo.callback(setattr, self._connection, name, before)

    def _set_up_sqlite(self) -> None:
        self._set("isolation_level", None)
        self._set("text_factory", bytes)  # A row with invalid UTF-8 must not block other rows.
        self._set("row_factory", None)
        if hasattr(self._connection, "autocommit"):
            self._set("autocommit", True)
        self._cursor = self._connection.cursor()
        for pragma in "busy_timeout", "synchronous":
            [(value,)] = self.run(f"PRAGMA {pragma}", [])
            self._undo.callback(self.run, f"PRAGMA {pragma} = {value}", [])

    def _set_up_postgresql(self) -> None:
        connection = self._connection
        self._set("autocommit", True)
        self.backend_pid, self.socket = connection.info.backend_pid, connection.fileno()
        if self._package == "psycopg":
            psycopg = importlib.import_module("psycopg")
            self._quote = importlib.import_module("psycopg.sql").quote
            self._cursor = psycopg.Cursor(connection, row_factory=psycopg.rows.tuple_row)
            connection.add_notify_handler(self._notifications.append)
            self._undo.callback(connection.remove_notify_handler, self._notifications.append)
        else:
            plain = importlib.import_module("psycopg2.extensions").cursor
            self._cursor = connection.cursor(cursor_factory=plain)
            self._set("notifies", self._notifications)

    def _leave_pool(self, pooled: Any) -> None:
        """Detaches the connection from SQLAlchemy's pool, because the relay never returns it."""
        if self.sqlite and not self.run("PRAGMA database_list", [])[0][2]:
            raise Invalid("a relay cannot share an in-memory database with a pool: use a file")
        pooled.detach()

    def begin_with(self, sql: str) -> None:
        # Statements that are sent together are one transaction.
        self._begin_with = f"SET TRANSACTION ISOLATION LEVEL READ COMMITTED; {sql}; "

    def run(self, sql: str, texts: list[str]) -> Any:
        cursor = self._cursor
        if self.sqlite:
            cursor.execute(sql, texts)
        elif self._package == "psycopg2":
            cursor.execute(self._begin_with + sql.replace("?", "%s"), texts or None)
        else:
            # The server cannot bind values in a batch of statements, and a connection pooler does
            # not keep prepared statements. The values are therefore quoted here.
            quoted = tuple(self._quote(text, self._connection) for text in texts)
            bound = sql.replace("?", "%s") % quoted if texts else sql
            cursor.execute(self._begin_with + bound, prepare=False)
            while cursor.nextset():
                pass
        if sql.startswith("LISTEN"):
            self._undo.callback(self.run, "UN" + sql, [])
        return cursor.fetchall() if cursor.description else [(cursor.rowcount,)]

    def notified(self, millis: int) -> bool:
        socket = select.poll()
        socket.register(self.socket, select.POLLIN)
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
        """Tries every step of the clean-up, even if the connection is broken."""
        self._undo.close()
