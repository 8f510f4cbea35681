"""Runs the relays of `--database` on the parent's node."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial

from .. import _log
from .._headrace import Node
from .._sql.sources import sqlite_file
from .._threads import NativeThread, unpatched
from .options import Options, is_postgresql

_LOOK_EVERY = 0.1


@contextmanager
def relaying(options: Options, table: str, node: Node) -> Iterator[None]:
    """Starts a relay for each database. The relays stop when the node closes."""
    # The worker of Django starts its own relay.
    uses_outbox = "headrace.outbox" in sys.modules and "headrace.django" not in sys.modules
    if uses_outbox and not options.database:
        _log.info(
            "worker.no_relay",
            "the app uses the database outbox, but this worker runs no relay; unless another "
            "process runs one, jobs that are enqueued with db= wait until you pass --database URL",
        )
    relay = partial(node.relay, table=table, order=options.database_order)
    with ExitStack() as waits:
        for url in options.database:
            if is_postgresql(url):
                relay(url, password_file=options.database_password_file)
            elif os.path.exists(sqlite_file(url)):
                relay(url)
            else:
                waits.enter_context(_relay_once_created(url, relay))
        yield


@contextmanager
def _relay_once_created(url: str, relay: Callable[[str], object]) -> Iterator[None]:
    """Waits for the application to create the file. Creating it here would hide a wrong path."""
    _log.warning(
        "worker.database_missing",
        "the database %s does not exist yet; the worker will relay its jobs as soon as your "
        "application has created the file",
        sqlite_file(url),
    )
    stop = unpatched("_thread", "allocate_lock")()
    stop.acquire()

    def wait() -> None:
        while not stop.acquire(timeout=_LOOK_EVERY):
            if os.path.exists(sqlite_file(url)):
                relay(url)
                return

    thread = NativeThread(wait, "hr-relay-wait")
    try:
        yield
    finally:
        stop.release()
        thread.join()
