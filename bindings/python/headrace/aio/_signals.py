"""Lets SIGINT and SIGTERM end `Node.run()`, unless the program handles these signals itself."""

from __future__ import annotations

import asyncio
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from ._calls import release

# Only the main thread uses these.
_waiters: set[asyncio.Future[None]] = set()
_replaced: dict[int, Any] = {}


def _is_default(handler: object) -> bool:
    # From Python 3.11 on, asyncio.run() installs a method of its Runner for SIGINT.
    of_asyncio = getattr(getattr(handler, "func", None), "__module__", None) == "asyncio.runners"
    return of_asyncio or handler in (signal.SIG_DFL, signal.default_int_handler)


def _release_all() -> None:
    for waiter in _waiters:
        release(waiter)


@contextmanager
def released_by_signals(waiter: asyncio.Future[None]) -> Iterator[None]:
    """Makes either signal release `waiter`. Outside the main thread, it has no effect."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    loop = waiter.get_loop()
    for number in (signal.SIGINT, signal.SIGTERM):
        handler = signal.getsignal(number)
        if _is_default(handler):
            loop.add_signal_handler(number, _release_all)
            _replaced[number] = handler
    _waiters.add(waiter)
    try:
        yield
    finally:
        _waiters.discard(waiter)
        while _replaced and not _waiters:
            replaced, handler = _replaced.popitem()
            loop.remove_signal_handler(replaced)
            signal.signal(replaced, handler)
