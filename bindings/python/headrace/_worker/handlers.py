"""The job handlers of a child, which call the tasks.

Logging and counting are separate layers, so that a job pays only for those in use.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any, TypeVar

from .._headrace import RunningJob
from .._outcome import HandBack
from .._tasks.app import Task
from .logs import JobLogger

T = TypeVar("T")
Handler = Callable[[RunningJob], T]
AsyncHandler = Handler[Awaitable[object]]


class JobBudget:
    """Lets `most` jobs start, on any threads. Calls `on_spent` at the last job and after it."""

    def __init__(self, most: int, on_spent: Callable[[], None]) -> None:
        self._most = most
        self._on_spent = on_spent
        self._numbers = itertools.count(1)

    def spend(self) -> None:
        number = next(self._numbers)
        if number >= self._most:
            self._on_spent()
        if number > self._most:  # The node had passed this job on before the consumer stopped.
            raise HandBack("its process has reached --max-jobs, so another process runs the job")


def thread_handler(
    tasks: Iterable[Task[Any, Any]], budget: JobBudget | None, log: JobLogger | None
) -> Handler[object]:
    handler = _by_topic({task.topic: task.run_job for task in tasks})
    return _counted(handler if log is None else _logged(handler, log), budget)


def async_handler(
    tasks: Iterable[Task[Any, Any]], budget: JobBudget | None, log: JobLogger | None
) -> AsyncHandler:
    handler = _by_topic({task.topic: task.arun_job for task in tasks})
    return _counted(handler if log is None else _alogged(handler, log), budget)


def _by_topic(runners: Mapping[str, Handler[T]]) -> Handler[T]:
    return lambda job: runners[job.topic](job)


def _counted(handler: Handler[T], budget: JobBudget | None) -> Handler[T]:
    if budget is None:
        return handler

    def run(job: RunningJob) -> T:
        budget.spend()
        return handler(job)

    return run


def _logged(handler: Handler[object], log: JobLogger) -> Handler[object]:
    def run(job: RunningJob) -> object:
        started = time.monotonic()
        name = _log_start(job, log)
        try:
            result = handler(job)
        except BaseException as error:  # The node logs the traceback.
            _log_end(name, f"raised {type(error).__name__}", started, log)
            raise
        _log_end(name, "returned", started, log)
        return result

    return run


def _alogged(handler: AsyncHandler, log: JobLogger) -> AsyncHandler:
    async def run(job: RunningJob) -> object:
        started = time.monotonic()
        name = _log_start(job, log)
        try:
            result = await handler(job)
        except BaseException as error:
            _log_end(name, f"raised {type(error).__name__}", started, log)
            raise
        _log_end(name, "returned", started, log)
        return result

    return run


def _log_start(job: RunningJob, log_info: JobLogger) -> str:
    """Returns the name of the job in the log."""
    name = f"job {job.id} at {job.topic}"
    log_info("worker.job_started", f"{name} started, attempt {job.attempt}")
    if not job._may_begin():  # Writing the line has released the GIL.
        raise HandBack("another worker may have run it while this process was paused")
    return name


def _log_end(name: str, outcome: str, started: float, log_info: JobLogger) -> None:
    log_info("worker.job_ended", f"{name} {outcome} after {time.monotonic() - started:.3f}s")
