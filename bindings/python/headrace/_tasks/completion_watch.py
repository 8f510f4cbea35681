"""Finds out which of many jobs have finished, for both forms of `as_completed()`."""

from __future__ import annotations

import math
import os
from collections import OrderedDict, deque
from collections.abc import Awaitable, Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, InvalidStateError
from concurrent.futures import wait as wait_for_futures
from contextlib import suppress
from functools import partial
from itertools import islice
from time import monotonic, sleep
from typing import Any, NamedTuple
from weakref import ref

from .. import _failing_jobs, _headrace
from .._headrace import Error, Full, JobFailed, JobHandle, JobInfo, NotFound, Timeout, Unreachable
from .handle import TaskHandle
from .jobs import JobRef, StoredJob
from .read_ahead import MOST_JOBS, Freshness, read_ahead

_native: Any = _headrace

_TRANSIENT = Full, Timeout, Unreachable
_MOST_WAITS = 256  # Each wait takes one of the node's calls in progress.
_POLL_EVERY = 0.1
_LONGEST_FETCH = 1.0
_MOST_MISSES = 8  # The jobs that one poll may look for in vain, because they are not stored yet.
_JOBS_IN_LOOK = 8  # The unfinished jobs among which one look searches for a failed attempt.
_RELAY_TIME = 0.3  # A running relay usually stores a job within this time.


class BlockingCall(NamedTuple):
    """A call that blocks, in its two forms, and the function that takes its value."""

    plain: Callable[[], Any]
    awaitable: Callable[[], Awaitable[Any]]
    use: Callable[[Any], object] = lambda _: None


_Steps = Iterator[BlockingCall | TaskHandle[Any]]
"""The calls to make, between the handles of the jobs that have finished."""


class CompletionWatch:
    """Finds out which jobs have finished. It leaves all blocking calls to the caller of `steps()`.

    The first unfinished jobs each have a wait at the node. The other jobs are polled in pages.
    """

    def __init__(
        self, handles: Iterable[TaskHandle[Any]], deadline: float, is_handler: bool
    ) -> None:
        self._deadline = deadline
        self._is_handler = is_handler
        self._began = monotonic()
        self._pid = os.getpid()
        self._poll = _native._outcome_poll()
        self._unlocated: deque[TaskHandle[Any]] = deque()
        self._polled: OrderedDict[TaskHandle[Any], StoredJob] = OrderedDict()
        self._unswept: deque[TaskHandle[Any]] = deque()  # The rest of one pass over `_polled`.
        self._waits: dict[TaskHandle[Any], tuple[StoredJob, Future[Any]]] = {}
        self._waits_at = 0.0  # After a failed wait, the next waits start at this time.
        # A wait without a timeout logs the first failed attempt that it finds.
        self._look_at = self._began + _failing_jobs.LOOK_EVERY if deadline == math.inf else math.inf
        self._looks = 0
        self.unfinished: JobInfo | None = None  # At the deadline: a failing job, or else the first.
        # The futures' callbacks use these two members on another thread.
        self._ended: deque[tuple[TaskHandle[Any], Freshness]] = deque()
        self._wakeup: Future[None] = Future()
        for handle in handles:
            if isinstance(job := handle._job, StoredJob):
                self._polled[handle] = job
            else:
                self._unlocated.append(handle)

    def close(self) -> None:
        if self._pid == os.getpid():
            for _, future in self._waits.values():
                future.cancel()

    def steps(self) -> _Steps:
        """Ends when all jobs have finished, or after a last look at each job at the deadline."""
        poll_at, deadline = 0.0, self._deadline
        while (self._unlocated or self._polled or self._waits) and monotonic() < deadline:
            self._forget_parents_waits()
            if self._ended:
                yield from self._take_ended()
            elif monotonic() >= self._look_at:
                yield from self._log_first_failure()
            elif monotonic() >= poll_at:
                misses = yield from self._locate(MOST_JOBS, _MOST_MISSES)
                yield from self._start_waits()
                yield from self._sweep()
                is_locating = self._unlocated and not misses
                poll_at = 0.0 if is_locating else monotonic() + _POLL_EVERY
            elif not (yield from self._start_waits()):
                has_polls = self._unlocated or self._polled or self._is_handler
                yield from self._wait(
                    min(poll_at if has_polls else math.inf, self._look_at, deadline)
                )
        yield from self._last_look()

    def _log_first_failure(self) -> _Steps:
        jobs = [job for job, _ in self._waits.values()] if _failing_jobs.may_look() else []
        failing = yield from self._look_for_failure(jobs)
        is_logged = bool(jobs) and _failing_jobs.report(jobs[0].unchecked(), failing)
        pause = _failing_jobs.next_pause((monotonic() - self._began) / 2)
        self._look_at = math.inf if is_logged else monotonic() + pause

    def _look_for_failure(
        self, jobs: list[StoredJob]
    ) -> Generator[BlockingCall, None, JobInfo | None]:
        """Looks up the next few unfinished jobs. Returns one that has failed, or else the first."""
        start = self._looks * _JOBS_IN_LOOK % max(len(jobs), 1)
        self._looks += 1
        found: list[JobInfo | None] = []
        for job in (jobs[start:] + jobs[:start])[:_JOBS_IN_LOOK]:
            native = job.unchecked()
            yield BlockingCall(
                partial(_failing_job, native), partial(_afailing_job, native), found.append
            )
            # The search among the parts of a workflow is too expensive to repeat.
            if (info := found[-1]) is None or info.parts or (info.error and not info.finished):
                return info or found[0]
        return next(iter(found), None)

    def _forget_parents_waits(self) -> None:
        if self._pid != os.getpid():
            self._pid, self._poll = os.getpid(), _native._outcome_poll()
            self._polled.update((handle, job) for handle, (job, _) in self._waits.items())
            self._waits, self._ended, self._wakeup = {}, deque(), Future()

    def _locate(
        self, most: int, most_misses: int
    ) -> Generator[BlockingCall | TaskHandle[Any], None, int]:
        """Looks for jobs that may not be at a node. Returns how many have not arrived there yet."""
        misses = 0
        places: list[StoredJob | bool] = []
        for _ in range(min(most, len(self._unlocated))):
            handle = self._unlocated.popleft()
            job, is_late = handle._job, monotonic() - self._began > _RELAY_TIME
            yield BlockingCall(
                partial(_locate, job, is_late), partial(_alocate, job, is_late), places.append
            )
            if isinstance(place := places.pop(), StoredJob):
                self._polled[handle] = place
            elif place:
                yield handle
            else:
                self._unlocated.append(handle)
                if (misses := misses + 1) >= most_misses:
                    break
        return misses

    def _start_waits(self) -> Generator[BlockingCall | TaskHandle[Any], None, bool]:
        """Takes the first polled jobs if many waits are free. Returns whether that has helped."""
        if not self._polled or len(self._waits) > _MOST_WAITS // 2 or monotonic() < self._waits_at:
            return False
        page = list(islice(self._polled, _MOST_WAITS - len(self._waits)))
        yield from self._fetch(page)  # A lookup of a finished job costs less than a wait.
        unfinished = [handle for handle in page if handle in self._polled]
        if len(unfinished) <= len(page) // 2 and len(unfinished) < len(self._polled):
            return True
        freshness = Freshness.now()
        for handle in unfinished:
            job = self._polled[handle]
            try:
                future = job.unchecked()._outcome_future()
            except _TRANSIENT:  # The polls find the job instead.
                return False
            self._waits[handle] = self._polled.pop(handle), future
            future.add_done_callback(partial(self._on_ended, handle, freshness))
        return True

    def _on_ended(self, handle: TaskHandle[Any], freshness: Freshness, _: Future[Any]) -> None:
        self._ended.append((handle, freshness.renewed()))
        with suppress(InvalidStateError):
            self._wakeup.set_result(None)

    def _take_ended(self) -> _Steps:
        handle, freshness = self._ended.popleft()
        if handle not in self._waits:
            return
        job, future = self._waits.pop(handle)
        if isinstance(future.exception(), _TRANSIENT):
            self._polled[handle], self._waits_at = job, monotonic() + _POLL_EVERY
            return
        read_ahead.hold({ref(job): future.result()}, freshness)
        yield handle

    def _sweep(self) -> _Steps:
        if not self._unswept:
            self._unswept.extend(self._polled)
        page: list[TaskHandle[Any]] = []
        while self._unswept and len(page) < MOST_JOBS:
            if (handle := self._unswept.popleft()) in self._polled:
                page.append(handle)
        yield from self._fetch(page)

    def _fetch(self, page: list[TaskHandle[Any]], is_last: bool = False) -> _Steps:
        """Yields the handles of the finished jobs among these polled jobs."""
        by_source: dict[object, list[TaskHandle[Any]]] = {}
        for handle in page:
            by_source.setdefault(self._polled[handle]._source, []).append(handle)
        for handles in by_source.values():
            natives = [self._polled[handle].unchecked() for handle in handles]
            found: dict[int, Any] = {}
            freshness = Freshness.now()
            left = math.inf if is_last else max(self._deadline - monotonic(), 0)
            seconds = min(left, _LONGEST_FETCH)
            fetch = partial(natives[0]._outcomes, natives, seconds, self._poll)
            yield BlockingCall(fetch, partial(_afetch, natives, seconds, self._poll), found.update)
            for index in sorted(found):
                job = self._polled.pop(handles[index])
                read_ahead.hold({ref(job): found.pop(index)}, freshness)
                yield handles[index]

    def _wait(self, until: float) -> _Steps:
        wakeup = self._wakeup = Future()
        if self._ended:
            return
        seconds = min(max(until - monotonic(), 0), 3600)
        if not (self._is_handler and self._waits):
            yield BlockingCall(
                partial(wait_for_futures, [wakeup], seconds), partial(_await, wakeup, seconds)
            )
            return
        # Only a wait for one job lends the handler's concurrency slot.
        handle, (job, future) = next(iter(self._waits.items()))
        ended: list[bool] = []
        native = job.unchecked()
        yield BlockingCall(
            partial(_lend, native, seconds), partial(_alend, native, seconds), ended.append
        )
        if ended.pop():
            del self._waits[handle]
            future.cancel()
            yield handle

    def _last_look(self) -> _Steps:
        self._forget_parents_waits()
        # An async fetch that has run out of time may still hold the old poll on its thread.
        self._poll = _native._outcome_poll()
        while self._ended:
            yield from self._take_ended()
        yield from self._locate(len(self._unlocated), len(self._unlocated))
        self._polled.update((handle, job) for handle, (job, _) in self._waits.items())
        handles = list(self._polled)
        for first in range(0, len(handles), MOST_JOBS):
            count, began = len(self._polled), monotonic()
            yield from self._fetch(handles[first : first + MOST_JOBS], is_last=True)
            if len(self._polled) == count and monotonic() - began >= _LONGEST_FETCH:
                return  # The node does not answer.
        self.unfinished = yield from self._look_for_failure(list(self._polled.values()))


def _locate(job: JobRef, is_late: bool) -> StoredJob | bool:
    try:
        return job.locate(is_late) or False
    except (JobFailed, NotFound):
        return True


async def _alocate(job: JobRef, is_late: bool) -> StoredJob | bool:
    try:
        return await job.alocate(is_late) or False
    except (JobFailed, NotFound):
        return True


def _failing_job(job: JobHandle) -> JobInfo | None:
    """The blocking form of `failing_job()` in aio/_waits.py."""
    with suppress(Error):
        info = job.info(_LONGEST_FETCH)
        return job._failing_part(info) or info
    return None


async def _afailing_job(job: JobHandle) -> JobInfo | None:
    from ..aio._waits import failing_job  # noqa: PLC0415 - asyncio is slow to import

    return await failing_job(job)


async def _afetch(jobs: list[JobHandle], seconds: float, poll: object) -> dict[int, Any]:
    from ..aio._waits import job_outcomes  # noqa: PLC0415 - asyncio is slow to import

    return await job_outcomes(jobs, seconds, poll)


async def _await(future: Future[None], seconds: float) -> None:
    from ..aio._calls import Deadline, when_done  # noqa: PLC0415 - asyncio is slow to import

    await Deadline(seconds).wait(when_done(future))


def _lend(job: JobHandle, seconds: float) -> bool:
    """Returns whether the job has finished in time."""
    try:
        job._wait(seconds)
    except (NotFound, Timeout, Unreachable) as error:
        if isinstance(error, Unreachable):  # A client without a connection fails at once.
            sleep(seconds)
        return isinstance(error, NotFound)
    return True


async def _alend(job: JobHandle, seconds: float) -> bool:
    from ..aio._waits import job_result  # noqa: PLC0415 - asyncio is slow to import

    try:
        await job_result(job, seconds, job._outcome_future())
    except (Timeout, Unreachable):
        return False
    return True
