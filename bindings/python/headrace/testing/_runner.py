"""Runs the jobs of a test on the calling thread."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from typing import Any, cast

from .._headrace import Invalid, RunningJob
from .._tasks.interception import LocalTask
from ._job import QueuedJob
from ._store import MemoryStore


class Runner:
    """Both run methods repeat attempts until the job has finished, and raise its exception."""

    def __init__(self, store: MemoryStore) -> None:
        self._store = store
        self._loop: asyncio.AbstractEventLoop | None = None

    def run(self, job: QueuedJob, retry: bool = True) -> None:
        task = _task_of(job)
        while job.state == "QUEUED":
            with self._store.attempt(job, retry) as attempt:
                running = cast(RunningJob, attempt)
                call = self._run_async if task.is_async else self._call
                self._store.succeed(attempt, call(task, running))

    async def arun(self, job: QueuedJob, retry: bool = True) -> None:
        task = _task_of(job)
        while job.state == "QUEUED":
            with self._store.attempt(job, retry) as attempt:
                running = cast(RunningJob, attempt)
                # As in a worker, a plain task never sees a running loop. It may call asyncio.run().
                outcome = (
                    Context().run(asyncio.create_task, self._acall(task, running))
                    if task.is_async
                    else asyncio.to_thread(self._call, task, running)
                )
                self._store.succeed(attempt, await outcome)

    def close(self) -> None:
        if self._loop is not None:
            _outside_any_loop(_close_loop, self._loop)
            self._loop = None

    def _call(self, task: LocalTask, job: RunningJob) -> Any:
        return task.run_job(job)

    async def _acall(self, task: LocalTask, job: RunningJob) -> Any:
        return await task.arun_job(job)

    def _run_async(self, task: LocalTask, job: RunningJob) -> Any:
        if self._loop is None:  # All jobs share one loop, as in a worker.
            self._loop = asyncio.new_event_loop()
        # The shared loop is running if an async task waits for this job.
        run = asyncio.run if self._loop.is_running() else self._loop.run_until_complete
        return _outside_any_loop(Context().run, run, self._acall(task, job))


def _task_of(job: QueuedJob) -> LocalTask:
    if job.task is None:
        raise Invalid(f"cannot run the job at {job.topic}, because no task has this topic")
    task: LocalTask = job.task
    return task


def _outside_any_loop(function: Callable[..., Any], *arguments: Any) -> Any:
    if asyncio._get_running_loop() is None:
        return function(*arguments)
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(function, *arguments).result()


def _close_loop(loop: asyncio.AbstractEventLoop) -> None:
    try:
        if tasks := asyncio.all_tasks(loop):
            for task in tasks:
                task.cancel()
            loop.run_until_complete(asyncio.wait(tasks))
        loop.run_until_complete(loop.shutdown_asyncgens())
        loop.run_until_complete(loop.shutdown_default_executor())
    finally:
        loop.close()
