"""Lets a loop over `result()` fetch the outcomes of many jobs in one round trip.

The jobs that a thread enqueues form a chain of weak references. A thread that asks for one result
also fetches the outcomes of the next jobs in the chain. Their number follows the number of outcomes
that the thread has used, so a program that reads only some handles causes few lookups.

A finished job never changes, but it can be removed. So an outcome is used once, and only while it
is fresh. Each thread has its own state, so there is no lock that a fork could copy.
"""

from __future__ import annotations

from _thread import _local
from time import monotonic
from typing import Any, NamedTuple
from weakref import ref

from .._headrace import JobFailed, JobHandle, _removal_calls

MOST_JOBS = 256
"""The most jobs in one fetch. With results of up to 16 KiB, a thread holds about 4 MiB at most."""
_LONGEST_FETCH = 0.1
"""The seconds for which the caller's own result may wait for the outcomes of other jobs."""
_FRESH_FOR = 0.25
_FEWEST_JOBS = 4
_MOST_SKIPS = 15

UNKNOWN: Any = ...
"""Stands for an outcome that only `JobHandle.result()` can provide, such as a large result."""


class Freshness(NamedTuple):
    """Tells whether outcomes that were read at one time may still be used."""

    expires: float
    removal_calls: int

    @classmethod
    def now(cls) -> Freshness:
        """Call this before asking the node, so that a removal during the call counts too."""
        return cls(monotonic() + _FRESH_FOR, _removal_calls())

    def renewed(self) -> Freshness:
        """Returns the freshness of the answer to a wait, which may have begun long ago."""
        return Freshness(monotonic() + _FRESH_FOR, self.removal_calls)

    def holds(self) -> bool:
        return monotonic() < self.expires and _removal_calls() == self.removal_calls


class ChainedJob:
    """A job that knows the next job which its thread has enqueued, while that job has a handle."""

    _source: object
    _handle: JobHandle | None
    _next: ref[ChainedJob] | None = None

    def following(self) -> ChainedJob | None:
        return None if self._next is None else self._next()


class ReadAhead(_local):
    """The chain's end and the fetched outcomes of one thread. See jobs/outcomes.h for outcomes."""

    def __init__(self) -> None:
        self._newest: ref[ChainedJob] | None = None
        self._outcomes: dict[ref[ChainedJob], Any] = {}
        self._freshness = Freshness(0, 0)
        self._used = 0  # The outcomes of the latest fetch that were used.
        self._is_judged = True
        self._backoff = 0
        self._skips = 0
        self._is_fetching = False  # Other coroutines of the thread do not fetch meanwhile.

    def append(self, job: ChainedJob) -> None:
        previous = None if self._newest is None else self._newest()
        self._newest = link = ref(job)
        if previous is not None and previous._source is job._source:
            previous._next = link

    def take(self, job: ChainedJob) -> Any:
        """Returns the job's result, raises its `JobFailed`, or returns `UNKNOWN`."""
        outcomes = self._outcomes
        if not outcomes:
            return UNKNOWN
        if not self._freshness.holds():
            outcomes.clear()
            return UNKNOWN
        key = ref(job)
        if outcomes.get(key, UNKNOWN) is UNKNOWN:
            return UNKNOWN
        self._used += 1
        if isinstance(outcomes[key], JobFailed):
            raise outcomes.pop(key)  # A variable would form a cycle with the traceback.
        return outcomes.pop(key)

    def _plan(self, job: ChainedJob) -> dict[ref[ChainedJob], JobHandle]:
        """Returns the jobs to fetch, beginning with `job`. Empty if a fetch is not worthwhile."""
        if self._is_fetching or (following := job.following()) is None:
            return {}
        if ref(following) in self._outcomes or ref(job) in self._outcomes:
            return {}
        if not self._is_judged:
            self._is_judged = True
            self._backoff = 0 if self._used > 1 else min(2 * self._backoff + 1, _MOST_SKIPS)
            self._skips = self._backoff
        if self._skips > 0:
            self._skips -= 1
            return {}
        count = min(_FEWEST_JOBS + 2 * self._used, MOST_JOBS)
        self._used, self._is_judged = 0, False
        jobs: dict[ref[ChainedJob], JobHandle] = {}
        each: ChainedJob | None = job
        while each is not None and each._handle is not None and len(jobs) < count:
            jobs[ref(each)] = each._handle
            each = each.following()
        return jobs

    def hold(self, outcomes: dict[ref[ChainedJob], Any], freshness: Freshness) -> None:
        """Replaces the outcomes that the thread holds."""
        self._outcomes, self._freshness = outcomes, freshness

    def fetch(self, job: ChainedJob, timeout: float | None) -> bool:
        """Fetches the outcomes of `job` and of the next jobs, if that is worthwhile."""
        if timeout == 0 or not (jobs := self._plan(job)):
            return False
        keys, handles, freshness = list(jobs), list(jobs.values()), Freshness.now()
        found = handles[0]._outcomes(handles, _time_to_fetch(timeout))
        self.hold({keys[index]: outcome for index, outcome in found.items()}, freshness)
        return True

    async def afetch(self, job: ChainedJob, timeout: float | None) -> bool:
        if timeout == 0 or not (jobs := self._plan(job)):
            return False
        from ..aio._waits import job_outcomes  # noqa: PLC0415 - asyncio is slow to import

        keys, handles, freshness = list(jobs), list(jobs.values()), Freshness.now()
        self._is_fetching = True
        try:
            found = await job_outcomes(handles, _time_to_fetch(timeout))
        finally:
            self._is_fetching = False
        self.hold({keys[index]: outcome for index, outcome in found.items()}, freshness)
        return True


def _time_to_fetch(timeout: float | None) -> float:
    return _LONGEST_FETCH if timeout is None else min(timeout, _LONGEST_FETCH)


read_ahead = ReadAhead()
