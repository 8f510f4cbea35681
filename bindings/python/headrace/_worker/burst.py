"""Stops a worker with `--burst` when no job is left for it."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection

from .. import _log
from .._threads import NativeThread, unpatched
from .backlog import Backlog, BacklogSurvey
from .errors import WorkerError
from .signals import Signals

_LOOK_EVERY = 0.2


class Burst:
    """Measures on a thread of its own, because an owner or a database may be slow to answer.

    One measurement can miss a job that another job adds meanwhile. The number of ended attempts
    then changes, so the worker stops only after two equal measurements in a row.
    """

    def __init__(self, survey: BacklogSurvey, max_wait: float, signals: Signals) -> None:
        self._survey = survey
        self._max_wait = max_wait
        self._signals = signals
        self._last: Backlog | None = None  # The measurement that has stopped the worker.
        self._is_closed = False

    def start(self, own_nodes: Callable[[], Collection[str]]) -> None:
        """`own_nodes` returns the IDs of the nodes that run or have run this worker's jobs."""
        NativeThread(lambda: self._watch(own_nodes), "hr-burst")

    def close(self) -> None:
        self._is_closed = True

    def conclude(self) -> None:
        """Raises `WorkerError`, unless a measurement has found no ready job."""
        if (last := self._last) is None:
            raise WorkerError("a signal has stopped the worker before it had run all waiting jobs")
        if last.open_work:
            raise WorkerError(
                f"work may be left, and no job has run for {self._max_wait:g}s (--max-wait): "
                + "; ".join(last.open_work + last.suspended)
            )
        if last.suspended:
            raise WorkerError(
                "; ".join(last.suspended) + "; to run them, use `headrace queue resume`"
            )
        _log.info(
            "worker.burst_finished",
            "no job is ready; jobs that wait for a time, a retry or their parts: %d; jobs at other "
            "workers: %d",
            last.delayed,
            last.elsewhere,
        )

    def _watch(self, own_nodes: Callable[[], Collection[str]]) -> None:
        previous: Backlog | None = None
        progress, progress_at = None, time.monotonic()
        while not self._signals.stops and not self._is_closed:
            backlog = None
            try:
                if any(map(self._survey.runs_jobs, own_nodes())):
                    progress_at = time.monotonic()
                else:
                    backlog = self._survey.measure(own_nodes())
                    if progress != (measured := (backlog.attempts_ended, backlog.pending_rows)):
                        progress, progress_at = measured, time.monotonic()
            except Exception as error:  # A database driver has exceptions of its own.
                backlog = Backlog(open_work=[f"cannot count the waiting jobs: {error}"])
            if backlog is not None and self._is_final(backlog, previous, progress_at):
                self._last = backlog
                self._signals.request_stop()
                return
            previous = backlog
            unpatched("time", "sleep")(_LOOK_EVERY)

    def _is_final(self, backlog: Backlog, previous: Backlog | None, progress_at: float) -> bool:
        if self._signals.stops:  # The worker may have interrupted a job.
            return False
        if backlog.open_work:
            return time.monotonic() - progress_at >= self._max_wait
        return backlog == previous
