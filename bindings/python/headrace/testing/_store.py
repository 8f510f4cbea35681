"""The jobs of a test, and the rules by which their states change."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timezone
from typing import Any

from .. import _headrace
from .._headrace import Invalid, NotFound
from .._outcome import Cancel, GiveUp, HandBack, deciding
from .._tasks.app import App, Task
from .._types import JobState
from ._job import Attempt, QueuedJob, as_stored
from ._transactions import Watch

_native: Any = _headrace

_DEFAULT_ATTEMPTS = 10
# These two limits end a test whose jobs would go on for ever.
_MOST_DELIVERIES = 1000
_MOST_GENERATIONS = 1000


class MemoryStore:
    """Any thread may add jobs, because test clients of web frameworks use threads."""

    def __init__(self) -> None:
        self.apps: set[App] = set()
        self._lock = threading.RLock()
        self._jobs: dict[str, QueuedJob] = {}
        self._queued: dict[str, QueuedJob] = {}
        self._unique: dict[tuple[str, str], QueuedJob] = {}
        self._transactions: dict[str, Watch] = {}  # Of the jobs that have not started.

    def all(self) -> list[QueuedJob]:
        with self._lock:
            return [job for job in list(self._jobs.values()) if self._exists(job.id)]

    def queued(self) -> list[QueuedJob]:
        with self._lock:
            return [job for job in list(self._queued.values()) if self._exists(job.id)]

    def next_runnable(self) -> QueuedJob | None:
        with self._lock:
            while job := next((job for job in self._queued.values() if job.task), None):
                if self._exists(job.id):
                    return job
            return None

    def get(self, id: str) -> QueuedJob:
        with self._lock:
            if not self._exists(id):
                raise NotFound(
                    f"job {id} was not enqueued in this test, or was rolled back or removed"
                )
            return self._jobs[id]

    async def refresh(self) -> None:
        """Asks the async connections whether their transactions have rolled back."""
        for transaction in list(self._transactions.values()):
            await transaction.refresh()

    def stop(self, job: QueuedJob, state: JobState) -> bool:
        """A running job finishes in `state` when its task returns."""
        with self._lock:
            if job._finished is not None:
                return job.state == state
            job._stop_as = state
            if self._queued.pop(job.id, None):
                _finish(job, state)
            return True

    def remove(self, job: QueuedJob) -> None:
        with self._lock:
            if job._finished is None:
                self.stop(job, "DROPPED")
            else:
                self._forget(job)

    def retry(self, job: QueuedJob) -> QueuedJob:
        options = {name: value for name, value in job.options.items() if name != "id"}
        new = self.add(QueuedJob(job.topic, job.task, job._params, options))
        job._retried_as = new.id
        return new

    def add(self, job: QueuedJob, transaction: Watch | None = None) -> QueuedJob:
        """Returns `job`, or the earlier job that has its ID or holds its `unique` key."""
        with self._lock:
            if self._exists(job.id):
                return self._jobs[job.id]
            if unique := job.options.get("unique"):
                holder = self._unique.get((job.topic, unique))
                if holder is not None and _holds_key(holder) and self._exists(holder.id):
                    return holder
                self._unique[job.topic, unique] = job
            self._jobs[job.id] = self._queued[job.id] = job
            if transaction is not None:
                self._transactions[job.id] = transaction
            return job

    @contextmanager
    def attempt(self, job: QueuedJob, retry: bool) -> Iterator[Attempt]:
        """Starts an attempt, and applies its outcome. The body calls `succeed()` or raises.

        The body's exception passes only if the job has finished. Otherwise the job is queued again.
        """
        if job._generation >= _MOST_GENERATIONS:
            raise Invalid(
                f"tasks have enqueued each other {_MOST_GENERATIONS} times in a row, last "
                f"{job.topic}; to run one job of an endless chain, call result() on its handle"
            )
        with self._lock:
            del self._queued[job.id]
            self._transactions.pop(job.id, None)
            job.state = "ACTIVE"
        job._started = datetime.now(timezone.utc)
        job._runs += 1
        job._deliveries += 1
        is_last = not retry or _is_last_attempt(job)
        attempt = Attempt(job, self._find_task, is_last)
        try:
            yield attempt
        except BaseException as exception:
            state = job._stop_as or _state_after(job, deciding(exception), is_last)
            if state != "QUEUED":
                job._exception = exception
                _finish(job, state)
                raise
            with self._lock:
                job.state = state
                self._queued[job.id] = job
        finally:
            attempt._is_over = True

    def succeed(self, attempt: Attempt, result: Any) -> None:
        job = attempt._job
        if job._stop_as is not None:
            _finish(job, job._stop_as)
            return
        try:
            _native._check_params({"result": result})
        except Invalid as error:
            raise Cancel(str(error).removeprefix("params.")) from None
        job._result = as_stored(result)
        job.events = attempt._events
        _finish(job, "SUCCEEDED")
        for follow_up in attempt._follow_ups:
            follow_up._generation = job._generation + 1
            self.add(follow_up)

    def _exists(self, id: str) -> bool:
        """Forgets the job if its transaction has rolled back."""
        if id in self._transactions and self._transactions[id].has_rolled_back():
            self._forget(self._jobs[id])
        return id in self._jobs

    def _forget(self, job: QueuedJob) -> None:
        for table in self._jobs, self._queued, self._transactions:
            table.pop(job.id, None)

    def _find_task(self, topic: str) -> Task[..., Any] | None:
        return next((app.tasks[topic] for app in list(self.apps) if topic in app.tasks), None)


def _holds_key(job: QueuedJob) -> bool:
    if job.options.get("unique_for"):
        return True  # No time passes in a test.
    until_started = job.options.get("unique_until") == "started"
    return job._started is None if until_started else job._finished is None


def _is_last_attempt(job: QueuedJob) -> bool:
    most = _native._row_options(job.options).get("max_attempts", _DEFAULT_ATTEMPTS)
    return job._runs >= _MOST_DELIVERIES or (most != "unlimited" and job.attempts + 1 >= most)


def _state_after(job: QueuedJob, exception: BaseException, is_last: bool) -> JobState:
    if isinstance(exception, HandBack) and job._runs < _MOST_DELIVERIES:
        job._deliveries -= 1  # A node does not count a hand-back.
        return "QUEUED"
    job.error = f"{type(exception).__name__}: {exception}"
    if isinstance(exception, Cancel):
        return "ERROR"
    job.attempts += 1
    # Ctrl-C, pytest.fail() and a cancellation are not Exceptions, and end the test at once.
    if is_last or isinstance(exception, GiveUp) or not isinstance(exception, Exception):
        return "GIVEN_UP"
    return "QUEUED"


def _finish(job: QueuedJob, state: JobState) -> None:
    job.state = state
    job._finished = datetime.now(timezone.utc)
