"""The consumers that run an app's tasks, in a child or in the foreground process."""

from __future__ import annotations

import math
import sys
import time
import warnings
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from .. import _log
from .._headrace import Consumer, Node, _is_sending
from .._tasks.app import App, Task
from .channel import Assignment
from .edits import EditWatch
from .handlers import Budget, async_handler, thread_handler
from .logs import JobLogger
from .signals import Signals

if TYPE_CHECKING:
    from .event_loop import EventLoop

RETURN_WITHIN = 3.0  # The time for an interrupted job to return.
LOOK_EVERY = 0.01  # While a process waits for its last jobs.
_SEND_WITHIN = 600.0  # A limit is needed, because the application's connections count as progress.


def _tasks_of(app: App) -> Mapping[str, Task[..., Any]]:
    registry = sys.modules.get("django.apps")
    if registry is None or not registry.apps.ready or sys.modules["django"].VERSION < (4, 1):
        return app._consumed_tasks
    from .django_connections import managed_tasks  # noqa: PLC0415 - it imports Django

    return managed_tasks(app)


class Consumers:
    """One consumer for the plain tasks, and one for the async tasks.

    Create it on the main thread, inside `app.running_on(node)`. This enters the async hooks.
    """

    def __init__(self, app: App, node: Node, signals: Signals) -> None:
        self._app = app
        self._node = node
        self._interrupted_at = self._progress_at = math.inf
        self._consumers: list[Consumer] = []
        self._loop: EventLoop | None = None
        if app.needs_loop:
            from .event_loop import EventLoop  # noqa: PLC0415 - asyncio is slow to import

            self._loop = EventLoop(app, node, signals)

    def start(
        self, given: Assignment, log: JobLogger | None, budgets: Sequence[Budget], edits: EditWatch
    ) -> None:
        watch = edits if given.reports_edits else None
        tasks = _tasks_of(self._app).items()
        if plain := {topic: task for topic, task in tasks if not task.is_async}:
            handler = thread_handler(plain.values(), budgets, log, watch)
            self._consumers.append(self._node.consume(list(plain), handler, given.threads))
        coroutines = {topic: task for topic, task in tasks if task.is_async}
        if coroutines and self._loop is not None:
            ahandler = async_handler(coroutines.values(), budgets, log, watch)
            self._consumers.append(self._loop.consume(list(coroutines), ahandler, given.async_jobs))

    def check(self) -> None:
        """Raises the exception that has ended the event loop."""
        if self._loop is not None:
            self._loop.check()

    def stop(self) -> None:
        """Takes no more jobs. Any thread may call this."""
        for consumer in self._consumers:
            consumer.stop()

    def interrupt(self) -> None:
        """Tells the running jobs to stop."""
        self._interrupted_at = self._progress_at = time.monotonic()
        for consumer in self._consumers:
            consumer._interrupt()
        if self._loop is not None:
            self._loop.interrupt()

    def is_overdue(self, on_progress: Callable[[], None] = lambda: None) -> bool:
        """Whether the time after `interrupt()` is over. It restarts while the last results move."""
        now = time.monotonic()
        is_due = self._progress_at + 0.25 < now < self._interrupted_at + _SEND_WITHIN
        if is_due and self.count_jobs()[0] == 0 and _is_sending(self._node):
            self._progress_at = now
            on_progress()
        return now >= self._progress_at + RETURN_WITHIN

    def count_jobs(self) -> tuple[int, int, int]:
        """Counts the running jobs, those of them that wait for a job, and unconfirmed outcomes."""
        metrics = self._node.metrics(timeout=3600)
        running, waiting, unconfirmed = (
            metrics[f"headrace_consumer_{name}"].value
            for name in ("jobs_running", "jobs_waiting", "completions_pending")
        )
        return running, waiting, unconfirmed

    def close(self, finished: bool, has_hung_thread: bool = False) -> None:
        """Leaves the async hooks. Unless the jobs have `finished`, closes the node first."""
        if not finished:
            self._abandon_jobs()
        if self._loop is not None:
            self._loop.close(
                hooks_within=math.inf if finished else RETURN_WITHIN,
                rest_within=0 if has_hung_thread else RETURN_WITHIN,
            )

    def _abandon_jobs(self) -> None:
        _log.warning(
            "worker.jobs_abandoned",
            "jobs are still unfinished %gs after the interruption; they are requeued, and this "
            "process ends",
            RETURN_WITHIN,
        )
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", RuntimeWarning)  # It would repeat the message above.
            self._node.close(drain=0)
