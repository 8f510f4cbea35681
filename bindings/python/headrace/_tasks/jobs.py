"""Finds a task's job and waits for it, on behalf of a `TaskHandle`."""

from __future__ import annotations

from time import monotonic
from typing import TYPE_CHECKING, Any, Literal, Protocol

from .._headrace import Invalid, JobHandle, RunningJob
from .._job_context import running
from .._types import Seconds
from .read_ahead import UNKNOWN, ChainedJob, read_ahead

if TYPE_CHECKING:
    from .._headrace import Client, Node
    from .._reports import WorkflowCounts
    from .._task_info import TaskInfo


class ClientSource(Protocol):
    """Provides the connection to a node. It may connect at the first use, and again later."""

    @property
    def client(self) -> Client | Node: ...


class JobRef(Protocol):
    """A reference to a job in a store, an outbox table or a test. It does not decode results."""

    id: str
    existed: bool

    def result(self, timeout: float | None) -> Any: ...
    async def aresult(self, timeout: float | None) -> Any: ...
    def info(self, timeout: Seconds) -> TaskInfo: ...
    async def ainfo(self, timeout: Seconds) -> TaskInfo: ...
    def stop(self, timeout: Seconds, kill_after: Seconds | None) -> bool: ...
    def change(self, timeout: Seconds, priority: int | None, run_now: bool) -> bool: ...
    def retry(self, timeout: Seconds) -> JobRef: ...
    def latest(self, timeout: Seconds) -> JobRef: ...
    def workflow_counts(self, timeout: Seconds) -> WorkflowCounts: ...

    def locate(self, is_late: bool) -> StoredJob | Literal[True] | None:
        """Returns the job at its node, `True` if it has finished elsewhere, or `None` for not yet.

        `is_late` says that the job should have arrived by now. If the job will never arrive, raises
        what `result()` raises.
        """

    async def alocate(self, is_late: bool) -> StoredJob | Literal[True] | None: ...


class StoredJob(ChainedJob):
    """A job in the store of a node."""

    _source: ClientSource

    def __init__(self, source: ClientSource, id: str, handle: JobHandle | None = None) -> None:
        self.id = id
        self.existed = handle is not None and handle.existed
        self._source = source
        self._handle = handle
        if handle is not None:
            read_ahead.append(self)

    def result(self, timeout: float | None) -> Any:
        if (result := read_ahead.take(self)) is not UNKNOWN:
            return result
        began = monotonic()
        if read_ahead.fetch(self, timeout):
            if (result := read_ahead.take(self)) is not UNKNOWN:
                return result
            timeout = _time_left(timeout, began)
        return self.find().result(timeout)

    async def aresult(self, timeout: float | None) -> Any:
        if (result := read_ahead.take(self)) is not UNKNOWN:
            return result
        began = monotonic()
        if await read_ahead.afetch(self, timeout):
            if (result := read_ahead.take(self)) is not UNKNOWN:
                return result
            timeout = _time_left(timeout, began)
        from ..aio._waits import job_result  # noqa: PLC0415 - asyncio is slow to import

        return await job_result(await self._afind(), timeout)

    def info(self, timeout: Seconds) -> TaskInfo:
        from .._task_info import task_info  # noqa: PLC0415 - dataclasses is slow to import

        return task_info(self._source.client.jobs.get(self.id, timeout))

    async def ainfo(self, timeout: Seconds) -> TaskInfo:
        from .._task_info import task_info  # noqa: PLC0415 - dataclasses is slow to import
        from ..aio._jobs import Jobs  # noqa: PLC0415

        return task_info(await Jobs(self._source.client).get(self.id, timeout))

    def stop(self, timeout: Seconds, kill_after: Seconds | None) -> bool:
        return self._source.client.jobs.stop(self.id, timeout, kill_after=kill_after)

    def change(self, timeout: Seconds, priority: int | None, run_now: bool) -> bool:
        jobs = self._source.client.jobs
        return jobs.change(self.id, timeout, priority=priority, run_now=run_now)

    def retry(self, timeout: Seconds) -> JobRef:
        return StoredJob(self._source, self._named().retry(timeout).id)

    def latest(self, timeout: Seconds) -> JobRef:
        return StoredJob(self._source, self._named().latest(timeout).id)

    def workflow_counts(self, timeout: Seconds) -> WorkflowCounts:
        return self._named().workflow_counts(timeout)

    def _named(self) -> JobHandle:
        """A root's ID still names its workflow after that root has left the history."""
        return self._source.client.jobs._unchecked_handle(self.id)

    def locate(self, is_late: bool) -> StoredJob:
        return self

    async def alocate(self, is_late: bool) -> StoredJob:
        return self

    def unchecked(self) -> JobHandle:
        """Unlike `find()`, asks no node, and so reads no result."""
        return self._handle or self._named()

    def find(self) -> JobHandle:
        """Asks the node only at the first call, and only if the job came without a handle."""
        if self._handle is None:
            self._handle = self._source.client.jobs.handle(self.id)
        return self._handle

    async def _afind(self) -> JobHandle:
        from ..aio._calls import blocking  # noqa: PLC0415 - asyncio is slow to import

        return self._handle or await blocking(self.find)


def _time_left(timeout: float | None, began: float) -> float | None:
    return None if timeout is None else max(began + timeout - monotonic(), 0)


class FollowUpJob:
    """A job that is stored when its parent, the job that enqueued it, succeeds."""

    existed = False

    def __init__(self, job: JobRef, parent: RunningJob, unique_topic: str | None) -> None:
        """`unique_topic` is the job's topic if the job has a `unique` key."""
        self.id = job.id
        self._job = job
        self._parent = parent
        self._unique_topic = unique_topic

    def refuse_if_duplicate_is_possible(self, attribute: str) -> None:
        """Call this when the program relies on `id` or `existed`."""
        if self._unique_topic is not None:
            raise Invalid(
                f"cannot read `{attribute}` of a job at {self._unique_topic} that a task has "
                "enqueued with a unique key: whether that job is a duplicate is known only when "
                "the task succeeds; enqueue with using(now=True) to get the key's holder"
            )

    def result(self, timeout: float | None) -> Any:
        self._refuse_wait_in_parent()
        return self._job.result(timeout)

    async def aresult(self, timeout: float | None) -> Any:
        self._refuse_wait_in_parent()
        return await self._job.aresult(timeout)

    def info(self, timeout: Seconds) -> TaskInfo:
        return self._pending() if self._in_parent() else self._job.info(timeout)

    async def ainfo(self, timeout: Seconds) -> TaskInfo:
        return self._pending() if self._in_parent() else await self._job.ainfo(timeout)

    def stop(self, timeout: Seconds, kill_after: Seconds | None) -> bool:
        return self._job.stop(timeout, kill_after)

    def change(self, timeout: Seconds, priority: int | None, run_now: bool) -> bool:
        return self._job.change(timeout, priority, run_now)

    def retry(self, timeout: Seconds) -> JobRef:
        return self._job.retry(timeout)

    def latest(self, timeout: Seconds) -> JobRef:
        return self._job.latest(timeout)

    def workflow_counts(self, timeout: Seconds) -> WorkflowCounts:
        return self._job.workflow_counts(timeout)

    def locate(self, is_late: bool) -> StoredJob | Literal[True] | None:
        self._refuse_wait_in_parent()
        return self._job.locate(is_late)

    async def alocate(self, is_late: bool) -> StoredJob | Literal[True] | None:
        self._refuse_wait_in_parent()
        return await self._job.alocate(is_late)

    def _in_parent(self) -> bool:
        current = running.get()
        return current is not None and current[0] is self._parent

    def _pending(self) -> TaskInfo:
        from .._task_info import TaskInfo  # noqa: PLC0415 - dataclasses is slow to import

        why = f"it is stored when job {self._parent.id} succeeds"
        return TaskInfo(self.id, "PENDING", why=why)

    def _refuse_wait_in_parent(self) -> None:
        if self._in_parent():
            raise Invalid(
                f"cannot wait for job {self.id}, because it is stored only when the running job "
                "succeeds; to use its result, return a workflow from the task, as in "
                "`return task.bind(...).then(next_task)`"
            )
