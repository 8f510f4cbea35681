"""Reports the outcomes that a handler cannot report, because only the job's owner knows them."""

from __future__ import annotations

import dataclasses
import math
import queue
import time
from collections.abc import Callable
from functools import partial

from .. import _failure, _log
from .._headrace import Closed, Error, JobInfo, Node, NotFound
from .._tasks.app import App
from .._threads import NativeThread, unpatched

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

    def has_successor(self, info: JobInfo) -> bool:
        """Whether the job has been delivered again. A hand-back does not raise `deliveries`."""
        is_waiting = info.state in ("QUEUED", "DELAYED")
        return info.deliveries > self.deliveries or not (is_waiting or self.is_latest(info))

    def has_failed_job(self, info: JobInfo) -> bool:
        return info.state in ("GIVEN_UP", "ERROR") and self.is_latest(info)

    def has_escaped_kill(self, info: JobInfo) -> bool:
        """Whether a stopped handler has returned before its kill, which would leave an error."""
        return any(one.outcome == "stopped" and not one.error for one in info.delivery_log[-1:])


@dataclasses.dataclass(frozen=True, eq=False)
class _Question:
    node: Node
    run: Run
    on_end: Callable[[JobInfo | None], None]
    clean_up: Callable[[], None]
    until: float


class RunWatcher:
    """Looks up the job of each run until the run has ended at the owner.

    A thread does so, because the owner may be slow and the callbacks run the application's code.
    """

    def __init__(self, drain: float = 0.0) -> None:
        self._ask_for = drain + _ASK_FOR
        self._new: queue.SimpleQueue[_Question | None] = unpatched("queue", "SimpleQueue")()
        self._lock = unpatched("_thread", "allocate_lock")()
        self._thread: NativeThread | None = None
        self._open: set[_Question] = set()

    @property
    def backlog(self) -> int:
        """The number of runs that have yet to be reported."""
        return len(self._open)

    def watch(
        self,
        node: Node,
        run: Run,
        on_end: Callable[[JobInfo | None], None],
        clean_up: Callable[[], None] = lambda: None,
    ) -> None:
        """Calls `on_end` with the job, or with `None` if the owner no longer retains the job.

        `clean_up` runs afterwards, and also if the watcher gives up.
        """
        question = _Question(node, run, on_end, clean_up, time.monotonic() + self._ask_for)
        self._open.add(question)
        self._new.put(question)
        with self._lock:
            self._thread = self._thread or NativeThread(self._serve, "hr-outcomes")

    def close(self, patience: float) -> None:
        """Waits for the open questions, until none has been settled for `patience` seconds."""
        self._new.put(None)
        before = math.inf
        while self._thread is not None and 0 < len(self._open) < before:
            before = len(self._open)
            self._thread.join(patience)
        for question in self._open.copy():
            _warn_of_unknown(question.run, "the process is stopping")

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
            for question in questions:
                if self._ask(question):
                    question.clean_up()
                    self._open.remove(question)
            questions = [question for question in questions if question in self._open]

    def _ask(self, question: _Question) -> bool:
        """Returns whether the question is settled."""
        run = question.run
        try:
            info = question.node.jobs.get(run.job)
        except NotFound:
            info = None
        except Error as error:
            return _gives_up(question, error)
        if info is not None and info.state == "ACTIVE" and run.is_latest(info):
            return _gives_up(question, "the job is still ACTIVE")
        try:
            question.on_end(info)
        except Exception as error:
            message = "cannot tell the application that the attempt at job %s has ended"
            _log.warning("worker.report_failed", message, run.job, exception=error)
        return True


def _gives_up(question: _Question, why: object) -> bool:
    if is_over := isinstance(why, Closed) or time.monotonic() >= question.until:
        _warn_of_unknown(question.run, why)
    return is_over


def _warn_of_unknown(run: Run, why: object) -> None:
    message = "cannot report how the attempt at job %s has ended: %s"
    _log.warning("worker.outcome_unknown", message, run.job, why)


class Outcomes:
    """Logs the runs that have ended their jobs as ERROR, and tells the app about killed runs."""

    def __init__(self, node: Node, app: App, drain: float) -> None:
        self._node = node
        self._app = app
        self._watcher = RunWatcher(drain)

    def function_name(self, run: Run) -> str | None:
        task = self._app.tasks.get(run.topic)
        return None if task is None else getattr(task.function, "__name__", None)

    def follow(self, run: Run, killed_by: str | None = None, stack: str = "") -> None:
        """`killed_by` says why the run's handler has not returned."""
        self._watcher.watch(self._node, run, partial(self._report, run, killed_by, stack))

    def follow_kill(self, run: Run, stack: str) -> None:
        """Follows a stopped run whose kill is due. A handler that still returns reports itself."""

        def report(info: JobInfo | None) -> None:
            if info is not None and not run.has_escaped_kill(info):
                self._report(run, "it was stopped, and its process was killed", stack, info)

        self._watcher.watch(self._node, run, report)

    def close(self) -> None:
        self._watcher.close(_CLOSE_WITHIN)

    def _report(self, run: Run, killed_by: str | None, stack: str, info: JobInfo | None) -> None:
        if info is None:
            return
        if is_final := run.has_failed_job(info):
            _failure.log_final(run.job, run.topic, info.error + stack, headers=info.headers)
        if killed_by is not None or is_final:
            why = (killed_by or info.error) + stack
            self._app._report_killed(self._node, run, info, why, is_final)
