"""Ends the program when an event callback calls `sys.exit()`.

The callback runs on one of the node's threads, so the main thread must raise the exception again.
"""

from __future__ import annotations

import atexit
import os
import sys
import threading
import weakref
from contextlib import suppress

from .._threads import NativeThread, unpatched

_MAIN_THREAD_ANSWERS_WITHIN = 1.0


class _Request(SystemExit):
    """Exists until the program has ended, or has caught the exception and gone on."""


_alive: weakref.WeakSet[_Request] = weakref.WeakSet()
_pending: list[_Request] = []  # Whoever takes the request carries it out.
atexit.register(_pending.clear)
os.register_at_fork(after_in_child=_pending.clear)


def request(error: SystemExit) -> bool:
    """A later request does not interrupt an exit. Returns whether the exit code means success."""
    if not _alive:
        _pending[:] = [_Request(error.code)]
        _alive.update(_pending)
        with suppress(RuntimeError):  # The interpreter is ending.
            NativeThread(_exit_here, "hr-exit")
    return error.code in (None, 0)


def raise_request() -> None:
    """Runs on the main thread, which must not be interrupted once it has reached its end."""
    if threading.main_thread().is_alive():
        with suppress(IndexError):
            raise _pending.pop()  # Through the traceback, a variable would keep it alive.


def _exit_here() -> None:
    """A main thread in `sleep()`, `input()` or the wait for a lock runs no pending call."""
    unpatched("time", "sleep")(_MAIN_THREAD_ANSWERS_WITHIN)
    try:
        error = _pending.pop()
    except IndexError:
        return
    if not isinstance(error.code, int | None):
        print(error.code, file=sys.stderr)
    atexit._run_exitfuncs()
    for stream in sys.stdout, sys.stderr:
        with suppress(OSError, ValueError, AttributeError):
            stream.flush()
    os._exit(error.code or 0 if isinstance(error.code, int | None) else 1)
