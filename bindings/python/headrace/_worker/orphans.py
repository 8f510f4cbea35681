"""Collects the zombies that the kernel gives to the parent when the parent is process 1."""

from __future__ import annotations

import contextlib
import functools
import os
import posix
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary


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


class TaskPrograms:
    """Iterates over the IDs of the processes for whose exit codes a task of process 1 may ask.

    The main thread also adopts the children of a thread that has ended, although they are no
    orphans. This class knows the processes of `subprocess` and `multiprocessing`.
    """

    def __init__(self) -> None:
        self._programs: WeakValueDictionary[int, subprocess.Popen[Any]] = WeakValueDictionary()
        if os.getpid() != 1:
            return
        start = subprocess.Popen.__init__

        @functools.wraps(start)
        def start_noted(program: subprocess.Popen[Any], /, *args: Any, **keywords: Any) -> None:
            start(program, *args, **keywords)
            self._programs[program.pid] = program

        subprocess.Popen.__init__ = start_noted  # type: ignore[method-assign,assignment]

    def __iter__(self) -> Iterator[int]:
        for reference in self._programs.valuerefs():  # A copy, because tasks add programs.
            program = reference()
            if program is not None and program.returncode is None:
                yield program.pid
        # active_children() would collect the exit codes while a task's join() waits for them.
        for process in list(getattr(sys.modules.get("multiprocessing.process"), "_children", ())):
            with contextlib.suppress(ValueError):  # A task has just closed the process.
                yield process.pid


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
