"""`app.client` in a test: an isolated node whose `jobs` also covers the collected jobs."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from typing import Any

from .._headrace import Invalid, Node, NotFound, _to_seconds
from .._reports import JobList, JobParts
from .._tasks.jobs import JobRef
from .._types import Seconds
from ._job import QueuedJob, as_result, as_stored
from ._store import MemoryStore

_COPIED_OPTIONS = ("key", "tags", "title", "priority", "max_attempts", "correlation_id", "headers")
_FAILED = ("GIVEN_UP", "ERROR")


class IsolatedNode(Node):
    collected: CollectedJobs

    @property
    def jobs(self) -> Any:
        return self.collected


class CollectedJobs:
    """Has the methods of Jobs. Calls that concern no collected job go to `real`.

    A second node, which runs nothing, gets a copy of each collected job. That node evaluates topic
    patterns and selectors, and gives the attributes of JobInfo that never change.
    """

    def __init__(
        self,
        real: Any,
        store: MemoryStore,
        find: Callable[[str], JobRef],
        open_node: Callable[[], Node],
    ) -> None:
        self._real = real
        self._store = store
        self._find = find
        self._open_node = open_node
        self._copies: Node | None = None
        self._copied: set[str] = set()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)

    def get(self, id: str, timeout: Seconds = 5.0) -> Any:
        job = self._collected(id)
        return self._real.get(id, timeout) if job is None else self._info(job)

    def handle(self, id: str, timeout: Seconds | None = None) -> Any:
        job = self._collected(id)
        return self._real.handle(id, timeout) if job is None else self._handle(job)

    def payload(self, id: str, timeout: Seconds = 30.0) -> Any:
        return job._payload if (job := self._collected(id)) else self._real.payload(id, timeout)

    def parts(self, id: str, timeout: Seconds = 30.0) -> Any:
        if (job := self._collected(id)) is None:
            return self._real.parts(id, timeout)
        if job._wait is None:
            raise Invalid(f"job {job.id} has no parts")
        return job._part_reader()

    def find(
        self,
        state: Any = None,
        topic: str | None = None,
        limit: int = 100,
        timeout: Seconds = 5.0,
        *,
        newest: bool = False,
        after: str | None = None,
        **criteria: Any,
    ) -> JobList:
        """The first page also has the collected jobs."""
        page: JobList = self._real.find(
            state, topic, limit, timeout, newest=newest, after=after, **criteria
        )
        if after is None:
            jobs = self._matching({"state": state, "topic": topic, **criteria})
            page += map(self._info, (jobs[::-1] if newest else jobs)[: limit - len(page)])
        return page

    def count(self, *, timeout: Seconds = 30.0, **filter: Any) -> Any:
        return _plus(self._real.count(timeout=timeout, **filter), len(self._matching(filter)))

    def stop(
        self,
        id: str | None = None,
        timeout: Seconds = 30.0,
        *,
        kill_after: Seconds | None = None,
        **filter: Any,
    ) -> Any:
        if not filter and (job := self._collected(id)):
            return self._store.stop(job, "STOPPED", kill_after)
        outcome = self._real.stop(id, timeout=timeout, kill_after=kill_after, **filter)
        if id is not None:
            return outcome
        jobs = [job for job in self._matching(filter) if job._finished is None]
        return _plus(outcome, sum(self._store.stop(job, "STOPPED") for job in jobs))

    def change(
        self,
        id: str | None = None,
        timeout: Seconds = 30.0,
        *,
        priority: int | None = None,
        run_now: bool = False,
        **filter: Any,
    ) -> Any:
        if not filter and (job := self._collected(id)):
            return self._store.change(job, priority, run_now)
        outcome = self._real.change(id, timeout, priority=priority, run_now=run_now, **filter)
        if id is not None:
            return outcome
        jobs = self._matching(filter)
        if priority is None:
            jobs = [
                job for job in jobs if job.options.get("delay") or job.options.get("not_before")
            ]
        return _plus(outcome, sum(self._store.change(job, priority, run_now) for job in jobs))

    def remove(self, id: str | None = None, timeout: Seconds = 30.0, **filter: Any) -> Any:
        if not filter and (job := self._collected(id)):
            return self._store.remove(job)
        outcome = self._real.remove(id, timeout=timeout, **filter)
        if id is not None:
            return outcome
        jobs = self._matching(filter)
        for job in jobs:
            self._store.remove(job)
        return _plus(outcome, len(jobs))

    def retry(self, id: str | None = None, timeout: Seconds = 30.0, **filter: Any) -> Any:
        if not filter and (job := self._collected(id)):
            return self._handle(self._store.retry_one(job))
        outcome = self._real.retry(id, timeout=timeout, **filter)
        if id is not None:
            return outcome
        jobs = self._matching(filter | {"state": filter.get("state") or "GIVEN_UP"})
        jobs = [job for job in jobs if job._finished is not None and not _is_successful_parent(job)]
        # The retry of a parent also retries parts that come later in the list.
        ids = [self._store.retry(job).id for job in jobs if job._retried_as is None]
        tally = _plus(outcome, len(ids))
        tally.ids = [*outcome.ids, *ids]
        return tally

    def _collected(self, id: object) -> QueuedJob | None:
        try:
            return self._store.get(str(id).replace("-", "").lower())
        except NotFound:
            return None

    def _handle(self, job: QueuedJob) -> _Handle:
        return _Handle(self._find(job.id), lambda: self._info(job), self.handle)

    def _info(self, job: QueuedJob) -> Any:
        return _Info(job, self._copy([job]).get(job.id))

    def _copy(self, jobs: list[QueuedJob]) -> Any:
        self._copies = self._copies or self._open_node()
        for job in jobs:
            if job.id not in self._copied:
                options = {
                    name: job.options[name] for name in _COPIED_OPTIONS if name in job.options
                }
                params = job._sent_params if job._payload else job.params
                self._copies.jobs.add(job.topic, params, id=job.id, level="os", **options)
                self._copied.add(job.id)
        return self._copies.jobs

    def _matching(self, filter: dict[str, Any]) -> list[QueuedJob]:
        if not (jobs := self._store.all()):
            return []
        fixed = {name: filter.get(name) for name in ("topic", "where", "key", "tag")}
        if (tag := fixed["tag"] or "").startswith("workflow:"):  # No job stores this tag.
            jobs = [job for job in jobs if job._workflow == tag.removeprefix("workflow:")]
            fixed["tag"] = None
        copies, cursor = self._copy(jobs), None
        ids: set[str] = set()
        while True:
            page = copies.find(limit=10_000, after=cursor, **fixed)
            ids.update(each.id for each in page)
            if (cursor := page.cursor) is None:
                return [job for job in jobs if job.id in ids and _matches(job, filter)]


def _matches(job: QueuedJob, filter: dict[str, Any]) -> bool:
    is_retried = job._retried_as is not None
    tests: dict[str, Callable[[Any], bool]] = {
        "state": lambda state: job.state in ([state] if isinstance(state, str) else state),
        "queue": lambda queue: queue == (job.options.get("queue") or "default"),
        "since": lambda time: job._added >= time,
        "until": lambda time: job._added < time,
        "min_attempts": lambda count: job._info().attempt >= count,
        "max_attempts": lambda count: job._info().attempt <= count,
        "failed": lambda failed: not failed or (job.state in _FAILED and not is_retried),
        "retried": lambda retried: retried == is_retried,
        "worker": lambda _: False,
        "credential": lambda _: False,
        "tenant": lambda _: False,
    }
    return all(test(filter[name]) for name, test in tests.items() if filter.get(name) is not None)


def _is_successful_parent(job: QueuedJob) -> bool:
    return job._wait is not None and job.state == "SUCCEEDED"


def _count_parts(job: QueuedJob) -> JobParts | None:
    if job._wait is None:
        return None
    states = [part.state for part in job._wait.parts if part._finished]
    succeeded = states.count("SUCCEEDED")
    return JobParts(len(job._wait.parts), succeeded, len(states) - succeeded)


def _plus(tally: Any, count: int) -> Any:
    total = type(tally)(tally + count)
    vars(total).update(vars(tally))
    return total


class _Info:
    """Has the members of JobInfo."""

    def __init__(self, job: QueuedJob, unchanging: Any) -> None:
        status = job._info()
        self._unchanging = unchanging
        self._current = {
            name: getattr(status, name)
            for name in ("state", "attempt", "progress", "added", "started", "finished", "why")
        } | {
            "queue": job.options.get("queue") or "default",
            "unique": job.options.get("unique"),
            "priority": unchanging.priority
            if (own := job.options.get("priority")) is None
            else own,
            "level": job.options.get("level") or "disk",
            "result": as_result(job._result),
            "error": job.error or "",
            "deliveries": job._deliveries,
            "log": copy(job.log),
            "kept": as_stored(job.kept),
            "stopping": job._stop_as is not None and job.state == "ACTIVE",
            "retried_as": job._retried_as,
            "workflow": job._workflow,
            "parent": job._parent and job._parent.id,
            "parts": _count_parts(job),
        }

    def __getattr__(self, name: str) -> Any:
        return self._current[name] if name in self._current else getattr(self._unchanging, name)

    def to_dict(self) -> dict[str, Any]:
        progress = self.progress and vars(self.progress) | {"total": self.progress.total or 0}
        changed = self._current | {"error": self.error or None, "progress": progress}
        changed["parts"] = self.parts and vars(self.parts)
        return {name: changed.get(name, old) for name, old in self._unchanging.to_dict().items()}


class _Handle:
    """Has the ID and the methods of JobHandle, except `future()`."""

    existed = False

    def __init__(self, job: JobRef, info: Callable[[], Any], find: Callable[[str], Any]) -> None:
        self.id = job.id
        self._job = job
        self._info = info
        self._find = find

    def info(self, timeout: Seconds = 5.0) -> Any:
        return self._info()

    def result(self, timeout: Seconds | None = None) -> Any:
        return self._job.result(None if timeout is None else _to_seconds(timeout, "timeout"))

    def stop(self, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        return self._job.stop(timeout, kill_after)

    def change(
        self, timeout: Seconds = 30.0, *, priority: int | None = None, run_now: bool = False
    ) -> bool:
        return self._job.change(timeout, priority, run_now)

    def retry(self, timeout: Seconds = 30.0) -> Any:
        return self._find(self._job.retry(timeout).id)

    def latest(self, timeout: Seconds = 30.0) -> Any:
        return self._find(self._job.latest(timeout).id)

    def workflow_counts(self, timeout: Seconds = 30.0) -> Any:
        return self._job.workflow_counts(timeout)
