"""Tells a task which job it runs, through the job's `contextvars` context."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from contextvars import ContextVar, copy_context
from functools import cache, wraps
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, overload

from ._headrace import NotFound, RunningJob

if TYPE_CHECKING:
    from ._values import Signature

T = TypeVar("T")


class _Task(Protocol):
    is_async: bool


class AppOfJob(Protocol):
    """The part of an `App` that code inside a job reads."""

    endpoint: str | None

    @property
    def tasks(self) -> Mapping[str, _Task]: ...
    def _signature_of(self, topic: str) -> Signature | None: ...
    def _stand_in(self) -> object: ...


running: ContextVar[tuple[RunningJob, AppOfJob] | None] = ContextVar("headrace_job", default=None)
"""The job that runs in this context, and the app of its task."""
has_failed: ContextVar[bool] = ContextVar("headrace_job_failed", default=False)
"""Whether an exception is passing through the hooks of the job."""
is_after_failure: ContextVar[bool] = ContextVar("headrace_after_failure", default=False)
"""Whether the job runs a failure hook, or was enqueued by such a job, directly or not."""
AFTER_FAILURE = "$on_failure"
"""The parameter that passes `is_after_failure` on to a job."""

# A process that a task forks is outside the job, as a thread is.
os.register_at_fork(after_in_child=lambda: running.set(None))


def _wrap_thread_start() -> None:
    """Keeps a new thread from inheriting the job, because the thread may serve other jobs later.

    A call that is given the context explicitly, as by `asyncio.to_thread()`, stays in the job.
    """
    import threading  # noqa: PLC0415 - a program that only enqueues does not need it

    start = threading.Thread.start

    def leave_job_and_start(*args: Any, **kwargs: Any) -> None:
        running.set(None)
        has_failed.set(False)
        is_after_failure.set(False)
        start(*args, **kwargs)

    @wraps(start)
    def start_outside(*args: Any, **kwargs: Any) -> None:
        copy_context().run(leave_job_and_start, *args, **kwargs)

    threading.Thread.start = start_outside  # type: ignore[method-assign]


start_threads_outside_jobs = cache(_wrap_thread_start)  # Only the first call has an effect.
if getattr(sys.flags, "thread_inherit_context", False):
    start_threads_outside_jobs()


@overload
def current_job() -> RunningJob: ...
@overload
def current_job(*, default: T) -> RunningJob | T: ...
def current_job(*, default: Any = ...) -> Any:
    """Returns the job that the calling task runs, for its ID, attempt, progress and checkpoints.

    No job runs in a plain call of the task, or in a thread or process that the task has started.
    The function then returns `default` if you pass one, and otherwise raises `NotFound`.
    """
    current = running.get()
    if current is not None:
        return current[0]
    if default is not ...:
        return default
    raise NotFound(
        "no job is running here: current_job() works in a task that a worker runs, but not in a "
        "plain call or in another thread; use current_job(default=None), or in a test, enqueue the "
        "task and call headrace_app.run_all()"
    )


def mark_if_after_failure(params: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the parameters with which to enqueue a job. A marked job calls no failure hook."""
    return {**params, AFTER_FAILURE: True} if is_after_failure.get() else params


def job_of_async_task() -> RunningJob | None:
    """Returns the current job if its task is async and the caller runs on an event loop."""
    current, asyncio = running.get(), sys.modules.get("asyncio")
    if current is None or asyncio is None or asyncio._get_running_loop() is None:
        return None
    job, app = current
    task = app.tasks.get(job.topic)
    return job if task is not None and task.is_async else None
