"""Ties a process group to its parent process, through a pipe that only the parent can write to."""

from __future__ import annotations

import contextlib
import fcntl
import os
import signal
from collections.abc import Iterator

from .._headrace import _track_programs


def die_with_parent(lifeline: int) -> None:
    """Has the kernel kill this process group when the parent's end of the pipe closes.

    Unlike a thread that waits for the pipe, this needs no GIL.
    """
    if os.getsid(0) != os.getpid():
        os.setsid()
    os.set_inheritable(lifeline, False)
    fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
    fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
    fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC | os.O_NONBLOCK)
    with contextlib.suppress(BlockingIOError):
        os.read(lifeline, 1)  # This returns only if the parent has died already.
        os.killpg(os.getpid(), signal.SIGKILL)


@contextlib.contextmanager
def tracking_programs(lifeline: int, marks: int) -> Iterator[None]:
    """Extends each kill to the jobs' programs outside the process group.

    The kernel cannot find those programs, so a native thread takes over the lifeline. The kernel
    only has to wake this process if it is stopped.
    """
    _track_programs(marks, lifeline)
    os.close(marks)
    fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGCONT)
    try:
        yield
    finally:
        fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
