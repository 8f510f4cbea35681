"""Starts the children as the worker itself was started, before the application changed anything."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence

from .._sql.sources import sqlite_file
from .._threads import unpatched
from .options import Options, is_postgresql

# A kill loses the spans that OpenTelemetry has not sent. Its own default is to send every 5 s.
_DEFAULT_VARIABLES = {"OTEL_BSP_SCHEDULE_DELAY": "500"}


class Launcher:
    """Create it before the app is imported."""

    def __init__(self, options: Options) -> None:
        self.folder = os.getcwd()
        self._sqlite_files = {
            url: sqlite_file(url) for url in options.database if not is_postgresql(url)
        }
        self._environment = dict(os.environ)
        # As in multiprocessing, a child gets the interpreter's flags, such as -O and -X.
        flags = subprocess._args_from_interpreter_flags()  # type: ignore[attr-defined]
        self._command = [sys.executable, *flags, "-m", "headrace._worker.child"]

    def anchor(self, options: Options) -> Options:
        """Keeps the meaning of relative paths if the application has changed its directory."""
        if os.getcwd() == self.folder:
            return options

        def optional(path: str | None) -> str | None:
            return None if path is None else _choose(os.path.join(self.folder, path), path)

        return dataclasses.replace(
            options,
            data=optional(options.data),
            credential=optional(options.credential),
            database=[self._anchor_url(url) for url in options.database],
            database_password_file=optional(options.database_password_file),
        )

    def spawn(self, app: str, variables: dict[str, str], descriptors: Sequence[int]) -> int:
        """Starts a child, and returns its process ID. `subprocess` would be subject to gevent."""
        # A child keeps what the application has added, unless the interpreter itself reads that.
        added = {name: text for name, text in os.environ.items() if not name.startswith("PYTHON")}
        actions = [
            *((os.POSIX_SPAWN_CLOSE, other) for other in _inheritable_descriptors()),
            # A copy to 0 and back makes a descriptor inheritable. A copy onto itself would need
            # glibc 2.29.
            *((os.POSIX_SPAWN_DUP2, *pair) for one in descriptors for pair in ((one, 0), (0, one))),
            (os.POSIX_SPAWN_OPEN, 0, os.devnull, os.O_RDONLY, 0),
        ]
        spawn: Callable[..., int] = functools.partial(
            unpatched("os", "posix_spawn"),
            self._command[0],
            [*self._command, app, *map(str, descriptors[:3])],  # The assignment names the others.
            _DEFAULT_VARIABLES | added | self._environment | variables,
            file_actions=actions,
            setsigmask=(),
        )
        # In its own session, neither the child nor a program that a task has started gets the
        # terminal's Ctrl-C, and one signal can kill them all.
        try:
            return spawn(setsid=True)
        except NotImplementedError:  # This Python was built for an old glibc, as conda's is.
            return spawn()  # The child creates its session itself.

    def _anchor_url(self, url: str) -> str:
        if is_postgresql(url) or self._sqlite_files[url] == sqlite_file(url):
            return url
        return f"sqlite:{_choose(self._sqlite_files[url], sqlite_file(url))}"


def _choose(at_start: str, now: str) -> str:
    """Takes the path in the application's new directory only if the file exists only there."""
    is_elsewhere = os.path.exists(now) and not os.path.exists(at_start)
    return os.path.abspath(now) if is_elsewhere else at_start


def _inheritable_descriptors() -> Iterator[int]:
    """Yields the descriptors beyond the standard streams that a child would get by accident."""
    with contextlib.suppress(FileNotFoundError):
        for descriptor in map(int, os.listdir("/proc/self/fd")):
            with contextlib.suppress(OSError):  # Another thread has closed the descriptor.
                if descriptor > 2 and os.get_inheritable(descriptor):
                    yield descriptor
