"""Calls the function of a task for a job."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, AsyncExitStack, ExitStack
from functools import partial
from itertools import chain
from types import CoroutineType
from typing import TYPE_CHECKING, Any, ClassVar, Protocol

from .._headrace import Invalid, RunningJob
from .._job_context import AFTER_FAILURE, AppOfJob, has_failed, is_after_failure, running
from .._outcome import LEFT_EARLY, Cancel, CannotRun, GiveUp, HandBack, Retry, deciding
from .._task_options import exception_classes
from .._values import Signature
from .._values.passing import PARTS
from .._workflow_spec import WorkflowSpec
from .enqueue_hooks import EnqueueHooks
from .hooks import Hook, shared_job_hooks
from .workflow import Gathered, Workflow

if TYPE_CHECKING:
    from .results import Results
    from .retries import RetryFilter

_OUTCOMES = (Cancel, GiveUp, HandBack, Retry)


class JobTracer(Protocol):
    """Makes the span of an attempt. The tracer is no hook, because entering a hook is slow."""

    def process(self, job: RunningJob, /) -> AbstractContextManager[object]: ...

    def run_in_span(
        self, call: Callable[..., Any], function: Callable[..., Any], job: RunningJob
    ) -> Any:
        """Runs `call(function, job)` inside `process(job)`, but at a lower cost."""


class TaskRunner:
    """Decodes a job's arguments, calls the task's function and encodes the result.

    Each method marks the job as running in the current context, so every job needs a context of
    its own. The function is an argument, because a test may replace `Task.function`.
    """

    tracer: ClassVar[JobTracer | None] = None
    """Set by `headrace.otel`, for all apps."""

    def __init__(
        self,
        app: AppOfJob,
        topic: str,
        signature: Signature,
        hooks: Sequence[Hook],
        enqueue_hooks: EnqueueHooks,
    ) -> None:
        self._app = app
        self._topic = topic
        self._signature = signature
        self._hooks = shared_job_hooks, hooks  # Both lists may grow later.
        self._enqueue_hooks = enqueue_hooks

    def call(self, function: Callable[..., Any], job: RunningJob) -> Any:
        params = self._params_of(job)
        passed = (self._results(job, params).argument(),) if PARTS in params else ()
        args, kwargs = self._begin(job, params, passed)
        return self._encode(job, function(*args, **kwargs))

    async def acall(self, function: Callable[..., Any], job: RunningJob) -> Any:
        params = self._params_of(job)
        passed = (await self._results(job, params).aargument(),) if PARTS in params else ()
        args, kwargs = self._begin(job, params, passed)
        return self._encode(job, await function(*args, **kwargs))

    def call_in_hooks(self, function: Callable[..., Any], job: RunningJob) -> Any:
        """Calls the function inside the hooks, and the hooks inside the tracer's span."""
        running.set((job, self._app))
        call = self._enter_hooks_and_call if any(self._hooks) else self.call
        tracer = TaskRunner.tracer
        return call(function, job) if tracer is None else tracer.run_in_span(call, function, job)

    def _enter_hooks_and_call(self, function: Callable[..., Any], job: RunningJob) -> Any:
        between = _BetweenHooks()
        with ExitStack() as stack:
            stack.push(between)
            for hook in chain(*self._hooks):
                if not hook.is_async:
                    hook.enter(stack, job)
                    stack.push(between)
            result = self.call(function, job)
            job.mark_complete()  # A hook may now read `stopping` without repeating the work.
            return result
        return None  # A hook has swallowed an error.

    async def acall_in_hooks(self, function: Callable[..., Any], job: RunningJob) -> Any:
        running.set((job, self._app))
        between = _BetweenHooks()
        async with AsyncExitStack() as stack:
            if (tracer := TaskRunner.tracer) is not None:
                stack.enter_context(tracer.process(job))
            stack.push(between)
            for hook in chain(*self._hooks):
                await hook.aenter(stack, job)
                stack.push(between)
            result = await self.acall(function, job)
            job.mark_complete()
            return result
        return None

    def _params_of(self, job: RunningJob) -> dict[str, Any]:
        try:
            return job.params
        except Invalid as error:
            raise self._refusal(job, str(error)) from None

    def _results(self, job: RunningJob, params: Mapping[str, Any]) -> Results:
        from .results import Results  # noqa: PLC0415 - the converters are slow to import

        refuse = partial(self._refusal, job)
        return Results(job, params[PARTS], self._signature, self._app._signature_of, refuse)

    def _begin(
        self, job: RunningJob, params: Mapping[str, Any], passed: tuple[Any, ...]
    ) -> tuple[Sequence[Any], Mapping[str, Any]]:
        """Returns the arguments. `passed` has the first argument, if the job's parts supply it."""
        running.set((job, self._app))
        if AFTER_FAILURE in params:
            is_after_failure.set(True)
        try:
            return self._signature.decode_arguments(params, passed)
        except Invalid as error:
            raise self._refusal(job, str(error)) from error.__cause__

    def _refusal(self, job: RunningJob, why: str) -> CannotRun:
        """If the arguments do not fit, a worker with other code may accept them."""
        self._warn(job, "goes to another worker, or fails without a retry if none is left", why)
        return CannotRun(why)

    def _encode(self, job: RunningJob, result: object) -> Any:
        # The node would do the same, but the hooks, the span and the log should show the outcome.
        if job._may_have_left_work(result is not None):
            raise HandBack(LEFT_EARLY)
        try:
            if isinstance(result, Workflow):
                return self._enqueue_hooks.for_result(result._nested_spec("the returned workflow"))
            if type(result) is WorkflowSpec:
                return result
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
            elif isinstance(result, Gathered):
                why = f"{self._signature.name}() returned gather(...) without calling its then()"
            self._warn(job, "fails without a retry", why)
            raise Cancel(why) from error.__cause__

    def _warn(self, job: RunningJob, effect: str, why: str) -> None:
        from .. import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning("task.invalid_value", f"job %s at %s {effect}: %s", job.id, self._topic, why)


def retry_filter(retry_on: object) -> RetryFilter | None:
    if retry_on is None:
        return None
    from .retries import RetryFilter  # noqa: PLC0415 - logging is slow to import

    return RetryFilter(exception_classes(retry_on))


class _BetweenHooks:
    """Sees what leaves the task or a hook, before the enclosing hook does."""

    _outcome: BaseException | None = None

    def __call__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        if error is not None and isinstance(deciding(error), _OUTCOMES):
            self._outcome = error
        # The enclosing hook then enqueues at once, because a failed job loses its follow-up jobs.
        has_failed.set(error is not None or self._outcome is not None)
        if error is None and self._outcome is not None:
            raise self._outcome  # A hook may swallow an error, but not the choice of an outcome.
