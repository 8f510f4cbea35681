# mypy: disable-error-code="import-untyped"
"""The database connections of a worker: those of its jobs, and that of its relay."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from django import db

from .. import _log, outbox
from .._headrace import Invalid, Node
from .._outcome import HandBack
from .._relay import Relay

_RETRY_AFTER = 1.0
_CONNECT_WITHIN = 10
_KEEP_PROBE = 1.0


class Probe:
    """Tells the jobs of a process whether the database `alias` is reachable.

    The probe has one connection outside any pool, and keeps it only while jobs start in quick
    succession. Any thread may call `failure()`.
    """

    def __init__(self, alias: str) -> None:
        self.alias = alias
        self._lock = threading.Lock()
        self._database: Any = None
        self._checked_at = 0.0
        self._failure: str | None = None

    def failure(self) -> str | None:
        """Returns the reason that the database is unreachable, or `None`."""
        asked_at = time.monotonic()
        with self._lock:
            # Threads that have waited for a check share its result, because a check can take long.
            if self._checked_at <= asked_at:
                self._failure = self._check()
                self._checked_at = time.monotonic()
            return self._failure

    def _check(self) -> str | None:
        if self._database is None:
            self._database = _outside_pool(self.alias)
            self._database.inc_thread_sharing()
            threading.Thread(target=self._close_when_idle, name="hr-db-probe", daemon=True).start()
        _close_if_broken(self._database)
        try:
            self._database.ensure_connection()
        except db.OperationalError as error:
            return str(error)
        return None

    def _close_when_idle(self) -> None:
        while True:
            time.sleep(_KEEP_PROBE)
            with self._lock:
                if time.monotonic() >= self._checked_at + _KEEP_PROBE:
                    database, self._database = self._database, None
                    break
        database.close()


def prepare_for_job(probe: Probe) -> None:
    """Closes the calling thread's broken connections. Django opens one when the job needs it.

    Raises `HandBack` while the probe's database is unreachable, so that the job loses no attempt.
    """
    db.reset_queries()
    for connection in db.connections.all(initialized_only=True):
        _close_if_broken(connection)
    alias = probe.alias
    if db.connections[alias].connection is None and (failure := probe.failure()) is not None:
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
                "WHERE state = 'DEAD' AND kind = 'job' AND substr(topic, 1, %s) = %s",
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
