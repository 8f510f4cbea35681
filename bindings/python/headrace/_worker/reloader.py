"""The process of `--reload`, which runs its own command line again after each change of a file.

The whole worker restarts, because its parent process has imported the app too. The reloader does
not import the app, so no error in the app can end the reloader.
"""

from __future__ import annotations

import math
import os
import signal
import subprocess
import sys
import time

from .. import _log
from .lifeline import die_with_parent
from .orphans import Orphans
from .signals import Signals
from .sources import Sources, source_folders
from .terminal import terminal_restored

_LIFELINE = "_HEADRACE_RELOADER"  # Only a worker that a reloader has started has this variable.
_USAGE_ERROR = 2
_RETRY_AFTER = 5.0


def is_under_reloader() -> bool:
    return _LIFELINE in os.environ


def follow_reloader() -> None:
    """Makes this worker end if its reloader is killed."""
    die_with_parent(int(os.environ.pop(_LIFELINE)))


class Reloader:
    """Runs one worker at a time, and passes the requests to stop on to that worker."""

    def __init__(self, app: str, signals: Signals) -> None:
        self._signals = signals
        self._orphans = Orphans()
        self._folders = source_folders(app)
        self._sources = Sources(self._folders)

    def run(self) -> int:
        """Returns the exit code."""
        folders = ", ".join(map(str, self._folders))
        _log.info("worker.watching", "the worker restarts when a .py file changes in %s", folders)
        has_reloaded = False
        while not self._signals.stops:
            self._sources.accept()
            code, has_changed = self._run_worker()
            if self._signals.stops:
                return 1 if code == os.EX_TEMPFAIL else code if code >= 0 else 128 - code
            if code == os.EX_TEMPFAIL:  # No node has answered.
                self._await_change(until=time.monotonic() + _RETRY_AFTER)
            elif not has_changed:
                # No edit can correct the command line.
                if code == 0 or (code == _USAGE_ERROR and not has_reloaded):
                    return code
                _log.warning(
                    "worker.awaiting_change",
                    "the worker has failed, and starts again when a .py file changes",
                )
                self._await_change(until=math.inf)
            has_reloaded = True
        return 0

    def _await_change(self, until: float) -> None:
        while not self._signals.stops and time.monotonic() < until and not self._notices_change():
            self._signals.wait(self._sources.time_to_next_look)

    def _run_worker(self) -> tuple[int, bool]:
        """Returns the worker's exit code, and whether a change has stopped the worker."""
        lifeline, own_end = os.pipe()
        with terminal_restored(), open(own_end, "wb"), open(lifeline, "rb"):
            # In its own session, the worker gets each Ctrl-C only once, from this process.
            worker = subprocess.Popen(
                [sys.executable, *sys.orig_argv[1:]],
                env=os.environ | {_LIFELINE: str(lifeline)},
                pass_fds=[lifeline],
                start_new_session=True,
            )
            has_changed, signals_sent = False, 0
            while worker.poll() is None:
                self._orphans.collect([worker.pid])
                if not has_changed and not self._signals.stops:
                    has_changed = self._notices_change()
                if signals_sent < has_changed + self._signals.stops:
                    signals_sent += 1
                    worker.send_signal(signal.SIGTERM)
                self._signals.wait(1.0 if signals_sent else self._sources.time_to_next_look)
            return worker.returncode, has_changed

    def _notices_change(self) -> bool:
        if (path := self._sources.find_change()) is not None:
            _log.info("worker.reloading", "%s has changed, so the worker restarts", path)
        return path is not None
