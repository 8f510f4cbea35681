"""The job handlers of a child, which call the tasks.

Logging and the budgets are separate layers, so that a job pays only for those in use.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from time import monotonic
from typing import Any, Protocol, TypeVar

from .. import _log
from .._failure import original
from .._headrace import RunningJob
from .._outcome import HandBack
from .._tasks.app import Task
from .edits import EditWatch
from .logs import JobLogger
from .memory import format_size, resident_bytes

T = TypeVar("T")
Handler = Callable[[RunningJob], T]
AsyncHandler = Handler[Awaitable[object]]

_WAS_PAUSED = "another worker may have run it while this process was paused"


class Budget(Protocol):
    """A limit after which the process is replaced. Any thread may call the methods.

    A budget calls its `on_spent` with the reason, perhaps several times. The node may have passed
    on further jobs before the consumers stop, so `before_job()` then raises `HandBack`.
    """

    def before_job(self) -> None: ...
    def after_job(self) -> None: ...


class JobBudget:
    """Lets `most` jobs start."""

    def __init__(self, most: int, on_spent: Callable[[str], None]) -> None:
        self._most = most
        self._on_spent = on_spent
        self._numbers = itertools.count(1)

    def before_job(self) -> None:
        number = next(self._numbers)
        if number >= self._most:
            self._on_spent(f"has run {self._most} jobs")
        if number > self._most:
            raise HandBack("its process has reached --max-jobs, so another process runs the job")

    def after_job(self) -> None:
        pass


class MemoryBudget:
    """Measures only after a job, so that each process makes progress even with too low a limit."""

    def __init__(self, most: int, on_spent: Callable[[str], None]) -> None:
        self._most = most
        self._on_spent = on_spent
        self._is_spent = False
        if (used := resident_bytes()) > most:
            _log.warning(
                "worker.memory_limit_low",
                "this process uses %s before its first job, so it is replaced after that job; "
                "raise --max-memory, which is %s",
                format_size(used),
                format_size(most),
            )

    def before_job(self) -> None:
        if self._is_spent:
            raise HandBack("its process has reached --max-memory, so another process runs the job")

    def after_job(self) -> None:
        with contextlib.suppress(OSError):  # A task may have used up the descriptors.
            if (used := resident_bytes()) > self._most:
                self._is_spent = True
                limit = format_size(self._most)
                self._on_spent(f"has used {format_size(used)}, and --max-memory is {limit}")


def thread_handler(
    tasks: Iterable[Task[Any, Any]],
    budgets: Sequence[Budget],
    log: JobLogger | None,
    edits: EditWatch | None,
) -> Handler[object]:
    handler: Handler[object] = _by_topic({task.topic: task.run_job for task in tasks}, edits)
    if log is not None:
        handler = _logged(handler, log)
    return functools.reduce(_budgeted, budgets, handler)


def async_handler(
    tasks: Iterable[Task[Any, Any]],
    budgets: Sequence[Budget],
    log: JobLogger | None,
    edits: EditWatch | None,
) -> AsyncHandler:
    handler: AsyncHandler = _by_topic({task.topic: task.arun_job for task in tasks}, edits)
    if log is not None:
        handler = _alogged(handler, log)
    return functools.reduce(_abudgeted, budgets, handler)


def _by_topic(runners: Mapping[str, Handler[T]], edits: EditWatch | None) -> Handler[T]:
    if edits is None:
        return lambda job: runners[job.topic](job)

    def run(job: RunningJob) -> T:
        if monotonic() >= edits.look_at:
            edits.look()
            if not job._may_begin():  # Looking at the files has released the GIL.
                raise HandBack(_WAS_PAUSED)
        return runners[job.topic](job)

    return run


def _budgeted(handler: Handler[object], budget: Budget) -> Handler[object]:
    def run(job: RunningJob) -> object:
        budget.before_job()
        try:
            return handler(job)
        finally:
            budget.after_job()

    return run


def _abudgeted(handler: AsyncHandler, budget: Budget) -> AsyncHandler:
    async def run(job: RunningJob) -> object:
        budget.before_job()
        try:
            return await handler(job)
        finally:
            budget.after_job()

    return run


def _logged(handler: Handler[object], log: JobLogger) -> Handler[object]:
    def run(job: RunningJob) -> object:
        started = monotonic()
        log(job, "", 0.0)
        if not job._may_begin():  # Writing the line has released the GIL.
            raise HandBack(_WAS_PAUSED)
        try:
            result = handler(job)
        except BaseException as error:  # The node logs the traceback.
            log(job, _raised(error), monotonic() - started)
            raise
        log(job, "returned", monotonic() - started)
        return result

    return run


def _alogged(handler: AsyncHandler, log: JobLogger) -> AsyncHandler:
    async def run(job: RunningJob) -> object:
        started = monotonic()
        log(job, "", 0.0)
        if not job._may_begin():
            raise HandBack(_WAS_PAUSED)
        try:
            result = await handler(job)
        except BaseException as error:
            log(job, _raised(error), monotonic() - started)
            raise
        log(job, "returned", monotonic() - started)
        return result

    return run


def _raised(error: BaseException) -> str:
    return f"raised {type(original(error)).__name__}"
