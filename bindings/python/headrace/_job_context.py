"""The `contextvars` context of a task's job, which tells `current_job()` what is running."""

from __future__ import annotations

from collections.abc import Coroutine, Generator
from contextvars import Context, ContextVar
from types import coroutine
from typing import TYPE_CHECKING, Any, TypeVar

from ._headrace import NotFound, RunningJob

if TYPE_CHECKING:
    from ._app import App

T = TypeVar("T")

running: ContextVar[tuple[RunningJob, App] | None] = ContextVar("headrace_job", default=None)
"""The job that runs in this context, and the app of its task."""


def current_job() -> RunningJob:
    """Returns the job that the calling task runs, for its ID, attempt, progress and checkpoints.

    Raises `NotFound` if no job runs, as in a plain call of the task or in a thread that the task
    has started.
    """
    current = running.get()
    if current is None:
        raise NotFound(
            "no job is running here: current_job() works in a task that a worker runs, but not in "
            "a plain call or in another thread; in a test, enqueue the task and call "
            "headrace_app.run_all()"
        )
    return current[0]


@coroutine
def in_fresh_context(body: Coroutine[Any, Any, T]) -> Generator[Any, Any, T]:
    """Awaits `body` in an empty context.

    A new asyncio task would do the same, but would cost each job two more iterations of the loop.
    """
    run = Context().run
    try:
        awaited = run(body.send, None)
        while True:
            thrown, sent = None, None
            try:
                sent = yield awaited
            except BaseException as error:
                thrown = error
            # Outside the `except` block, so that later exceptions do not get it as their context.
            awaited = run(body.send, sent) if thrown is None else run(body.throw, thrown)
    except StopIteration as end:
        result: T = end.value
        return result
