# mypy: disable-error-code="import-untyped"
"""The database connections of a worker: those of its jobs, and that of its relay."""

from __future__ import annotations

import queue
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from django import db

from .. import _log, outbox
from .._headrace import Invalid, Node
from .._outcome import HandBack
from .._relay import Relay
from .._threads import NativeThread, unpatched

_RETRY_AFTER = 1.0
_CONNECT_WITHIN = 10
_KEEP_PROBE = 1.0
_BRIEF_WAIT = 1.0
_NO_ANSWER = "it does not answer"


class _Check:
    """One check of the database, whose result all jobs that start in the meantime share."""

    def __init__(self) -> None:
        self.began = time.monotonic()
        self.failure: str | None = _NO_ANSWER
        self.running = unpatched("_thread", "allocate_lock")()
        self.running.acquire()


class Probe:
    """Tells the jobs of a process whether the database `alias` is reachable.

    The probe has one connection outside any pool, and keeps it only while jobs start in quick
    succession. A thread of its own uses the connection, because a check can hang without limit.
    """

    def __init__(self, alias: str) -> None:
        self.alias = alias
        self._lock = unpatched("_thread", "allocate_lock")()
        self._new: queue.SimpleQueue[_Check] = unpatched("queue", "SimpleQueue")()
        self._thread: NativeThread | None = None
        self._check: _Check | None = None
        self._has_failed = False
        self._has_open_file = False  # An open SQLite database needs no further check.

    def failure(self, *, briefly: bool) -> str | None:
        """Returns the reason that the database is unreachable, or `None`. Any thread may ask."""
        if self._has_open_file:
            return None
        with self._lock:
            self._thread = self._thread or NativeThread(self._serve, "hr-db-probe")
            if (check := self._check) is None:
                check = self._check = _Check()
                self._new.put(check)
        # Long waits during an outage would occupy the threads that other jobs need.
        until = check.began + (_BRIEF_WAIT if briefly or self._has_failed else _CONNECT_WITHIN)
        if check.running.acquire(timeout=max(0.0, until - time.monotonic())):
            check.running.release()
        return check.failure

    def _serve(self) -> None:
        """No error may end this thread, because every later check would then go unanswered."""
        database: Any = None
        while True:
            is_open = database is not None and database.connection is not None
            self._has_open_file = is_open and database.vendor == "sqlite"
            try:
                check = self._new.get(timeout=_KEEP_PROBE if is_open else None)
            except queue.Empty:
                with suppress(Exception):  # The next check opens another connection.
                    database.close()
                database = None
                continue
            try:
                database = database or _outside_pool(self.alias)
                _close_if_broken(database)
                database.ensure_connection()
                check.failure = None
            except Exception as error:
                check.failure = str(error)
            self._has_failed, self._check = check.failure is not None, None
            check.running.release()


def prepare_for_job(probe: Probe, may_use_database: bool) -> None:
    """Closes the calling thread's broken connections. Django opens one when the job needs it.

    Raises `HandBack` while the probe's database is unreachable, so that the job loses no attempt.
    A database that hangs does not hold up a job that is not expected to use a database.
    """
    db.reset_queries()
    for connection in db.connections.all(initialized_only=True):
        if may_use_database:
            _close_if_broken(connection)
        # Django checks a connection that has not been checked here before its first query.
        connection.health_check_enabled, connection.health_check_done = True, may_use_database
    alias = probe.alias
    if may_use_database and db.connections[alias].connection is not None:
        return
    failure = probe.failure(briefly=not may_use_database)
    if failure is not None and (may_use_database or failure != _NO_ANSWER):
        _log.warning(
            "django.database_unreachable",
            "a job waits, because the database %s is unreachable: %s",
            alias,
            failure,
        )
        raise HandBack(f"the database {alias} is unreachable", after=_RETRY_AFTER)


def pooled_databases() -> list[str]:
    """Returns the aliases of the databases that have a connection pool."""
    return [
        alias for alias, given in db.connections.settings.items() if given["OPTIONS"].get("pool")
    ]


def return_to_pools(aliases: list[str]) -> None:
    """Gives the calling thread's connections to these databases back to their pools."""
    for alias in aliases:
        db.connections[alias].close()


class QueueCreatingRelay(Relay):
    """A relay that creates the queue of a job if that queue does not exist."""

    def __init__(self, node: Node, connect: str | Callable[[], Any]) -> None:
        super().__init__(node, connect)
        self._relay.create_queues()


def relay_source(alias: str) -> str | Callable[[], Any]:
    """Returns the source for a relay of the database `alias`."""
    database = db.connections[alias]
    if database.vendor == "sqlite":
        if database.is_in_memory_db():
            raise Invalid(
                f"the database {alias} is in memory, where a worker cannot read it; use a file"
            )
        name = str(database.settings_dict["NAME"])
        if not name.startswith("file:"):
            return f"sqlite:{name}"  # With a path, the relay notices when the file is replaced.
    return partial(_connect, alias)


def retry_dead_rows(alias: str, prefix: str) -> None:
    """Lets the relay try again the jobs that it could not store.

    During a deploy, an older worker may have read a job before the job's new queue existed.
    """
    database = _outside_pool(alias)
    try:
        with database.cursor() as cursor:
            cursor.execute(
                f"UPDATE {outbox.TABLE} SET state = 'PENDING' "
                "WHERE state = 'DEAD' AND kind IN ('job', 'workflow') "
                "AND substr(topic, 1, %s) = %s",
                [len(prefix), prefix],
            )
    except db.DatabaseError as error:
        _log.warning(
            "django.outbox_unusable",
            "cannot use the outbox table of the database %s; check that the database is running "
            "and that `manage.py migrate` has run: %s",
            alias,
            error,
        )
    finally:
        database.close()
        db.connections.close_all()


def _close_if_broken(database: Any) -> None:
    if database.connection is not None and not database.is_usable():
        database.close()


def _outside_pool(alias: str) -> Any:
    """Returns a new Django connection to the database `alias`, which no job will use."""
    shared = db.connections[alias]
    options = dict(shared.settings_dict["OPTIONS"])
    if shared.vendor == "postgresql":
        options.pop("pool", None)
        options.setdefault("connect_timeout", _CONNECT_WITHIN)
    return type(shared)(shared.settings_dict | {"OPTIONS": options}, alias)


def _connect(alias: str) -> Any:
    """Returns a connection of the driver, which Django has set up but will not pool or close."""
    database = _outside_pool(alias)
    database.connect()
    connection, database.connection = database.connection, None
    return connection
