# mypy: disable-error-code="import-untyped"
"""The database connections of a worker: those of its jobs, and that of its relay."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django import db

from .. import _log, outbox
from .._headrace import Invalid
from .._outcome import HandBack

_RETRY_AFTER = 1.0
_CONNECT_WITHIN = 10


def prepare_for_job(alias: str) -> None:
    """Replaces the calling thread's broken connections.

    Raises `HandBack` while the database `alias` is unreachable, so that the job loses no attempt.
    """
    db.reset_queries()
    for connection in db.connections.all(initialized_only=True):
        if connection.connection is not None and not connection.is_usable():
            connection.close()
    try:
        db.connections[alias].ensure_connection()
    except db.OperationalError as error:
        _log.warning(
            "django.database_unreachable",
            "a job waits, because the database %s is unreachable: %s",
            alias,
            error,
        )
        raise HandBack(f"the database {alias} is unreachable", after=_RETRY_AFTER) from None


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
    database = db.connections[alias]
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
        db.connections.close_all()


def _connect(alias: str) -> Any:
    """Returns a connection of the driver, which Django has set up but will not pool or close."""
    shared = db.connections[alias]
    options = dict(shared.settings_dict["OPTIONS"])
    if shared.vendor == "postgresql":
        options.pop("pool", None)
        options.setdefault("connect_timeout", _CONNECT_WITHIN)
    database = type(shared)(shared.settings_dict | {"OPTIONS": options}, alias)
    database.connect()
    connection, database.connection = database.connection, None
    return connection
