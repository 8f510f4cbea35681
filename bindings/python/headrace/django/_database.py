# mypy: disable-error-code="import-untyped"
"""The database connection of a worker's relay."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from django import db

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


def _connect(alias: str) -> Any:
    """Returns a connection of the driver, which Django has set up but will not pool or close."""
    database = outside_pool(alias)
    database.connect()
    connection, database.connection = database.connection, None
    return connection
