"""The jobs of a test, and the rules by which their states change."""

from __future__ import annotations

import threading
from collections import Counter
from collections.abc import Iterator, MutableMapping
from contextlib import contextmanager
from datetime import datetime, timezone
from typing import Any

from .. import _headrace
from .._failure import NotRetried, describe, original, with_cause
from .._headrace import Invalid, NotFound, _to_seconds
from .._outcome import Cancel, GiveUp, HandBack, deciding
from .._reports import WorkflowCounts, workflow_counts
from .._tasks.failure_hooks import describe_failure
from .._tasks.interception import LocalApp, LocalTask
from .._types import JobState, Seconds
from .._values.metadata import ENQUEUED_BY, take_metadata
from .._workflow_spec import WorkflowSpec
from ._job import Attempt, QueuedJob, as_result
from ._links import Wait
from ._transactions import Watch
from ._workflows import make_jobs, parts_first, wait_for

_native: Any = _headrace

_DEFAULT_ATTEMPTS = 10
_SIBLING_FAILED = "another part of its workflow did not succeed"
_TRACEBACK_BYTES = 16_000  # kTracebackBytes in core/wire/job.h
# These two limits end a test whose jobs would go on for ever.
_MOST_DELIVERIES = 1000
_MOST_GENERATIONS = 1000


class MemoryStore:
    """Any thread may add jobs, because test clients of web frameworks use threads."""

    _CHAIN_ADVICE = "to run one job of an endless chain, call result() on its handle"

    def __init__(self) -> None:
        self.apps: dict[LocalApp, int] = {}  # The order of last use decides between equal topics.
        self._lock = threading.RLock()
        self._jobs: MutableMapping[str, QueuedJob] = {}
        self._queued: dict[str, QueuedJob] = {}
        self._waiting: dict[str, QueuedJob] = {}  # The parents whose parts have not finished.
        self._unique: MutableMapping[tuple[str, str], QueuedJob] = {}
        self._transactions: dict[str, Watch] = {}  # Of the jobs that have not started.

    def all(self) -> list[QueuedJob]:
        with self._lock:
            return [job for job in list(self._jobs.values()) if self._exists(job.id)]

    def queued(self) -> list[QueuedJob]:
        with self._lock:
            jobs = [*self._queued.values(), *self._waiting.values()]
            return [job for job in jobs if self._exists(job.id)]

    def next_runnable(self, origin: object = None) -> QueuedJob | None:
        with self._lock:
            queued = self._queued.values()
            while job := next((job for job in queued if job.task and job._origin is origin), None):
                if self._exists(job.id):
                    return job
            return None

    def get(self, id: str) -> QueuedJob:
        with self._lock:
            if (job := self._jobs.get(id)) is None or not self._exists(id):
                raise NotFound(
                    f"job {id} is unknown to this test or process, or was rolled back or removed"
                )
            return job

    async def refresh(self) -> None:
        """Asks the async connections whether their transactions have rolled back."""
        for transaction in list(self._transactions.values()):
            await transaction.refresh()

    def stop(self, job: QueuedJob, state: JobState, kill_after: Seconds | None = None) -> bool:
        """A running job finishes in `state` when its task returns. No task is killed."""
        if kill_after is not None:
            _to_seconds(kill_after, "kill_after")  # Refuses what a node would refuse.
        with self._lock:
            if state == "STOPPED":
                job = self._current_run(job)
            if job._finished is not None:
                return job.state == state
            below = [] if job._parent is not None else parts_first(job, _is_unfinished)
            for each in [job, *reversed(list(below))]:  # A parent stops before its parts.
                each._stop_as = state if each is job else "STOPPED"
                if each.state != "ACTIVE" and _is_unfinished(each):
                    self._finish(each, each._stop_as)
            return True

    def latest(self, job: QueuedJob) -> QueuedJob:
        while job._retried_as is not None and self._exists(job._retried_as):
            job = self.get(job._retried_as)
        return job

    def _current_run(self, job: QueuedJob) -> QueuedJob:
        return self.latest(job) if job._workflow and job._parent is None else job

    def workflow_counts(self, job: QueuedJob) -> WorkflowCounts:
        jobs = [one for one in self.all() if one._workflow == job._workflow and not one._retried_as]
        return workflow_counts(Counter(one.state for one in (jobs if job._workflow else [job])), [])

    def change(self, job: QueuedJob, priority: int | None, run_now: bool) -> bool:
        """Only records the change, because a test runs its jobs in order and without delays."""
        if priority not in range(10) and not (priority is None and run_now):
            raise Invalid("give a priority from 0 to 9, or set run_now")
        with self._lock:
            waits_for_parts = job.id in self._waiting
            if job.state not in ("QUEUED", "DELAYED") or (waits_for_parts and priority is None):
                return False
            if priority is not None:
                job.options["priority"] = priority
            if run_now and not waits_for_parts:
                job.options.pop("delay", None)
                job.options.pop("not_before", None)
            return True

    def remove(self, job: QueuedJob) -> None:
        with self._lock:
            if job._finished is None:
                self.stop(job, "DROPPED")
            else:
                self._forget(job)

    def retry_one(self, named: QueuedJob, origin: object = None) -> QueuedJob:
        """Retries a job that the caller has named, or raises Invalid."""
        job = self._current_run(named)
        if job is not named and not _needs_retry(job):
            return job
        if job._finished is None or job._retried_as is not None:
            why = "has not finished" if job._finished is None else "has been retried"
            raise Invalid(f"cannot retry job {job.id}, because it {why}")
        if job._wait is not None and job.state == "SUCCEEDED":
            raise Invalid(f"cannot retry job {job.id}, because it is a parent and has succeeded")
        return self.retry(job, origin)

    def retry(self, job: QueuedJob, origin: object = None) -> QueuedJob:
        """Copies `job` and the unsuccessful jobs below it. Each copy takes its original's place."""
        with self._lock:
            for old in parts_first(job, lambda each: each is job or _needs_retry(each)):
                options = {name: value for name, value in old.options.items() if name != "id"}
                options["payload"] = old._payload
                new = QueuedJob(old.topic, old.task, old._sent_params, options)
                new._origin = origin
                new._workflow, new._parent, new._wait = old._workflow, old._parent, old._wait
                if (wait := old._wait) is not None and wait.mode != "on_error":
                    wait_for(new, wait)
                if new._parent is not None and (wait := new._parent._wait) is not None:
                    wait.parts[wait.parts.index(old)] = new
                    wait.unfinished += 1
                new = self._add_one(new, None)
                old._retried_as = new.id
                if new._wait is not None and new.id in self._waiting and not new._wait.unfinished:
                    self._finish(new, self._decide(new, new._wait))
            return new

    def make_workflow(self, workflow: WorkflowSpec) -> QueuedJob:
        """Returns the root, which `add()` stores with all its parts."""
        return make_jobs(workflow, self._find_task)

    def add(self, job: QueuedJob, transaction: Watch | None = None) -> QueuedJob:
        """Returns `job`, or the earlier job that has its ID or holds its `unique` key."""
        with self._lock:
            if (earlier := self._earlier(job)) is not None:
                return earlier
            for each in parts_first(job):
                each._generation, each._origin = job._generation, job._origin
                self._add_one(each, transaction)
            return job

    def _earlier(self, job: QueuedJob) -> QueuedJob | None:
        if (same := self._jobs.get(job.id)) is not None and self._exists(job.id):
            if same._content != job._content:
                raise Invalid(
                    f"the id {job.id} belongs to a job whose topic, parameters, payload or parts "
                    "differ from this job's: give each job its own id"
                )
            return same
        holder = self._unique.get((job.topic, job.options.get("unique") or ""))
        is_held = holder is not None and _holds_key(holder, job) and self._exists(holder.id)
        return holder if is_held else None

    def _add_one(self, job: QueuedJob, transaction: Watch | None) -> QueuedJob:
        if (earlier := self._earlier(job)) is not None:
            return earlier
        if unique := job.options.get("unique"):
            self._unique[job.topic, unique] = job
        self._jobs[job.id] = job
        (self._waiting if job.state == "DELAYED" else self._queued)[job.id] = job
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
                f"{job.topic}; {self._CHAIN_ADVICE}"
            )
        with self._lock:
            del self._queued[job.id]
            self._transactions.pop(job.id, None)
            job.state = "ACTIVE"
        job._started = datetime.now(timezone.utc)
        job._runs += 1
        job._deliveries += 1
        is_last = not retry or _is_last_attempt(job)
        attempt = Attempt(job, self._find_task, self.make_workflow, is_last)
        try:
            yield attempt
        except BaseException as exception:
            state = job._stop_as or _state_after(job, exception, is_last)
            if state != "QUEUED":
                job._exception = original(exception)
                self._finish(job, state)
                if isinstance(exception, NotRetried):
                    raise job._exception from job._exception.__cause__
                raise
            with self._lock:
                job.state = state
                self._queued[job.id] = job
        finally:
            attempt._is_over = True

    def succeed(self, attempt: Attempt, result: Any) -> None:
        job = attempt._job
        if job._stop_as is not None:
            self._finish(job, job._stop_as)
            return
        root = None
        try:
            if isinstance(result, WorkflowSpec):
                root = make_jobs(result, self._find_task, job)
            else:
                _native._check_result(result)
        except Invalid as error:
            raise Cancel(f"its result cannot be stored: {error}") from None
        job.events = attempt._events
        with self._lock:
            if root is None:
                job._result = as_result(result)
                self._finish(job, "SUCCEEDED")
            else:
                job._workflow = root._workflow
                wait_for(job, Wait([root], "take_over"))
                self._waiting[job.id] = job
                attempt._follow_ups.append(root)
            for follow_up in attempt._follow_ups:
                follow_up._generation, follow_up._origin = job._generation + 1, job._origin
                self.add(follow_up)

    def _finish(self, job: QueuedJob, state: JobState | None) -> None:
        """Finishes `job`, and then each parent that this decides. `None` finishes nothing."""
        with self._lock:
            while state is not None:
                job.state, job._finished = state, datetime.now(timezone.utc)
                self._queued.pop(job.id, None)
                self._waiting.pop(job.id, None)
                if state in ("GIVEN_UP", "ERROR"):
                    self._add_failure_hooks(job)
                if state != "SUCCEEDED" and job._on_error is not None:
                    job._on_error._origin = job._origin
                    self._add_one(job._on_error, None)
                if job._parent is None or (wait := job._parent._wait) is None:
                    return
                if wait.mode == "stop" and state != "SUCCEEDED" and job.error != _SIBLING_FAILED:
                    self._stop_parts(job._parent)
                job, wait.unfinished = job._parent, wait.unfinished - 1
                is_ready = job.id in self._waiting and not wait.unfinished
                state = self._decide(job, wait) if is_ready else None

    def _stop_parts(self, parent: QueuedJob) -> None:
        for job in reversed(list(parts_first(parent, _is_unfinished))[:-1]):
            job._stop_as, job.error = "STOPPED", _SIBLING_FAILED
            if job.state != "ACTIVE":
                self._finish(job, "STOPPED")

    def _add_failure_hooks(self, failed: QueuedJob) -> None:
        if failed.task is None:
            return
        app, exception = failed.task.app, failed._exception
        for topic in app._failure_hooks_of(failed.topic):
            params = describe_failure(failed._info(), failed._params) | {"params": failed._params}
            if exception is not None and failed._started is not None:
                params["traceback"] = describe(exception, _TRACEBACK_BYTES)[1]
            hook = app.tasks[topic]
            self._add_one(
                QueuedJob(topic, hook, params, hook.options), None
            )._origin = failed._origin

    def _decide(self, parent: QueuedJob, wait: Wait[QueuedJob]) -> JobState | None:
        """Queues a parent whose parts have finished, or returns the state in which it finishes."""
        failed = [part for part in wait.parts if part.state != "SUCCEEDED"]
        if failed and wait.mode != "run":
            first = min(failed, key=lambda part: part.error == _SIBLING_FAILED)
            parent._exception = first._exception
            parent.error = (
                f"{len(failed)} of {len(wait.parts)} parts did not succeed; the first is job "
                f"{first.id}, which ended {first.state}: {first.error}"
            )
            return "ERROR"
        if wait.mode == "take_over":
            parent._result = wait.parts[0]._result
            return "SUCCEEDED"
        parent.state = "QUEUED"
        self._queued[parent.id] = self._waiting.pop(parent.id)
        return None

    def _exists(self, id: str) -> bool:
        """Forgets the job if its transaction has rolled back."""
        if id in self._transactions and self._transactions[id].has_rolled_back():
            self._forget(self._jobs[id])
        return id in self._jobs

    def _forget(self, job: QueuedJob) -> None:
        for table in self._jobs, self._queued, self._waiting, self._transactions:
            table.pop(job.id, None)

    def _find_task(self, topic: str) -> LocalTask | None:
        apps = [app for app in list(self.apps) if topic in app.tasks]
        return max(apps, key=self.apps.__getitem__).tasks[topic] if apps else None


def _holds_key(job: QueuedJob, against: QueuedJob) -> bool:
    if job.options.get("unique_for") and not job._is_past_window:
        keeps_key = str(job.options.get("unique_after")).lower() == "any"
        return keeps_key or job._finished is None or job.state == "SUCCEEDED"
    if take_metadata(against._sent_params, ENQUEUED_BY)[1] == job.id:
        return False
    until_started = _native._row_options(job.options).get("unique_until") == "started"
    return job._started is None if until_started else job._finished is None


def _is_last_attempt(job: QueuedJob) -> bool:
    most = _native._row_options(job.options).get("max_attempts", _DEFAULT_ATTEMPTS)
    return job._runs >= _MOST_DELIVERIES or (most != "unlimited" and job.attempts + 1 >= most)


def _state_after(job: QueuedJob, raised: BaseException, is_last: bool) -> JobState:
    exception = deciding(raised)
    if isinstance(exception, HandBack) and job._runs < _MOST_DELIVERIES:
        job._deliveries -= 1  # A node does not count a hand-back.
        return "QUEUED"
    job.error = f"{type(original(exception)).__name__}: {original(exception)}"
    if isinstance(exception, Cancel):
        return "ERROR"
    job.error = with_cause(job.error, original(raised))
    job.attempts += 1
    # Ctrl-C, pytest.fail() and a cancellation are not Exceptions, and end the test at once.
    if is_last or isinstance(exception, GiveUp) or not isinstance(exception, Exception):
        return "GIVEN_UP"
    return "QUEUED"


def _is_unfinished(job: QueuedJob) -> bool:
    return job._finished is None


def _needs_retry(job: QueuedJob) -> bool:
    return job._finished is not None and job.state != "SUCCEEDED"
