"""Calls the function of a task for a job."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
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
        args, kwargs = self._begin(job)
        return self._encode(job, function(*args, **kwargs))

    async def acall(self, function: Callable[..., Any], job: RunningJob) -> Any:
        args, kwargs = self._begin(job)
        return self._encode(job, await function(*args, **kwargs))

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

    def _begin(self, job: RunningJob) -> tuple[Sequence[Any], Mapping[str, Any]]:
        """Returns the arguments. If they do not fit, a worker with other code may accept them."""
        running.set((job, self._app))
        try:
            return self._signature.decode_arguments(job.params)
        except Invalid as error:
            effect = "goes to another worker, or fails without a retry if none is left"
            self._warn(job, effect, str(error))
            raise CannotRun(str(error)) from error.__cause__

    def _encode(self, job: RunningJob, result: object) -> Any:
        try:
            return self._signature.encode_result(result)
        except Invalid as error:
            why = str(error)
            if isinstance(result, CoroutineType):
                result.close()
                why = (
                    f"{self._signature.name}() returned a coroutine, which has not run; add the "
                    "missing `await`, or define the function and the wrappers of its decorators "
                    "with `async def`"
                )
            self._warn(job, "fails without a retry", why)
            raise Cancel(why) from error.__cause__

    def _warn(self, job: RunningJob, effect: str, why: str) -> None:
        from .. import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning("task.invalid_value", f"job %s at %s {effect}: %s", job.id, self._topic, why)


def _note_failure(kind: type[BaseException] | None, *_: object) -> None:
    """Makes the enclosing hook enqueue at once, because a failed job loses its follow-up jobs."""
    has_failed.set(kind is not None)
