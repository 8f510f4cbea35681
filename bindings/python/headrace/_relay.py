"""Runs the C++ relay of nodes/database on a Python thread."""

from __future__ import annotations

import atexit
import os
import threading
from collections.abc import Callable
from contextlib import closing
from typing import TYPE_CHECKING, Any, Literal

from . import _headrace, _log
from ._headrace import Node
from ._sql.drivers import Driver
from ._sql.sources import Source, to_connect
from ._threads import NativeThread
from ._types import Seconds

if TYPE_CHECKING:
    from typing_extensions import Self

TABLE = "headrace_outbox"
"""The default name of the outbox table."""
_STOP_WITHIN = 5.0
_native: Any = _headrace


class Relay:
    """Moves committed rows from an outbox table to a node.

    `Node.relay()` creates and starts a relay. A `with` block starts and stops one. A running relay
    logs failures to the logger `headrace` and tries again. It stops when its node closes or the
    interpreter exits. Any thread may call its methods.

    Args:
        connect: A URL, a SQLAlchemy engine, or a function that returns a new connection.
        batch: The most rows in one transaction of the node.
        lease: A standby relay takes over when the active relay has been gone for this long.
        keep_sent: How long a relayed row stays in the table as `SENT`.
        no_destination: What happens to an event that matches no durable registration. With
            `"keep"`, the node keeps it until one matches. `"drop"` loses it, `"dead"` marks its row
            `DEAD`, and `"wait"` holds it and all later rows.
        order: With `"table"`, a row that must wait delays all later rows. With `"destination"`, it
            delays only the later rows of its own queues, or only the later events.
        password_file: A file that holds the password for a PostgreSQL URL in `connect`. The relay
            reads the file for each new connection.
    """

    def __init__(
        self,
        node: Node,
        connect: Source,
        *,
        table: str = TABLE,
        batch: int = 1000,
        lease: Seconds = 10,
        keep_sent: Seconds = 0,
        no_destination: Literal["keep", "drop", "wait", "dead"] = "keep",
        order: Literal["table", "destination"] = "table",
        password_file: str | os.PathLike[str] | None = None,
    ) -> None:
        if not isinstance(node, Node):
            raise TypeError(f"node: a relay needs a headrace.Node, not {type(node).__name__}")
        new_connection = to_connect(connect, password_file)
        self._relay = _native._make_relay(
            node, table, batch, lease, keep_sent, no_destination, order
        )
        self._open: Callable[[], Driver] = lambda: Driver(new_connection)
        self._table = table
        self._node_id = node.id
        self._name = f"{node.name}: relay of {table}"
        self._lock = threading.Lock()
        self._thread: NativeThread | None = None
        self._stopping = False

    @property
    def is_running(self) -> bool:
        """Whether the relay's thread is running."""
        return self._thread is not None and self._thread.is_alive

    def start(self) -> Self:
        """Starts the relay's thread unless it is running, and returns the relay.

        Raises `Closed` if the node is closed.
        """
        with self._lock:
            if self._thread is not None and self._stopping:
                self._thread.join()
            if not self.is_running:
                self._relay.arm()
                self._stopping = False
                _running.add(self)
                self._thread = NativeThread(self._run, "hr-relay")
        return self

    def stop(self) -> None:
        """Stops the relay so that another can take over, waiting up to 5 s for its batch."""
        with self._lock:
            thread, self._stopping = self._thread, True
            self._relay.stop()
        if thread is not None and not thread.is_current:
            thread.join(_STOP_WITHIN)
            if thread.is_alive:
                _log.warning(
                    "relay.stop_delayed",
                    "%s: still busy %gs after stop(); the relay will stop when its "
                    "current call to the database or the node returns",
                    self._name,
                    _STOP_WITHIN,
                )

    def once(self) -> int:
        """Relays the pending rows on the calling thread, and returns their number.

        Rows that become `DEAD` are not counted.

        Raises:
            Store: The database failed.
            Full: A row must wait because its queue is full.
            NotFound: A row must wait for its queue, or because of `no_destination="wait"`.
        """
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

    def _note(self, warning: bool, code: str, text: str) -> None:
        log = _log.warning if warning else _log.info
        log(code, "%s: %s", self._name, text)


_running: set[Relay] = set()


def stop_relays(node_id: str | None = None) -> None:
    for relay in _running.copy():
        if node_id in (None, relay._node_id):
            relay.stop()


def count_pending_rows(node_id: str) -> int:
    """Counts the rows that wait in the tables of a node's relays. Raises the driver's errors."""
    count = 0
    for relay in _running.copy():
        if relay._node_id == node_id:
            table = relay._table.replace(".", '"."', 1)  # The constructor has checked the name.
            with closing(relay._open()) as database:
                sql = f"""SELECT count(*) FROM "{table}" WHERE state = 'PENDING'"""
                count += int(database.run(sql, [])[0][0])
    return count


atexit.register(stop_relays)  # runs before that of the nodes
os.register_at_fork(after_in_child=_running.clear)
