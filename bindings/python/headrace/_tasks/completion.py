"""Yields the handles of tasks as their jobs finish."""

from __future__ import annotations

import math
from collections.abc import AsyncIterator, Generator, Iterable, Iterator
from contextlib import closing
from time import monotonic
from typing import Any, Generic, TypeVar

from .. import _failing_jobs
from .._headrace import Invalid, Timeout, _on_callback_thread, _to_seconds
from .._job_context import job_of_async_task
from .._types import Seconds
from .completion_watch import BlockingCall, CompletionWatch
from .handle import TaskHandle

R = TypeVar("R")
R_co = TypeVar("R_co", covariant=True)


def as_completed(
    handles: Iterable[TaskHandle[R]], timeout: Seconds | None = None
) -> CompletedHandles[R]:
    """Yields each handle once, when its job has finished. Use it with `for` or `async for`.

    The handle's `result()` then returns or raises without waiting for the job. The handle of a job
    that no longer exists is yielded too. Leaving the loop stops no job.

    Raises:
        Timeout: The loop raises it if jobs are unfinished `timeout` after this call.
        Invalid: The calling task has enqueued one of the jobs without `now=True`, or an async task
            uses a plain `for`.
    """
    return CompletedHandles(handles, timeout)


class CompletedHandles(Generic[R_co]):
    """The iterable that `as_completed()` returns. A second loop continues after the first one."""

    def __init__(self, handles: Iterable[TaskHandle[R_co]], timeout: Seconds | None) -> None:
        seconds = math.inf if timeout is None else _to_seconds(timeout, "timeout")
        self._deadline = monotonic() + seconds
        self._remaining: dict[TaskHandle[R_co], None] = {}
        for handle in handles:
            if not isinstance(handle, TaskHandle):
                raise TypeError(
                    f"as_completed() expected the handles of tasks, found {type(handle).__name__}; "
                    "for a JobHandle, pass its future() to concurrent.futures.as_completed()"
                )
            self._remaining[handle] = None

    def __iter__(self) -> Iterator[TaskHandle[R_co]]:
        if job_of_async_task() is not None:
            raise Invalid(
                "a plain loop over as_completed() would block the loop of all async tasks, so the "
                "jobs might never run; in an async task, use `async for`"
            )
        with closing(self._steps(is_handler=_on_callback_thread())) as steps:
            for step in steps:
                if isinstance(step, BlockingCall):
                    step.use(step.plain())
                else:
                    yield step

    async def __aiter__(self) -> AsyncIterator[TaskHandle[R_co]]:
        from ..aio._attempt import Attempt  # noqa: PLC0415 - asyncio is slow to import

        with closing(self._steps(is_handler=Attempt.current() is not None)) as steps:
            for step in steps:
                if isinstance(step, BlockingCall):
                    step.use(await step.awaitable())
                else:
                    yield step

    def _steps(self, is_handler: bool) -> Generator[BlockingCall | TaskHandle[Any], None, None]:
        with closing(CompletionWatch(self._remaining, self._deadline, is_handler)) as watch:
            for step in watch.steps():
                if isinstance(step, BlockingCall):
                    yield step
                elif step in self._remaining:
                    del self._remaining[step]
                    yield step
        if self._remaining:
            count, first = len(self._remaining), next(iter(self._remaining))
            others = f" and {count - 1} more" if count > 1 else ""
            state = _failing_jobs.name(watch.unfinished)
            raise Timeout(f"job {first._job.id}{others} did not finish in time{state}")
