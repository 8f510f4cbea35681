"""Carries Python's stacks from a child that crashes or hangs to the parent, without the GIL."""

from __future__ import annotations

import faulthandler
import os
import re
import signal

from .._headrace import _memory_file

SIGNAL = signal.SIGRTMAX  # The child's node raises this signal before it kills a job that hangs.

_IN_A_JOB = os.path.join(os.sep, "headrace", "_tasks", "runner.py") + '"'
_IN_A_SIGNAL = re.compile(r'/headrace/django/_running\.py", line \d+ in _send$', re.MULTILINE)
_THREAD = re.compile(r"^(?:Current thread|Thread) (0x\w+).*(?:\n  File .*)+", re.MULTILINE)
_MOST_BYTES = 1024 * 1024
_MOST_THREADS = 4


def write_to(descriptor: int) -> None:
    """Call this in the child, with the descriptor of the parent's `StackFile`."""
    os.set_inheritable(descriptor, False)
    faulthandler.enable(descriptor)
    faulthandler.register(SIGNAL, descriptor)


def is_in_signal(stack: str) -> bool:
    """Whether a Django task is sending `task_started` or `task_finished` in this stack."""
    return _IN_A_SIGNAL.search(stack) is not None


class StackFile:
    """The file to which one child writes its stacks.

    The texts that the methods return begin with a line break, or are empty.
    """

    def __init__(self) -> None:
        self.descriptor = _memory_file()

    def of_crash(self) -> str:
        """Returns the stack of the thread that has crashed, or else the stacks of all jobs."""
        if "Fatal Python error" not in self._read():
            return ""
        crashed = [thread for thread in self._newest_threads() if thread.startswith("Current")]
        return _joined(crashed) or self.of_jobs(None)

    def of_jobs(self, function: str | None) -> str:
        """Returns the stacks inside `function` or a Django signal, or else those of all jobs."""
        threads = self._newest_threads()
        jobs = [thread for thread in threads if _IN_A_JOB in thread]
        named = [thread for thread in jobs if f" in {function}\n" in thread]
        signals = [thread for thread in threads if is_in_signal(thread) and thread not in named]
        return _joined(named + signals or jobs)

    def close(self) -> None:
        os.close(self.descriptor)

    def _read(self) -> str:
        start = max(0, os.fstat(self.descriptor).st_size - _MOST_BYTES)
        return os.pread(self.descriptor, _MOST_BYTES, start).decode(errors="replace")

    def _newest_threads(self) -> list[str]:
        """The file may hold several stacks of one thread."""
        return list({found[1]: found[0] for found in _THREAD.finditer(self._read())}.values())


def _joined(threads: list[str]) -> str:
    return "".join(f"\n{thread}" for thread in threads[-_MOST_THREADS:])
