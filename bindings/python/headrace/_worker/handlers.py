"""The job handlers of a child, which call the tasks.

Logging and counting are separate layers, so that a job pays only for those in use.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from .._headrace import RunningJob
from .._outcome import HandBack
from .._tasks.app import Task
from .logs import JobLogger

Handler = Callable[[RunningJob], object]
AsyncHandler = Callable[[RunningJob], Awaitable[object]]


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
) -> Handler:
    runners = {task.topic: task.run_job for task in tasks}

    def run(job: RunningJob) -> object:
        return runners[job.topic](job)

    handler = run if log is None else _logged(run, log)
    return handler if budget is None else _counted(handler, budget)


def async_handler(
    tasks: Iterable[Task[Any, Any]], budget: JobBudget | None, log: JobLogger | None
) -> AsyncHandler:
    runners = {task.topic: task.arun_job for task in tasks}

    async def run(job: RunningJob) -> object:
        if budget is not None:
            budget.spend()
        if log is None:
            return await runners[job.topic](job)
        with _JobLog(job, log):
            return await runners[job.topic](job)

    return run


def _logged(handler: Handler, log: JobLogger) -> Handler:
    def run(job: RunningJob) -> object:
        with _JobLog(job, log):
            return handler(job)

    return run


def _counted(handler: Handler, budget: JobBudget) -> Handler:
    def run(job: RunningJob) -> object:
        budget.spend()
        return handler(job)

    return run


class _JobLog:
    """Logs the start and the end of an attempt. The node logs the traceback of a failure."""

    def __init__(self, job: RunningJob, log: JobLogger) -> None:
        self._job = job
        self._name = f"job {job.id} at {job.topic}"
        self._attempt = job.attempt
        self._log_info = log
        self._started = time.monotonic()

    def __enter__(self) -> None:
        self._log_info("worker.job_started", f"{self._name} started, attempt {self._attempt}")
        if not self._job._may_begin():  # Writing the line has released the GIL.
            raise HandBack("another worker may have run it while this process was paused")

    def __exit__(self, error: type[BaseException] | None, *_: object) -> None:
        outcome = "returned" if error is None else f"raised {error.__name__}"
        seconds = time.monotonic() - self._started
        self._log_info("worker.job_ended", f"{self._name} {outcome} after {seconds:.3f}s")
