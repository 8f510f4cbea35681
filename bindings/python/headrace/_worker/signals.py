"""Turns signals into events that a `select` loop can wait for."""

from __future__ import annotations

import contextlib
import os
import signal
from types import FrameType


class Signals:
    """Counts SIGINT and SIGTERM inside a `with` block. Only the main thread can use it.

    `fileno()` becomes readable at these signals, at those in `wake_at`, and at `wake()`.
    """

    def __init__(self, *wake_at: signal.Signals) -> None:
        self.stops = 0
        self._handled = (signal.SIGINT, signal.SIGTERM, *wake_at)
        self._active = False

    def __enter__(self) -> Signals:
        self._read, self._write = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self._earlier_fd = signal.set_wakeup_fd(self._write, warn_on_full_buffer=False)
        self._earlier = {number: signal.signal(number, self._count) for number in self._handled}
        self._active = True
        # A process that a task forks, such as one of a multiprocessing pool, must obey SIGTERM.
        os.register_at_fork(after_in_child=self._restore)
        return self

    def __exit__(self, *_: object) -> None:
        self._restore()

    def fileno(self) -> int:
        return self._read

    def wake(self) -> None:
        """Any thread may call this."""
        if self._active:
            with contextlib.suppress(BlockingIOError):
                os.write(self._write, b"\0")

    def clear(self) -> None:
        """Makes `fileno()` unreadable until the next event."""
        with contextlib.suppress(BlockingIOError):
            os.read(self._read, 65536)

    def _count(self, number: int, _: FrameType | None) -> None:
        self.stops += number in (signal.SIGINT, signal.SIGTERM)

    def _restore(self) -> None:
        if not self._active:
            return
        self._active = False
        for number, handler in self._earlier.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
        signal.set_wakeup_fd(self._earlier_fd)
        os.close(self._read)
        os.close(self._write)
