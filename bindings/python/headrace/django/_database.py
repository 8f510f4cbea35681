# mypy: disable-error-code="import-untyped"
"""The database connection of a worker's relay."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django import db

from .. import _log, outbox
from .._headrace import Invalid, Node
from .._relay import Relay
from .._worker.django_connections import outside_pool


class QueueCreatingRelay(Relay):
    """A relay that creates the queue of a job if that queue does not exist."""

    def __init__(self, node: Node, connect: str | Callable[[], Any], **options: Any) -> None:
        super().__init__(node, connect, **options)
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
    database = outside_pool(alias)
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


def _connect(alias: str) -> Any:
    """Returns a connection of the driver, which Django has set up but will not pool or close."""
    database = outside_pool(alias)
    database.connect()
    connection, database.connection = database.connection, None
    return connection
