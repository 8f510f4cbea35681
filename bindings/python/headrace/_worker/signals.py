"""Turns signals into events for which the main thread can wait."""

from __future__ import annotations

import contextlib
import os
import select
import signal
from collections.abc import Iterable
from types import FrameType

from .._threads import unpatched

_STOPS = (signal.SIGINT, signal.SIGTERM)
# A wait never lasts longer, because a library can take over a signal or the wakeup descriptor.
_LONGEST_WAIT = 0.5


def reset_signals() -> None:
    """Lets SIGINT and SIGTERM end the start of a worker, whatever the application has set."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
    # The kernel takes no default action for process 1.
    signal.signal(signal.SIGTERM, _exit_at_once if os.getpid() == 1 else signal.SIG_DFL)
    signal.signal(signal.SIGPIPE, signal.SIG_IGN)  # The reader of the log may end first.
    signal.pthread_sigmask(signal.SIG_UNBLOCK, _STOPS)


def _exit_at_once(number: int, _: FrameType | None) -> None:
    os._exit(128 + number)


class Signals:
    """Counts the requests to stop inside a `with` block. Only the main thread can use it.

    `wait()` returns at these requests, at the signals in `wake_at`, and at `wake()`.
    """

    def __init__(self, *wake_at: signal.Signals) -> None:
        self._requests = 0
        self._has_single_request = False
        self._dies_at_third = False
        self._handled = [*_STOPS, *wake_at]
        # `nohup` ignores SIGHUP, and some applications handle it to reopen their log files.
        if signal.getsignal(signal.SIGHUP) == signal.SIG_DFL:
            self._handled.append(signal.SIGHUP)
        self._set_handler = unpatched("signal", "signal")
        self._set_wakeup_fd = unpatched("signal", "set_wakeup_fd")
        self._active = False

    def __enter__(self) -> Signals:
        self._read, self._write = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self._earlier_fd = self._set_wakeup_fd(self._write, warn_on_full_buffer=False)
        self._earlier = {number: self._set_handler(number, self._count) for number in self._handled}
        self._active = True
        signal.pthread_sigmask(signal.SIG_UNBLOCK, self._handled)
        # A process that a task forks, such as one of a multiprocessing pool, must obey SIGTERM.
        os.register_at_fork(after_in_child=self._restore)
        return self

    def __exit__(self, *_: object) -> None:
        self._restore()

    @property
    def stops(self) -> int:
        """SIGHUP is never a second request, because it often comes twice or with SIGTERM."""
        return max(self._requests, int(self._has_single_request))

    def request_stop(self) -> None:
        """Has the effect of SIGHUP. Any thread may call this."""
        self._has_single_request = True
        self.wake()

    def die_at_third_request(self) -> None:
        """For a process that no parent kills if the application's code hangs."""
        self._dies_at_third = True

    def wake(self) -> None:
        """Any thread may call this."""
        if self._active:
            with contextlib.suppress(BlockingIOError):
                os.write(self._write, b"\0")

    def wait(self, timeout: float = _LONGEST_WAIT, readers: Iterable[int] = ()) -> None:
        """Also returns when one of the descriptors is readable, and may return without a reason."""
        poll = select.poll()  # With gevent's version, the application's greenlets run meanwhile.
        for descriptor in (self._read, *readers):
            poll.register(descriptor, select.POLLIN)
        poll.poll(1000 * max(0, min(timeout, _LONGEST_WAIT)))
        with contextlib.suppress(BlockingIOError):
            os.read(self._read, 65536)

    def _count(self, number: int, _: FrameType | None) -> None:
        self._requests += number in _STOPS
        self._has_single_request |= number == signal.SIGHUP
        if self._dies_at_third and self._requests >= 2:
            for stop in _STOPS:
                self._set_handler(stop, signal.SIG_DFL)

    def _restore(self) -> None:
        if not self._active:
            return
        self._active = False
        for number, handler in self._earlier.items():
            self._set_handler(number, signal.SIG_DFL if handler is None else handler)
        self._set_wakeup_fd(self._earlier_fd)
        os.close(self._read)
        os.close(self._write)
