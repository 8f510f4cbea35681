"""Notices that a worker without `--reload` runs code that has changed on disk."""

from __future__ import annotations

import contextlib
import math
import os
import sys
from collections.abc import Callable
from pathlib import Path
from time import monotonic

from .. import _log
from .._tasks.app import App

_LOOK_EVERY = 0.1
_PAUSE_PER_LOOK = 500  # Many modules or a slow disk make the looks rarer.
_LONGEST_PAUSE = 10.0


class EditWatch:
    """Compares the modules that define tasks with their files. Create it right after the import.

    Any thread may call `look()`, which calls `on_edit` with the name of a changed module.
    """

    def __init__(self, app: App, on_edit: Callable[[str], None]) -> None:
        self.look_at = 0.0  # Before this time, a job starts without a call of `look()`.
        self._on_edit = on_edit
        self._files: dict[str, _File] = {}
        for name in {task.__module__ for task in app._consumed_tasks.values()}:
            if isinstance(path := getattr(sys.modules.get(name), "__file__", None), str):
                with contextlib.suppress(OSError):  # The module may be in an archive.
                    self._files[name] = _File(path)

    def look(self) -> None:
        began, self.look_at = monotonic(), math.inf
        for name, file in self._files.items():
            if file.has_changed():
                self._on_edit(name)
                return
        now = monotonic()
        self.look_at = now + min(max(_LOOK_EVERY, _PAUSE_PER_LOOK * (now - began)), _LONGEST_PAUSE)


class _File:
    """Reads the file only if its status has changed. A new time alone is no change."""

    def __init__(self, path: str) -> None:
        self._path = Path(path)
        self._status = self._read_status()
        self._digest = hash(self._path.read_bytes())

    def has_changed(self) -> bool:
        with contextlib.suppress(OSError):  # An editor may be replacing the file.
            if (status := self._read_status()) != self._status:
                if hash(self._path.read_bytes()) != self._digest:
                    return True
                self._status = status
        return False

    def _read_status(self) -> tuple[int, int, int]:
        status = os.stat(self._path)
        return status.st_ctime_ns, status.st_size, status.st_ino


class EditWarning:
    """Logs the first edit that any process of the worker reports."""

    def __init__(self) -> None:
        self._has_logged = False

    def log(self, module: str) -> None:
        if not self._has_logged:
            self._has_logged = True
            _log.warning(
                "worker.code_changed",
                "the module %s has changed on disk, but a job has started with the old code; "
                "restart the worker, or pass --reload during development",
                module,
            )
