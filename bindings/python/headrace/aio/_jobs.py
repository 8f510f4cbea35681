"""The async forms of `Jobs`, `JobHandle` and `RunningJob`."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypeVar, overload

from .. import _headrace
from .._headrace import Invalid, JobInfo, NotFound, Unreachable
from .._job_context import job_of_async_task
from .._reports import Tally, WorkflowCounts
from .._types import JobFilter, JobOptions, JobSpec, Level, Params, Payload, Seconds, StopReason
from .._workflow_spec import WorkflowSpec
from ._attempt import Attempt
from ._calls import Deadline, blocking, forwarded, pooled, reading, without_thread
from ._order import in_order
from ._waits import job_info, job_result

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")


class RunningJob:
    """A `headrace.RunningJob` for an `async def` handler. Only `keep()` is awaited."""

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt
        self._sync = attempt.job

    def __repr__(self) -> str:
        return repr(self._sync).replace("headrace.", "headrace.aio.", 1)

    @property
    def id(self) -> str:
        return self._sync.id

    @property
    def topic(self) -> str:
        return self._sync.topic

    @property
    def params(self) -> dict[str, Any]:
        return self._sync.params

    @property
    def payload(self) -> memoryview:
        return self._sync.payload

    @property
    def attempt(self) -> int:
        return self._sync.attempt

    @property
    def is_last_attempt(self) -> bool:
        return self._sync.is_last_attempt

    @property
    def deliveries(self) -> int:
        return self._sync.deliveries

    @property
    def stopping(self) -> bool:
        return self._sync.stopping

    @property
    def stop_reason(self) -> StopReason | None:
        return self._sync.stop_reason

    @property
    def _stop_reason(self) -> StopReason | None:
        return self._sync._stop_reason

    @property
    def added(self) -> datetime:
        return self._sync.added

    @property
    def key(self) -> str | None:
        return self._sync.key

    @property
    def last_error(self) -> str | None:
        return self._sync.last_error

    @property
    def headers(self) -> dict[str, str]:
        return self._sync.headers

    @property
    def kept(self) -> dict[str, Any]:
        return self._sync.kept

    json = forwarded(_headrace.RunningJob.json)
    progress = forwarded(_headrace.RunningJob.progress)
    log = forwarded(_headrace.RunningJob.log)
    publish = forwarded(_headrace.RunningJob.publish)
    add = forwarded(_headrace.RunningJob.add)
    add_workflow = forwarded(_headrace.RunningJob.add_workflow)
    parts = forwarded(_headrace.RunningJob.parts)

    def mark_complete(self) -> None:
        """Declares that the work is done, like `headrace.RunningJob.mark_complete()`."""
        self._sync.mark_complete()

    def _may_have_left_work(self, has_result: bool, /) -> bool:
        return self._sync._may_have_left_work(has_result)

    async def keep(self, name: str, value: Any, timeout: Seconds = 5.0) -> bool:
        """Saves a checkpoint like `headrace.RunningJob.keep()`."""
        return await self._attempt.keep(name, value, timeout)


class _JobInTest(RunningJob):
    """Wraps the stand-in that `AppTester` gives to a task."""

    def __init__(self, job: _headrace.RunningJob) -> None:
        self._sync = job
        for name in "json", "progress", "log", "publish", "add", "add_workflow", "parts":
            setattr(self, name, getattr(job, name))

    async def keep(self, name: str, value: Any, timeout: Seconds = 5.0) -> bool:
        return self._sync.keep(name, value, timeout)


@overload
def current_job() -> RunningJob: ...
@overload
def current_job(*, default: T) -> RunningJob | T: ...
def current_job(*, default: Any = ...) -> Any:
    """Returns the job that the calling `async def` handler or task runs.

    Anywhere else, returns `default` if you pass one, and otherwise raises `Invalid`.
    """
    if (attempt := Attempt.current()) is not None:
        return RunningJob(attempt)
    if (job := job_of_async_task()) is not None and type(job) is not _headrace.RunningJob:
        return _JobInTest(job)
    if default is not ...:
        return default
    raise Invalid(
        "there is no current job, because the calling code is not an async job handler or "
        "task; in a regular function, use headrace.current_job()"
    )


class JobHandle:
    """A reference to a job. `await job` is short for `await job.result()`."""

    def __init__(self, sync: _headrace.JobHandle) -> None:
        self._sync = sync

    def __repr__(self) -> str:
        return f"<headrace.aio.JobHandle {self.id} {self.level}>"

    def __await__(self) -> Generator[Any, None, Any]:
        return job_result(self._sync).__await__()

    @property
    def id(self) -> str:
        return self._sync.id

    @property
    def level(self) -> Level:
        return self._sync.level

    @property
    def existed(self) -> bool:
        return self._sync.existed

    async def info(self, timeout: Seconds = 5.0) -> JobInfo:
        """Fetches the job's current state from its owner node."""
        return await job_info(self._sync, timeout)

    async def result(self, timeout: Seconds | None = None) -> Any:
        """Waits like `headrace.JobHandle.result()`. Cancelling the wait does not stop the job."""
        return await job_result(self._sync, timeout)

    async def stop(self, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        """Stops the job, like `headrace.Jobs.stop()`."""
        return await blocking(self._sync.stop, timeout, kill_after=kill_after)

    async def change(
        self, timeout: Seconds = 30.0, *, priority: int | None = None, run_now: bool = False
    ) -> bool:
        """Sets the job's priority or ends its delay, like `headrace.Jobs.change()`."""
        return await blocking(self._sync.change, timeout, priority=priority, run_now=run_now)

    async def retry(self, timeout: Seconds = 30.0) -> JobHandle:
        """Retries the job or its workflow, like `headrace.JobHandle.retry()`."""
        return JobHandle(await blocking(self._sync.retry, timeout))

    async def latest(self, timeout: Seconds = 30.0) -> JobHandle:
        """Returns the handle of the newest copy, like `headrace.JobHandle.latest()`."""
        return JobHandle(await reading(self._sync.latest, timeout))

    async def workflow_counts(self, timeout: Seconds = 30.0) -> WorkflowCounts:
        """Counts the workflow's jobs by state, like `headrace.JobHandle.workflow_counts()`."""
        return await reading(self._sync.workflow_counts, timeout)


class Jobs:
    """The async form of `headrace.Jobs`. Instead of `submit()`, run several `add()` at once."""

    def __init__(self, host: _headrace.Node | _headrace.Client) -> None:
        self._host = host
        self._sync = host.jobs

    async def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        *,
        timeout: Seconds | None = 30.0,
        **options: Unpack[JobOptions],
    ) -> JobHandle:
        """Adds a job like `headrace.Jobs.add()`. If you cancel the call, the job may be stored."""
        later = self._sync._add_later
        return JobHandle(
            await in_order(self._host, later, topic, params, payload, timeout=timeout, **options)
        )

    async def add_many(
        self, jobs: Iterable[JobSpec | Mapping[str, Any]], timeout: Seconds | None = 30.0
    ) -> list[JobHandle]:
        """Adds up to 100,000 jobs in one commit, either all or none."""
        added = await in_order(self._host, self._sync._add_many_later, list(jobs), timeout=timeout)
        return [JobHandle(one) for one in added]

    async def add_workflow(
        self, workflow: WorkflowSpec, timeout: Seconds | None = 30.0
    ) -> JobHandle:
        """Adds a workflow like `headrace.Jobs.add_workflow()`."""
        later = self._sync._add_workflow_later
        return JobHandle(await in_order(self._host, later, workflow, timeout=timeout))

    async def get(self, id: str, timeout: Seconds | None = 5.0) -> JobInfo:
        """Fetches a job's current state like `headrace.Jobs.get()`."""
        return await without_thread(self._sync._get_later, self._sync.get, id, timeout)

    async def handle(self, id: str, timeout: Seconds | None = None) -> JobHandle:
        """Returns the handle of an existing job like `headrace.Jobs.handle()`."""
        deadline = Deadline(0 if timeout is None else timeout)
        while True:
            try:
                await self.get(id)  # Keeps the wait for an offline owner node off the pool.
                return JobHandle(await blocking(self._sync.handle, id))
            except (NotFound, Unreachable):
                if not await deadline.pause():
                    raise

    payload = pooled(_headrace.Jobs.payload, only_reads=True)
    parts = pooled(_headrace.Jobs.parts, only_reads=True)
    find = pooled(_headrace.Jobs.find, only_reads=True)
    count = pooled(_headrace.Jobs.count, only_reads=True)

    @overload
    async def stop(
        self, id: str, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None
    ) -> bool: ...
    @overload
    async def stop(
        self,
        *,
        timeout: Seconds = 30.0,
        kill_after: Seconds | None = None,
        **filter: Unpack[JobFilter],
    ) -> Tally: ...
    async def stop(self, *args: Any, **kwargs: Any) -> Any:
        """Stops jobs like `headrace.Jobs.stop()`, which cancels their `async def` handlers."""
        return await blocking(self._sync.stop, *args, **kwargs)

    @overload
    async def change(
        self,
        id: str,
        timeout: Seconds = 30.0,
        *,
        priority: int | None = None,
        run_now: bool = False,
    ) -> bool: ...
    @overload
    async def change(
        self,
        *,
        timeout: Seconds = 30.0,
        priority: int | None = None,
        run_now: bool = False,
        **filter: Unpack[JobFilter],
    ) -> Tally: ...
    async def change(self, *args: Any, **kwargs: Any) -> Any:
        """Changes waiting jobs like `headrace.Jobs.change()`."""
        return await blocking(self._sync.change, *args, **kwargs)

    @overload
    async def remove(self, id: str, timeout: Seconds = 30.0) -> None: ...
    @overload
    async def remove(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally: ...
    async def remove(self, *args: Any, **kwargs: Any) -> Any:
        """Removes jobs like `headrace.Jobs.remove()`."""
        return await blocking(self._sync.remove, *args, **kwargs)

    @overload
    async def retry(self, id: str, timeout: Seconds = 30.0) -> JobHandle: ...
    @overload
    async def retry(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally: ...
    async def retry(self, *args: Any, **kwargs: Any) -> Any:
        """Adds new copies of finished jobs like `headrace.Jobs.retry()`."""
        retried = await blocking(self._sync.retry, *args, **kwargs)
        return JobHandle(retried) if isinstance(retried, _headrace.JobHandle) else retried
