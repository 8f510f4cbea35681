"""Keeps a reader of the standard output or error that stops reading from stopping the worker."""

from __future__ import annotations

import contextlib
import functools
import os
import select
import sys
import time

from .. import _log
from .._headrace import _dropped_lines, _write_or_drop

_REPORT_EVERY = 10.0


def guard_streams() -> None:
    """Changes Python's streams in place, because handlers of `logging` may already hold them."""
    _dropped_lines()  # The first call notes which files the streams are.
    for stream in filter(None, (sys.__stdout__, sys.__stderr__)):
        with contextlib.suppress(AttributeError, ValueError):  # The application has replaced it.
            file = getattr(stream.buffer, "raw", stream.buffer)
            vars(file)["write"] = functools.partial(_write_or_drop, file.fileno())


def abandon_blocked_streams() -> None:
    """Lets the process exit although C code, which bypasses the guard, still has text to write."""
    for descriptor in (1, 2):
        if _is_full(descriptor, for_seconds=1):
            with open(os.devnull, "wb") as nowhere:
                os.dup2(nowhere.fileno(), descriptor)


def _is_full(descriptor: int, for_seconds: float = 0) -> bool:
    poll = select.poll()
    poll.register(descriptor, select.POLLOUT)
    return not poll.poll(1000 * for_seconds)


class DroppedLines:
    """Logs the losses of all processes, once the log has room for the message."""

    def __init__(self) -> None:
        self._reported = 0
        self._report_at = 0.0

    def report(self, of_children: int, at_once: bool = False) -> None:
        total = of_children + _dropped_lines()
        is_due = at_once or time.monotonic() >= self._report_at
        if total > self._reported and is_due and not _is_full(2):
            message = "lines dropped because the standard output or error was not being read: %d"
            _log.warning("worker.lines_dropped", message, total - self._reported)
            if of_children + _dropped_lines() == total:  # The log may go to the standard output.
                self._reported = total
            self._report_at = time.monotonic() + _REPORT_EVERY
