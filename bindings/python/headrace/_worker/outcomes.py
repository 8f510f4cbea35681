"""Reports the failures that a child cannot report, because only the job's owner knows their effect.

The parent asks the owner until the run has ended there. A thread does so, because the owner may be
slow, and because the application's code receives the reports.
"""

from __future__ import annotations

import dataclasses
import queue
import time
from typing import TYPE_CHECKING

from .. import _failure, _log
from .._headrace import Error, JobInfo, Node, NotFound
from .._threads import NativeThread, unpatched

if TYPE_CHECKING:
    from .._tasks.app import App

_FIRST_PAUSE = 0.02
_LONGEST_PAUSE = 1.0
_ASK_FOR = 600.0  # Beyond the drain, for an owner that is offline.
_CLOSE_WITHIN = 3.0


@dataclasses.dataclass(frozen=True)
class Run:
    """One delivery of a job to a child."""

    job: str
    topic: str
    deliveries: int
    node: str

    def is_latest(self, info: JobInfo) -> bool:
        return (info.deliveries, info.consumer) == (self.deliveries, self.node)


@dataclasses.dataclass(frozen=True)
class _Question:
    run: Run
    killed_by: str | None
    stack: str
    until: float


class Outcomes:
    """Logs the runs that have ended their jobs as ERROR, and tells the app about killed runs."""

    def __init__(self, node: Node, app: App, drain: float) -> None:
        self._node = node
        self._app = app
        self._ask_for = drain + _ASK_FOR
        self._new: queue.SimpleQueue[_Question | None] = unpatched("queue", "SimpleQueue")()
        self._thread: NativeThread | None = None

    def function_name(self, run: Run) -> str | None:
        task = self._app.tasks.get(run.topic)
        return None if task is None else getattr(task.function, "__name__", None)

    def follow(self, run: Run, killed_by: str | None = None, stack: str = "") -> None:
        """`killed_by` says why the run's handler has not returned."""
        self._new.put(_Question(run, killed_by, stack, time.monotonic() + self._ask_for))
        if self._thread is None:
            self._thread = NativeThread(self._serve, "hr-outcomes")

    def close(self) -> None:
        """Waits briefly for the open questions."""
        if self._thread is not None:
            self._new.put(None)
            self._thread.join(_CLOSE_WITHIN)

    def _serve(self) -> None:
        questions: list[_Question] = []
        pause, is_closing = _FIRST_PAUSE, False
        while questions or not is_closing:
            try:
                new = [self._new.get(timeout=pause if questions else None)]
            except queue.Empty:
                pause = _FIRST_PAUSE if is_closing else min(2 * pause, _LONGEST_PAUSE)
            else:
                new += [self._new.get() for _ in range(self._new.qsize())]
                questions += filter(None, new)
                pause, is_closing = _FIRST_PAUSE, is_closing or None in new
            questions = [question for question in questions if not self._ask(question)]

    def _ask(self, question: _Question) -> bool:
        """Returns whether the question is settled."""
        run = question.run
        try:
            info = self._node.jobs.get(run.job)
        except NotFound:
            return True
        except Error:
            return time.monotonic() >= question.until
        if info.state == "ACTIVE" and run.is_latest(info):
            return time.monotonic() >= question.until
        is_final = info.state in ("GIVEN_UP", "ERROR") and run.is_latest(info)
        if is_final:
            _failure.log_final(run.job, run.topic, info.error + question.stack)
        if question.killed_by is not None or is_final:
            try:
                why = question.killed_by or info.error
                self._app._report_killed(info, why + question.stack, is_final)
            except Exception as error:
                _log.warning(
                    "worker.report_failed",
                    "cannot tell the application that the attempt at job %s has ended",
                    run.job,
                    exception=error,
                )
        return True
