"""Calls the function of a task for a job."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AsyncExitStack, ExitStack
from types import CoroutineType
from typing import Any

from .._headrace import Invalid, RunningJob
from .._job_context import AppOfJob, has_failed, running
from .._outcome import Cancel, CannotRun
from .._values import Signature
from .hooks import Hook


class TaskRunner:
    """Decodes a job's arguments, calls the task's function and encodes the result.

    Each method marks the job as running in the current context, so every job needs a context of
    its own. The function is an argument, because a test may replace `Task.function`.
    """

    def __init__(
        self, app: AppOfJob, topic: str, signature: Signature, hooks: Sequence[Hook]
    ) -> None:
        self._app = app
        self._topic = topic
        self._signature = signature
        self._hooks = hooks  # The app may append hooks later.

    def call(self, function: Callable[..., Any], job: RunningJob) -> Any:
        running.set((job, self._app))
        try:
            args, kwargs = self._signature.decode_arguments(job.params)
        except Invalid as error:
            raise self._reroute(job, str(error)) from error.__cause__
        result = function(*args, **kwargs)
        try:
            return self._signature.encode_result(result)
        except Invalid as error:
            raise self._cancel_for_result(job, result, error) from error.__cause__

    async def acall(self, function: Callable[..., Any], job: RunningJob) -> Any:
        running.set((job, self._app))
        try:
            args, kwargs = self._signature.decode_arguments(job.params)
        except Invalid as error:
            raise self._reroute(job, str(error)) from error.__cause__
        result = await function(*args, **kwargs)
        try:
            return self._signature.encode_result(result)
        except Invalid as error:
            raise self._cancel_for_result(job, result, error) from error.__cause__

    def call_in_hooks(self, function: Callable[..., Any], job: RunningJob) -> Any:
        running.set((job, self._app))
        with ExitStack() as stack:
            for hook in self._hooks:
                if not hook.is_async:
                    hook.enter(stack, job)
                    stack.push(_note_failure)
            return self.call(function, job)

    async def acall_in_hooks(self, function: Callable[..., Any], job: RunningJob) -> Any:
        running.set((job, self._app))
        async with AsyncExitStack() as stack:
            for hook in self._hooks:
                await hook.aenter(stack, job)
                stack.push(_note_failure)
            return await self.acall(function, job)

    def _reroute(self, job: RunningJob, why: str) -> CannotRun:
        """Logs that the arguments do not fit, and returns the exception that reroutes the job."""
        from .. import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning(
            "task.invalid_value",
            "job %s at %s goes to another worker, or fails without a retry if none is left: %s",
            job.id,
            self._topic,
            why,
        )
        return CannotRun(why)

    def _cancel_for_result(self, job: RunningJob, result: object, error: Invalid) -> Cancel:
        if not isinstance(result, CoroutineType):
            return self._cancel(job, str(error))
        result.close()
        return self._cancel(
            job,
            f"{self._signature.name}() returned a coroutine, which has not run; add the missing "
            "`await`, or define the function and the wrappers of its decorators with `async def`",
        )

    def _cancel(self, job: RunningJob, why: str) -> Cancel:
        """Logs that a value does not fit, and returns the exception that prevents a retry."""
        from .. import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning(
            "task.invalid_value", "job %s at %s fails without a retry: %s", job.id, self._topic, why
        )
        return Cancel(why)


def _note_failure(kind: type[BaseException] | None, *_: object) -> None:
    """Makes the enclosing hook enqueue at once, because a failed job loses its follow-up jobs."""
    has_failed.set(kind is not None)
