"""Threads of the operating system, also after gevent has replaced threads with greenlets."""

from __future__ import annotations

import importlib
import os
import sys
import threading
from collections.abc import Callable
from typing import Any


def unpatched(module: str, name: str) -> Any:
    """Returns a member of the standard library as it was before gevent's `patch_all()`."""
    if (monkey := sys.modules.get("gevent.monkey")) is not None:
        return monkey.get_original(module, name)
    return getattr(importlib.import_module(module), name)


def threads_are_greenlets() -> bool:
    """Whether gevent has patched the module `threading`."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


class NativeThread:
    """Runs `target` on a new daemon thread, where it may block without stopping any greenlet."""

    def __init__(self, target: Callable[[], object], name: str) -> None:
        self._pid = os.getpid()
        self._has_ended = False
        self._ident: int | None = None
        self._running = unpatched("_thread", "allocate_lock")()
        self._running.acquire()
        self._started = unpatched("_thread", "allocate_lock")()
        self._started.acquire()
        if threads_are_greenlets():
            unpatched("_thread", "start_new_thread")(self._run, (target,))
        else:
            threading.Thread(target=self._run, args=(target,), name=name, daemon=True).start()
        # Python 3.11.2 crashes if a thread begins to run only after the interpreter has exited.
        self._started.acquire()

    @property
    def is_alive(self) -> bool:
        """A thread does not survive in a forked child."""
        return not self._has_ended and self._pid == os.getpid()

    @property
    def is_current(self) -> bool:
        return self.is_alive and bool(self._ident == unpatched("_thread", "get_ident")())

    def join(self, timeout: float | None = None) -> None:
        if self.is_alive and self._running.acquire(timeout=-1 if timeout is None else timeout):
            self._running.release()

    def _run(self, target: Callable[[], object]) -> None:
        self._ident = unpatched("_thread", "get_ident")()
        self._started.release()
        try:
            target()
        finally:
            self._has_ended = True
            self._running.release()
