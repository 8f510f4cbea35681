"""Runs the jobs of `App(eager=True)` inside `enqueue()`, with the parts of the test fixture."""

from __future__ import annotations

import asyncio
import heapq
import math
import signal
import sys
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from contextvars import Context
from traceback import walk_tb
from typing import Any, cast
from weakref import WeakValueDictionary

from .. import _log
from .._failure import NotRetried, original
from .._headrace import Invalid, RunningJob, Timeout, _to_seconds
from .._job_context import running
from .._task_info import TaskInfo
from .._tasks.interception import LocalApp, LocalTask
from .._tasks.jobs import JobRef
from .._tasks.routes import Route
from .._types import Seconds
from ._commits import aafter_commit, after_commit
from ._eager_warnings import EagerWarnings
from ._job import Attempt, QueuedJob
from ._runner import Runner, _outside_any_loop
from ._store import MemoryStore
from ._tester import _Interceptor, _MemoryJob, _MemoryRoute, _passing_failure, _result_of
from ._transactions import Watch

_RECENT_JOBS = 1000
_POLL_EVERY = 0.005


class _EagerStore(MemoryStore):
    """Forgets a finished job, unless the job is recent, has a handle or still holds its key."""

    _CHAIN_ADVICE = "eager mode stops such a chain, so use a loop in the task, or run a worker"

    def __init__(self) -> None:
        super().__init__()
        self.warnings = EagerWarnings()
        self._jobs = WeakValueDictionary()
        self._unique = WeakValueDictionary()
        self._recent: deque[QueuedJob] = deque(maxlen=_RECENT_JOBS)
        self._windows: list[tuple[float, int, QueuedJob]] = []  # A heap by the end of `unique_for`.

    def _earlier(self, job: QueuedJob) -> QueuedJob | None:
        while self._windows and self._windows[0][0] <= time.monotonic():
            heapq.heappop(self._windows)[2]._is_past_window = True
        return super()._earlier(job)

    def _add_one(self, job: QueuedJob, transaction: Watch | None) -> QueuedJob:
        if (stored := super()._add_one(job, transaction)) is job:
            self._recent.append(job)
            if window := job.options.get("unique_for"):
                end = time.monotonic() + _to_seconds(window, "unique_for")
                heapq.heappush(self._windows, (end, id(job), job))
        return stored


class _EagerRunner(Runner):
    def _call(self, task: LocalTask, job: RunningJob) -> Any:
        with _exit_as_failure():
            return _outside_any_loop(task.run_job, job)

    async def _acall(self, task: LocalTask, job: RunningJob) -> Any:
        with _exit_as_failure():
            return await task.arun_job(job)

    def _run_async(self, task: LocalTask, job: RunningJob) -> Any:
        if (asgiref := sys.modules.get("asgiref.sync")) is None:
            return super()._run_async(task, job)
        # This thread has Django's connection, and may be the only one that serves sync_to_async().
        call = asgiref.async_to_sync(self._acall, force_new_loop=True)
        return _outside_any_loop(Context().run, call, task, job)


@contextmanager
def _exit_as_failure() -> Iterator[None]:
    """Lets `sys.exit()` end the calling program only if a signal handler has called it."""
    try:
        yield
    except (SystemExit, NotRetried) as error:
        if not isinstance(request := original(error), SystemExit):
            raise
        handlers = [getattr(signal.getsignal(each), "__code__", None) for each in signal.Signals]
        if any(frame.f_code in handlers for frame, _ in walk_tb(request.__traceback__)):
            raise
        failure = RuntimeError(f"the task raised {request!r}")
        failure.__cause__ = request
        raise (failure if error is request else NotRetried(failure)) from request


class _Origin:
    """Marks the jobs that one call of `enqueue()` has caused."""

    caller: _Caller | None = None


class _Caller:
    """Runs only the jobs of the origins that it claims first, so threads do not meet."""

    def __init__(self, store: MemoryStore, *origins: _Origin) -> None:
        self.thread = threading.current_thread()
        self._store = store
        self.origins = deque(filter(self._claim, origins))

    def run(self) -> None:
        if self.origins:
            with self._running() as runner:
                for job in self._jobs():
                    with _passing_failure(job, _log_failure):
                        runner.run(job)

    async def arun(self) -> None:
        if self.origins:
            with self._running() as runner:
                for job in self._jobs():
                    with _passing_failure(job, _log_failure):
                        await runner.arun(job)

    def _claim(self, origin: _Origin) -> bool:
        with self._store._lock:
            origin.caller = origin.caller or self
        return origin.caller is self

    def _jobs(self) -> Iterator[QueuedJob]:
        while self.origins:
            if self._claim(origin := self.origins.popleft()):
                while job := self._store.next_runnable(origin):
                    _warnings_of(self._store).before_job(job)
                    yield job
                    _warnings_of(self._store).after_job(job)

    @contextmanager
    def _running(self) -> Iterator[Runner]:
        try:
            with closing(_EagerRunner(self._store)) as runner:
                yield runner
        finally:  # Nothing else would run these jobs. A stop can add an error handler.
            while self.origins:
                self._claim(self.origins.popleft())
            while left := [job for job in self._store.queued() if job._origin.caller is self]:
                for job in left:
                    job.error = "enqueue() was interrupted" if job.task else "no task has its topic"
                    self._store.stop(job, "STOPPED")
                    _log_failure(job)


def _running_job() -> QueuedJob | None:
    attempt: object = (running.get() or [None])[0]
    is_eager = isinstance(attempt, Attempt) and (job := attempt._job)._origin is not None
    return job if is_eager and job.state == "ACTIVE" else None


def _log_failure(job: QueuedJob) -> bool:
    message = "job %s at %s ended %s in eager mode: %s"
    details = job.id, job.topic, job.state, job.error
    _log.error("task.eager_failed", message, *details, exception=job._exception)
    return True


class EagerInterceptor(_Interceptor):
    """Serves all eager apps of a process, because a workflow may have tasks of several apps."""

    def __init__(self) -> None:
        store = _EagerStore()
        super().__init__(store, Runner(store), ExitStack())

    def new_route(self, app: LocalApp, db: object) -> Route:
        return _EagerRoute(self, app, db)

    def find(self, id: str) -> JobRef:
        return _EagerJob(self, id)


class _EagerRoute(_MemoryRoute):
    def _store(self, jobs: list[QueuedJob]) -> list[JobRef]:
        batch = _Batch(self._interceptor, jobs, has_db=self._db is not None)
        if not after_commit(self._db, batch.run_at_commit):
            batch.begin().run()
        return list(batch.handles)

    async def _astore(self, jobs: list[QueuedJob]) -> list[JobRef]:
        batch = _Batch(self._interceptor, jobs, has_db=self._db is not None)
        if not await aafter_commit(self._db, batch.arun_at_commit):
            await batch.begin().arun()
        return list(batch.handles)


class _Batch:
    """The jobs of one call of `enqueue()`, whose handles are pending until `begin()`."""

    def __init__(self, interceptor: _Interceptor, jobs: list[QueuedJob], has_db: bool) -> None:
        self.handles = [_EagerJob(interceptor, job.id, is_pending=True) for job in jobs]
        self._store = interceptor.store
        self._jobs = jobs
        self._has_db = has_db

    def begin(self) -> _Caller:
        store, origin = self._store, _Origin()
        with store._lock:
            if parent := _running_job():  # The jobs run later, or a chain would exhaust the stack.
                parent._origin.caller.origins.append(origin)
            for job, handle in zip(self._jobs, self.handles, strict=True):
                job._origin, job._generation = origin, parent._generation + 1 if parent else 0
                handle.job = stored = store.add(job)
                handle.id, handle.is_pending = stored.id, False
                handle.existed = stored is not job and not self._has_db
            return _Caller(store) if parent else _Caller(store, origin)

    def run_at_commit(self) -> None:
        with self._logging_refusal():
            self.begin().run()

    def arun_at_commit(self) -> None:
        """Runs inside `await commit()`, in a greenlet of SQLAlchemy."""
        with self._logging_refusal():
            sys.modules["sqlalchemy.util"].await_only(self.begin().arun())

    @contextmanager
    def _logging_refusal(self) -> Iterator[None]:
        """An exception would look like a failed commit, and would skip the commit's other jobs."""
        try:
            yield
        except Invalid as error:
            message = "eager mode cannot run a job at %s after its commit: %s"
            _log.error("task.eager_failed", message, self._jobs[0].topic, error)


def _warnings_of(store: MemoryStore) -> EagerWarnings:
    return cast(_EagerStore, store).warnings


class _EagerJob(_MemoryJob):
    """A wait runs the job only if a task has enqueued it, and no caller has claimed it yet."""

    def __init__(self, interceptor: _Interceptor, id: str, is_pending: bool = False) -> None:
        super().__init__(interceptor, id)
        self.is_pending = is_pending
        self.job: QueuedJob | None = None  # This reference keeps the job in the store.

    def info(self, timeout: Seconds) -> TaskInfo:
        if self.is_pending:
            return TaskInfo(self.id, "PENDING", why="its transaction has not committed")
        return super().info(timeout)

    def result(self, timeout: Seconds | None) -> Any:
        job = self._committed()
        _Caller(self._store, job._origin).run()
        caller, waiter = job._origin.caller, _running_job()
        is_inside = waiter is not None and waiter._origin.caller is caller
        would_deadlock = is_inside or caller.thread is threading.current_thread()
        for pause in _pauses(job, 0 if would_deadlock else timeout):
            time.sleep(pause)
        return _result_of(job)

    async def aresult(self, timeout: Seconds | None) -> Any:
        job = self._committed()
        await _Caller(self._store, job._origin).arun()
        for pause in _pauses(job, timeout):
            await asyncio.sleep(pause)
        return _result_of(job)

    def retry(self, timeout: Seconds) -> JobRef:
        caller = _Caller(self._store, origin := _Origin())
        copy = self._store.retry_one(self._committed(), origin)
        caller.run()
        return self._find(copy.id)

    def _committed(self) -> QueuedJob:
        if self.is_pending:
            raise Invalid(
                f"job {self.id} runs only when its transaction commits, and never after a "
                "rollback; commit first"
            )
        return self._store.get(self.id)


def _pauses(job: QueuedJob, timeout: Seconds | None) -> Iterator[float]:
    end = math.inf if timeout is None else time.monotonic() + _to_seconds(timeout, "timeout")
    while job._finished is None:
        if time.monotonic() >= end:
            raise Timeout(f"job {job.id} is still {job.state} in another call of enqueue()")
        yield _POLL_EVERY
