"""A lock for the signals of one job, which all threads and processes of a machine share.

The lock is a name in Linux's abstract socket namespace. The name needs no file, and the kernel
frees it when its process dies. No data passes through the sockets.
"""

from __future__ import annotations

import _socket
import errno
import hashlib
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from .. import _log
from .._threads import unpatched

_WAIT_AT_MOST = 5.0
_TRY_EVERY = 0.005

_bound: set[_socket.socket] = set()


class JobLock:
    """The lock of a job, for one attempt. One thread at a time may use the object.

    The lock never fails. If it stays taken or the system has no socket left, the caller continues
    without the lock.
    """

    def __init__(self, job: str) -> None:
        self._job = job
        self._socket: _socket.socket | None = None
        self._held_since = 0.0
        self._has_given_up = False

    def acquire(self) -> None:
        """Waits up to 5 s. After one such wait has failed, later calls do not wait."""
        deadline = time.monotonic() + _WAIT_AT_MOST
        while self._socket is None:
            try:
                self._socket, self._held_since = _bind(f"job {self._job}"), time.monotonic()
            except OSError as error:
                if error.errno != errno.EADDRINUSE or self._has_given_up:
                    return
                if time.monotonic() >= deadline:
                    self._give_up()
                unpatched("time", "sleep")(_TRY_EVERY)

    def release(self) -> None:
        if self._socket is not None:
            _close(self._socket)
            self._socket = None

    def holds_back(self, node: str | None) -> bool:
        """Whether the worker with this node can have sent no signal since `acquire()`."""
        is_respected = time.monotonic() - self._held_since < _WAIT_AT_MOST
        return self._socket is not None and is_respected and _is_bound(f"node {node}")

    def _give_up(self) -> None:
        self._has_given_up = True
        _log.warning(
            "django.signal_blocked",
            "a signal of job %s has waited %gs for the job's previous signal, and is sent now; "
            "look for a slow receiver of task_started or task_finished",
            self._job,
            _WAIT_AT_MOST,
        )


@contextmanager
def sharing_locks(node: str) -> Iterator[None]:
    """Lets `holds_back()` in other processes see that the worker with this node uses the locks."""
    bound = None
    with suppress(OSError):
        bound = _bind(f"node {node}")
    try:
        yield
    finally:
        if bound is not None:
            _close(bound)


def _address(name: str) -> str:
    """Every user of the machine can list the addresses, so they do not show the IDs."""
    return f"\0headrace-signals-{hashlib.blake2b(name.encode(), digest_size=16).hexdigest()}"


def _bind(name: str) -> _socket.socket:
    socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_DGRAM)
    _bound.add(socket)
    try:
        socket.bind(_address(name))
    except OSError:
        _close(socket)
        raise
    return socket


def _is_bound(name: str) -> bool:
    with suppress(OSError):
        socket = _socket.socket(_socket.AF_UNIX, _socket.SOCK_DGRAM)
        try:
            return socket.connect_ex(_address(name)) == 0
        finally:
            socket.close()
    return False


def _close(socket: _socket.socket) -> None:
    _bound.discard(socket)
    socket.close()


def _close_inherited() -> None:
    """A process that a task has forked would otherwise hold the locks of other jobs."""
    for socket in _bound.copy():
        _close(socket)


os.register_at_fork(after_in_child=_close_inherited)
