"""Notices changes of the application's source files, for `--reload`."""

from __future__ import annotations

import contextlib
import importlib.util
import os
import site
import sys
import time
from collections.abc import Iterator
from pathlib import Path

_LOOK_EVERY = 0.2
_PAUSE_PER_SCAN = 10  # A large tree is scanned less often, so that it takes a tenth of a core.
_SKIPPED = {"__pycache__", "node_modules", "site-packages", "dist-packages"}

_Versions = dict[str, tuple[int, int, int]]


def source_folders(app: str) -> list[Path]:
    """Returns the current folder, the app's package, and the user's own folders in `sys.path`."""
    installed = [*site.getsitepackages(), site.getusersitepackages(), os.path.dirname(os.__file__)]
    folders = {
        folder
        for folder in (Path(entry).resolve() for entry in sys.path)
        if not any(folder.is_relative_to(Path(other).resolve()) for other in installed)
    }
    folders.add(Path.cwd())
    package = app.partition(":")[0].partition(".")[0]
    with contextlib.suppress(ImportError, ValueError):  # The worker reports an invalid name.
        if package != "headrace" and (spec := importlib.util.find_spec(package)) is not None:
            folders.update(Path(one).resolve() for one in spec.submodule_search_locations or ())
    return sorted(one for one in folders if one.is_dir())


class Sources:
    """Polls the Python files below some folders.

    It compares paths and not open files, so it also follows an editor that saves by renaming.
    """

    def __init__(self, folders: list[Path]) -> None:
        self._folders = folders
        self._look_at = 0.0
        self._accepted = self._seen = self._scan()

    @property
    def time_to_next_look(self) -> float:
        return self._look_at - time.monotonic()

    def find_change(self) -> str | None:
        """Returns a changed file, once two scans agree. Saving can take several steps."""
        if self.time_to_next_look > 0:
            return None
        before, self._seen = self._seen, self._scan()
        return min(self._changed(), default=None) if self._seen == before else None

    def accept(self) -> None:
        """Takes the files as they are now, and deletes the bytecode of the changed files.

        Python would reuse the bytecode after an edit within one second that keeps the file's size.
        """
        self._seen = self._scan()
        for path in self._changed():
            with contextlib.suppress(OSError):
                os.unlink(importlib.util.cache_from_source(path))
        self._accepted = self._seen

    def _changed(self) -> set[str]:
        return {path for path, _ in self._seen.items() ^ self._accepted.items()}

    def _scan(self) -> _Versions:
        began = time.monotonic()
        versions: _Versions = {}
        for path in self._files():
            with contextlib.suppress(OSError):  # The file has just gone, or is a dangling link.
                status = os.stat(path)
                versions[path] = (status.st_mtime_ns, status.st_size, status.st_ino)
        now = time.monotonic()
        self._look_at = now + max(_LOOK_EVERY, _PAUSE_PER_SCAN * (now - began))
        return versions

    def _files(self) -> Iterator[str]:
        for top in self._folders:
            for folder, folders, files in os.walk(top):
                folders[:] = [name for name in folders if _may_hold_sources(folder, name)]
                for name in files:
                    if name.endswith(".py") and not name.startswith("."):
                        yield os.path.join(folder, name)


def _may_hold_sources(parent: str, name: str) -> bool:
    if name.startswith(".") or name in _SKIPPED:
        return False
    return not os.path.exists(os.path.join(parent, name, "pyvenv.cfg"))
