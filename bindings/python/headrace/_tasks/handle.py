"""The handle of a task's job."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from .._headrace import Invalid, NotFound, Unreachable, _to_seconds
from .._job_context import job_of_async_task
from .._types import Seconds
from .celery_names import missing_attribute
from .jobs import FollowUpJob

if TYPE_CHECKING:
    from .._reports import WorkflowCounts
    from .._task_info import TaskInfo
    from .._values import Signature
    from .jobs import JobRef

T = TypeVar("T")
R_co = TypeVar("R_co", covariant=True)


class TaskHandle(Generic[R_co]):
    """A reference to a task's job, whose type parameter is the type of the result.

    `await handle` waits for the result. If the handle comes from a call with `db=`, it reads the
    outbox table through that connection, so use it on the same thread while the connection is open.
    """

    def __init__(
        self, job: JobRef, signature: Signature | Callable[[str], Signature | None] | None
    ) -> None:
        self._job = job
        # If the job's task is not known yet, this is a function that looks up the job's topic.
        self._signature = signature

    def __repr__(self) -> str:
        return f"<headrace.TaskHandle {self._job.id}>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "TaskHandle", name)

    @property
    def id(self) -> str:
        """The job's ID, with which `App.job()` finds the job in any process.

        Raises `Invalid` if a task has enqueued the job with `unique`, because the job may turn out
        to be a duplicate. With `now=True`, you get the ID of the key's holder instead.
        """
        self._refuse_unknown_duplicate("id")
        return self._job.id

    @property
    def existed(self) -> bool:
        """Whether `enqueue()` returned an earlier job because of `unique`.

        It is always `False` for a job that commits with a transaction. Raises `Invalid` like `id`.
        """
        self._refuse_unknown_duplicate("existed")
        return self._job.existed

    def result(self, timeout: Seconds | None = None) -> R_co:
        """Waits for the job to finish, and returns the result as the type that the task declares.

        A loop over handles in the order of enqueueing fetches many results in one round trip.

        Do not wait in a task, because a deploy or a crash repeats the task. Return a `Workflow`
        instead. A task that does wait lends its concurrency slot meanwhile.

        Raises:
            JobFailed: The job did not succeed.
            Timeout: The job has not finished. It is not stopped.
            NotFound: The job is no longer retained, its transaction was rolled back, or a task has
                enqueued it as a duplicate (see `id`).
            Invalid: The calling task has enqueued the job without `now=True`, the calling task is
                async, or the result does not match the task's return annotation.
        """
        if job_of_async_task() is not None:
            raise Invalid(
                f"result() would block the loop of all async tasks, so job {self._job.id} might "
                "never run; in an async task, use `await job` or `await job.aresult(timeout)`"
            )
        try:
            plain = self._job.result(_time_to_wait(timeout))
        except NotFound as error:
            self._explain(error)
            raise
        if callable(self._signature):
            return self._decode(plain, self._signature(self.info().topic or ""))
        return self._decode(plain, self._signature)

    async def aresult(self, timeout: Seconds | None = None) -> R_co:
        """The async form of `result()`. Cancelling the wait does not stop the job."""
        try:
            plain = await self._job.aresult(_time_to_wait(timeout))
        except NotFound as error:
            self._explain(error)
            raise
        if callable(self._signature):
            return self._decode(plain, self._signature((await self.ainfo()).topic or ""))
        return self._decode(plain, self._signature)

    def __await__(self) -> Generator[Any, None, R_co]:
        return self.aresult().__await__()

    def info(self, timeout: Seconds = 5.0) -> TaskInfo:
        """Fetches the job's current status, or raises `NotFound`."""
        try:
            return self._job.info(_to_seconds(timeout, "timeout"))
        except NotFound as error:
            self._explain(error)
            raise

    async def ainfo(self, timeout: Seconds = 5.0) -> TaskInfo:
        """The async form of `info()`."""
        try:
            return await self._job.ainfo(_to_seconds(timeout, "timeout"))
        except NotFound as error:
            self._explain(error)
            raise

    def stop(self, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        """Stops the job like `Jobs.stop()`, and kills its task if that outlasts `kill_after`.

        Returns `False` if the job had already finished in another state. Raises `NotFound` if no
        node has the job, which includes a job whose state is still `"PENDING"`.
        """
        return self._control(self._job.stop, timeout, kill_after)

    async def astop(self, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        """The async form of `stop()`."""
        return await self._acontrol(self._job.stop, timeout, kill_after)

    def change(
        self, timeout: Seconds = 30.0, *, priority: int | None = None, run_now: bool = False
    ) -> bool:
        """Sets the job's priority or ends its delay, like `Jobs.change()`.

        Returns `False` if the job is not waiting. Raises `NotFound` as `stop()` does.
        """
        return self._control(self._job.change, timeout, priority, run_now)

    async def achange(
        self, timeout: Seconds = 30.0, *, priority: int | None = None, run_now: bool = False
    ) -> bool:
        """The async form of `change()`."""
        return await self._acontrol(self._job.change, timeout, priority, run_now)

    def retry(self, timeout: Seconds = 30.0) -> TaskHandle[R_co]:
        """Retries the job or its workflow like `Jobs.retry()`, and returns the copy's handle."""
        return TaskHandle(self._control(self._job.retry, timeout), self._signature)

    async def aretry(self, timeout: Seconds = 30.0) -> TaskHandle[R_co]:
        """The async form of `retry()`."""
        return TaskHandle(await self._acontrol(self._job.retry, timeout), self._signature)

    def latest(self, timeout: Seconds = 30.0) -> TaskHandle[R_co]:
        """Returns the handle of the newest copy that retries have made, or else of this job.

        Raises `NotFound` as `stop()` does.
        """
        return TaskHandle(self._control(self._job.latest, timeout), self._signature)

    async def alatest(self, timeout: Seconds = 30.0) -> TaskHandle[R_co]:
        """The async form of `latest()`."""
        return TaskHandle(await self._acontrol(self._job.latest, timeout), self._signature)

    def workflow_counts(self, timeout: Seconds = 30.0) -> WorkflowCounts:
        """Counts the jobs of the whole workflow by state, like `JobHandle.workflow_counts()`.

        Raises `NotFound` as `stop()` does.
        """
        return self._control(self._job.workflow_counts, timeout)

    async def aworkflow_counts(self, timeout: Seconds = 30.0) -> WorkflowCounts:
        """The async form of `workflow_counts()`."""
        return await self._acontrol(self._job.workflow_counts, timeout)

    def _refuse_unknown_duplicate(self, attribute: str) -> None:
        if isinstance(self._job, FollowUpJob):
            self._job.refuse_if_duplicate_is_possible(attribute)

    def _explain(self, error: NotFound) -> None:
        if self._job.existed:
            error.args = (
                f"{error}; the enqueue has added nothing, because this earlier job held the unique "
                "key; if the key has outlasted the result, set the queue's option keep to at least "
                "unique_for, and use another key to run the work again",
            )

    def _control(self, call: Callable[..., T], *arguments: object) -> T:
        """An outbox row learns only from `info()` that it is the duplicate of another job."""
        try:
            return call(*arguments)
        except (NotFound, Unreachable):
            with suppress(Exception):  # The row's connection may have been closed.
                self.info()
        return call(*arguments)

    async def _acontrol(self, call: Callable[..., T], *arguments: object) -> T:
        from ..aio._calls import blocking  # noqa: PLC0415 - asyncio is slow to import

        try:
            return await blocking(call, *arguments)
        except (NotFound, Unreachable):
            with suppress(Exception):
                await self.ainfo()
        return await blocking(call, *arguments)

    def _decode(self, plain: Any, signature: Signature | None) -> R_co:
        result: R_co = plain if signature is None else signature.decode_result(plain)
        return result


def _time_to_wait(timeout: Seconds | None) -> float | None:
    """Converts the timeout here, so that an invalid one fails even if the job needs no wait."""
    return None if timeout is None else _to_seconds(timeout, "timeout")
