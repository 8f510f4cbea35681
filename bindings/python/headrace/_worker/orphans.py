"""Collects the zombies that the kernel gives to the parent when the parent is process 1."""

from __future__ import annotations

import contextlib
import os
import posix
import re
from collections.abc import Iterable
from pathlib import Path


class Orphans:
    """Create and use it on the main thread, which is the thread that adopts orphans.

    The processes that the application has started at its import or on another thread are left
    alone, because the application may still ask for their exit codes.
    """

    def __init__(self) -> None:
        self._is_init = os.getpid() == 1
        self._of_application = _children_of_this_thread() if self._is_init else set()

    def collect(self, own_children: Iterable[int]) -> None:
        if not self._is_init:
            return
        children = _children_of_this_thread()
        self._of_application &= children  # The kernel reuses process IDs.
        for pid in children.difference(self._of_application, own_children):
            with contextlib.suppress(ChildProcessError):
                posix.waitpid(pid, os.WNOHANG)


def _children_of_this_thread() -> set[int]:
    children = set()
    with contextlib.suppress(OSError):
        for listed in Path("/proc/thread-self/children").read_text().split():
            with contextlib.suppress(OSError):
                # /proc may belong to an outer namespace, in which the process has another ID.
                status = Path("/proc", listed, "status").read_bytes()
                inner = re.search(rb"^NSpid:.*\s(\d+)$", status, re.MULTILINE)
                children.add(int(inner[1] if inner else listed))
    return children
