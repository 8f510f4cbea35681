"""Runs the relay of nodes/database on a thread of Python's."""

from __future__ import annotations

import atexit
import logging
import os
import threading
from typing import TYPE_CHECKING, Any, Literal

from . import _headrace
from ._drivers import Driver
from ._headrace import Node
from ._sources import Source, to_connect
from ._types import Seconds

if TYPE_CHECKING:
    from typing_extensions import Self

TABLE = "headrace_outbox"
_STOP_WITHIN = 5.0
_native: Any = _headrace


class Relay:
    """Hands the rows of an outbox table to a node. node.relay() makes a relay and starts it.

    `connect` is a URL, a SQLAlchemy engine, or a function that makes a new connection each time.
    A failure while the relay runs is logged as a warning of logging.getLogger("headrace"), and the
    relay tries again. It stops when its node closes or the interpreter ends. Any thread may call
    its methods. docs/guides/database-outbox.md describes the options.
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
        no_destination: Literal["drop", "wait", "dead"] = "drop",
    ) -> None:
        new_connection = to_connect(connect)
        self._relay = _native._make_relay(node, table, batch, lease, keep_sent, no_destination)
        self._open = lambda: Driver(new_connection)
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
        """Relays the rows that wait, on the calling thread, and returns their number.

        DEAD rows are not counted. Raises Store if the database fails. If a row must wait, raises
        the node's error: Full for a full queue, or NotFound with no_destination="wait".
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

    def _note(self, warning: bool, text: str) -> None:
        level = logging.WARNING if warning else logging.INFO
        logging.getLogger("headrace").log(level, "%s: %s", self._name, text)


_running: set[Relay] = set()


def stop_relays(node_id: str | None = None) -> None:
    for relay in _running.copy():
        if node_id in (None, relay._node_id):
            relay.stop()


atexit.register(stop_relays)  # runs before that of the nodes
os.register_at_fork(after_in_child=_running.clear)
