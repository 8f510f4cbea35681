"""Ends a process that has finished its work, although the application would keep it alive.

At its exit, Python waits for all threads that are not daemons, and then runs the `atexit`
functions, which wait for the processes of `multiprocessing`. Neither wait has a time limit.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import threading
from collections.abc import Callable

from .. import _log
from .._headrace import _write_or_drop
from .._threads import NativeThread, unpatched

_THREADS_WITHIN = 5.0
_EXIT_WITHIN = 15.0


def limit_exit(code: int, waits_for_threads: bool = True) -> None:
    """Limits the time that the interpreter's exit takes, counted from the start of that exit."""
    claim = unpatched("_thread", "allocate_lock")()  # Its holder runs the `atexit` functions.

    def leave_threads() -> None:
        if not claim.acquire(blocking=False):
            return
        if waits_for_threads:
            _log.warning(
                "worker.exit_forced",
                "process %d exits without these threads of the application, which have not ended "
                "within %gs: %s; stop them in a worker hook, or make them daemon threads",
                os.getpid(),
                _THREADS_WITHIN,
                ", ".join(_lingering_threads()),
            )
        atexit._run_exitfuncs()
        for stream in (sys.stdout, sys.stderr):
            with contextlib.suppress(Exception):
                stream.flush()
        os._exit(code)

    def leave_exit_functions() -> None:
        # The `atexit` function of `logging` may hold the handlers' locks.
        text = (
            f"headrace worker: process {os.getpid()} exits without its remaining atexit functions, "
            f"which have not returned within {_EXIT_WITHIN:g}s\n"
        )
        with contextlib.suppress(OSError):
            _write_or_drop(2, text.encode())
        os._exit(code)

    watchdog = _during_exit(_THREADS_WITHIN if waits_for_threads else 0, leave_threads)
    _during_exit(_EXIT_WITHIN, leave_exit_functions)
    # The function that was registered last runs first.
    atexit.register(lambda: watchdog.is_current or claim.acquire())


def _during_exit(seconds: float, action: Callable[[], None]) -> NativeThread:
    """Starts the thread now, because some versions of Python start no thread during their exit."""
    exit_has_begun = unpatched("_thread", "allocate_lock")()
    exit_has_begun.acquire()

    def run() -> None:
        exit_has_begun.acquire()
        unpatched("time", "sleep")(seconds)
        action()

    threading._register_atexit(exit_has_begun.release)  # type: ignore[attr-defined]
    return NativeThread(run, "hr-exit")


def _lingering_threads() -> list[str]:
    main = threading.main_thread()
    return [one.name for one in threading.enumerate() if one is not main and not one.daemon]
