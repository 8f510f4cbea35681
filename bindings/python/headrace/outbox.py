"""Events and jobs that commit with your own data, in SQLite or PostgreSQL. docs/DATABASES.md.

    with db:
        db.execute("INSERT INTO orders VALUES (17)")
        outbox.publish(db, "order.paid", {"order": 17})

    relay = node.relay(lambda: sqlite3.connect("orders.db"))

A connection is one of sqlite3, psycopg or psycopg2. No function here commits.
"""

from __future__ import annotations

import atexit
import json
import logging
import os
import threading
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from . import _headrace
from ._drivers import Driver, cursor_of
from ._headrace import Invalid, Node
from ._types import JobOptions, Params, Seconds

if TYPE_CHECKING:
    from typing_extensions import Buffer, Self, Unpack

__all__ = ["TABLE", "Relay", "add", "create", "first_time", "publish", "purge"]

TABLE = "headrace_outbox"
_STOP_WITHIN = 5.0
_native: Any = _headrace


def create(connection: Any, *, table: str = TABLE) -> None:
    """Makes the tables, unless they are there."""
    with cursor_of(connection) as cursor:
        for sql in _native._schema(cursor.sqlite, table):
            cursor.execute(sql)


def publish(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Buffer = b"",
    *,
    headers: dict[str, str] | None = None,
    retain: bool = False,
    require: int = 0,
    id: str | None = None,
    table: str = TABLE,
) -> str:
    """A durable event, if the connection's transaction commits. Returns its id."""
    options = {"headers": headers, "retain": retain or None, "require": require or None, "id": id}
    return _write(connection, table, "event", topic, params, payload, options)


def add(
    connection: Any,
    topic: str,
    params: Params | None = None,
    payload: Buffer = b"",
    *,
    table: str = TABLE,
    **options: Unpack[JobOptions],
) -> str:
    """A job, if the connection's transaction commits. Returns its id."""
    if options.pop("level", None) not in (None, "disk"):
        raise Invalid("level: a job of an outbox is stored at level disk")
    return _write(connection, table, "job", topic, params, payload, options)


def first_time(connection: Any, id: str, consumer: str = "", *, table: str = TABLE) -> bool:
    """Notes the id of an event or job in this transaction. False: `consumer` has had it before."""
    processed = _native._table(table, "_processed")
    with cursor_of(connection) as cursor:
        sql = f"INSERT INTO {processed} (id, consumer) VALUES (?, ?) ON CONFLICT DO NOTHING"
        return bool(cursor.execute(sql, (id, consumer)).rowcount == 1)


def purge(connection: Any, older_than: Seconds = 60 * 86_400, *, table: str = TABLE) -> int:
    """Forgets what first_time() has noted longer ago. How many."""
    processed = _native._table(table, "_processed")
    seconds = older_than.total_seconds() if isinstance(older_than, timedelta) else older_than
    if not 0 <= seconds <= 1e9:
        raise Invalid(f"older_than {older_than}: give nothing to thirty years")
    with cursor_of(connection) as cursor:
        sql = f"DELETE FROM {processed} WHERE at < {_native._ago(cursor.sqlite)}"
        return int(cursor.execute(sql, (f"{seconds:f}",)).rowcount)


def _write(
    connection: Any,
    table: str,
    kind: str,
    topic: str,
    params: Params | None,
    payload: Buffer,
    options: Mapping[str, Any],
) -> str:
    given = {name: value for name, value in options.items() if value is not None}
    id: str = given.pop("id") if "id" in given else os.urandom(16).hex()
    _native._check_params(params)  # JSON would make text of a name that is none
    row = (id, kind, topic, _json("params", params), _json("options", given, _option))
    _native._check_row(*row, payload)
    columns = "id, kind, topic, params, options, payload"
    sql = f"INSERT INTO {_native._table(table, '')} ({columns}) VALUES (?, ?, ?, ?, ?, ?)"
    with cursor_of(connection) as cursor:
        cursor.execute(sql, (*row, bytes(payload) or None))
    return id.replace("-", "").lower()


def _json(what: str, value: object, other: Callable[[Any], object] | None = None) -> str | None:
    try:
        return json.dumps(value, allow_nan=False, default=other) if value else None
    except (TypeError, ValueError) as error:
        raise Invalid(f"{what}: the outbox keeps them as JSON: {error}") from None


def _option(value: object) -> object:
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, datetime):
        return value.isoformat()
    if isinstance(value, Iterable):
        return list(value)
    raise TypeError(f"no option takes a {type(value).__name__}")


class Relay:
    """Hands the rows of an outbox to a node. node.relay() makes one and starts it.

    connect() must make a new connection each time, which is then the relay's own. What fails while
    it runs is a warning of logging.getLogger("headrace"), and is tried again. It stops when its
    node closes, or the interpreter ends. Calls from any thread.
    """

    def __init__(
        self,
        node: Node,
        connect: Callable[[], Any],
        *,
        table: str = TABLE,
        batch: int = 1000,
        lease: Seconds = 10,
        keep_sent: Seconds = 0,
    ) -> None:
        if not callable(connect) or hasattr(connect, "cursor"):
            raise Invalid("connect: give a function that makes a new connection each time")
        self._relay = _native._relay(node, table, batch, lease, keep_sent)
        self._open = lambda: Driver(connect)
        self._node_id = node.id
        self._name = f"{node.name}: relay of {table}"
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None
        self._stopping = False

    @property
    def is_running(self) -> bool:
        return self._thread is not None and self._thread.is_alive()

    def start(self) -> Self:
        """On a thread of its own, unless it runs. Closed."""
        with self._lock:
            if self._thread is not None and self._stopping:
                self._thread.join()
            if not self.is_running:
                self._relay.arm()
                self._stopping = False
                self._thread = threading.Thread(target=self._run, name="hr-relay", daemon=True)
                _running.add(self)
                self._thread.start()
        return self

    def stop(self) -> None:
        """Waits up to five seconds for the batch under way, and leaves the table to others."""
        with self._lock:
            thread, self._stopping = self._thread, True
            self._relay.stop()
        if thread is not None and thread is not threading.current_thread():
            thread.join(_STOP_WITHIN)
            if thread.is_alive():
                self._note(True, "it still waits for an answer, and ends when that has come")

    def once(self) -> int:
        """Hands on what waits, on this thread. How many rows. Store: the database has failed."""
        return int(self._relay.once(self._open, self._note, self.is_running))

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def _run(self) -> None:
        try:
            self._relay.run(self._open, self._note)
        finally:
            _running.discard(self)

    def _note(self, warning: bool, text: str) -> None:
        level = logging.WARNING if warning else logging.INFO
        logging.getLogger("headrace").log(level, "%s: %s", self._name, text)


_running: set[Relay] = set()


def _stop_relays(node_id: str | None = None) -> None:
    for relay in _running.copy():
        if node_id in (None, relay._node_id):
            relay.stop()


atexit.register(_stop_relays)  # runs before that of the nodes
os.register_at_fork(after_in_child=_running.clear)
