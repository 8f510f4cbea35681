"""Tells a task which job it runs, through the job's `contextvars` context."""

from __future__ import annotations

import os
from contextvars import ContextVar
from typing import TYPE_CHECKING

from ._headrace import NotFound, RunningJob

if TYPE_CHECKING:
    from ._app import App

running: ContextVar[tuple[RunningJob, App] | None] = ContextVar("headrace_job", default=None)
"""The job that runs in this context, and the app of its task."""
has_failed: ContextVar[bool] = ContextVar("headrace_job_failed", default=False)
"""Whether an exception is passing through the hooks of the job."""

# A process that a task forks is outside the job, as a thread is.
os.register_at_fork(after_in_child=lambda: running.set(None))


def current_job() -> RunningJob:
    """Returns the job that the calling task runs, for its ID, attempt, progress and checkpoints.

    Raises `NotFound` if no job runs, as in a plain call of the task or in a thread or process that
    the task has started.
    """
    current = running.get()
    if current is None:
        raise NotFound(
            "no job is running here: current_job() works in a task that a worker runs, but not in "
            "a plain call or in another thread; in a test, enqueue the task and call "
            "headrace_app.run_all()"
        )
    return current[0]
