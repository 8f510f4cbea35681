"""A function that workers run: how its jobs are enqueued, and how a job calls it."""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine, Iterable, Mapping
from contextlib import AsyncExitStack, ExitStack
from contextvars import Context
from types import CoroutineType, MappingProxyType
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, TypeVar

from ._celery_names import missing_attribute
from ._headrace import Invalid, RunningJob
from ._job_context import has_failed, running
from ._outcome import Cancel, CannotRun
from ._task_handle import TaskHandle
from ._task_options import USING_KEYWORDS, check_keywords, merge_job_options, options_to_send
from ._types import JobOptions, Params
from ._values import Signature

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

    from ._app import App
    from ._task_routes import Route

P = ParamSpec("P")
R_co = TypeVar("R_co", covariant=True)

Calls = Iterable[tuple[Any, ...] | Mapping[str, Any]]
"""The arguments of several jobs: a tuple of positional or a dict of keyword arguments for each."""


class Task(Generic[P, R_co]):
    """A function that `App.task()` has decorated. Calling the task calls the function directly.

    The type parameters are the function's parameters and its result. See docs/guides/tasks.md.
    """

    app: App
    """The app that the task belongs to."""
    function: Callable[P, Any]
    """The undecorated function."""
    topic: str
    """The topic of the task's jobs."""
    is_async: bool
    """Whether the function is defined with `async def`."""
    options: Mapping[str, Any]
    """The `JobOptions` of the task's jobs."""

    def __init__(
        self, app: App, signature: Signature, topic: str, options: Mapping[str, Any]
    ) -> None:
        functools.update_wrapper(self, signature.function, updated=())
        self.app = app
        self.function = signature.function
        self.topic = topic
        self.options = MappingProxyType(merge_job_options({}, options))
        self.is_async = signature.is_async
        self._declared_options = self.options
        self._sent_options: Mapping[str, Any] = self.options
        self._signature = signature
        self._db: object = None
        self._now = False

    def __repr__(self) -> str:
        return f"<headrace.Task {self.topic}>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "Task", name)

    def __reduce__(self) -> str:
        """Pickles the task by name, as a function is, so that `multiprocessing` accepts it."""
        return self.function.__qualname__

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R_co:
        result: R_co = self.function(*args, **kwargs)
        return result

    def using(
        self, *, db: object = None, now: bool | None = None, **options: Unpack[JobOptions]
    ) -> Self:
        """Returns a copy of the task that enqueues with other `JobOptions`.

        Args:
            db: A database connection or session, of a kind that `headrace.outbox` accepts. The job
                is written to the outbox table, and commits with your transaction.
            now: In a running task, enqueues at once instead of when that task's job succeeds.
        """
        check_keywords("using", options, USING_KEYWORDS)
        copy = object.__new__(type(self))
        vars(copy).update(vars(self))
        if options:
            copy.options = MappingProxyType(merge_job_options(self.options, options))
            copy._sent_options = options_to_send(self._declared_options, copy.options)
        if db is not None:
            copy._db = db
        if now is not None:
            copy._now = now
        if copy._now and copy._db is not None:
            raise Invalid(
                "db= enqueues when the transaction commits, and now=True enqueues at once; "
                "pass only one of them"
            )
        return copy

    def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskHandle[R_co]:
        """Adds a job that calls the function with these arguments, and returns its handle.

        The call returns when the job is stored. In a running task, the job is stored only if that
        task's job succeeds.

        Raises:
            TypeError: The arguments do not match the function's parameters.
            Invalid: A value does not match its annotation, or cannot be stored.
            Full: The running task has reached its limit of 100,000 jobs or 32 MiB.
            Unreachable: No node listens at the app's endpoint.
        """
        params = self._signature.encode_arguments(args, kwargs)
        try:
            job = self._route().add(self.topic, params, self._sent_options)
        except Invalid as error:
            self._signature.explain_size(error)
            raise
        return TaskHandle(self.app, job, self)

    async def aenqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskHandle[R_co]:
        """The async form of `enqueue()`. If you cancel the call, the job may still be stored."""
        params = self._signature.encode_arguments(args, kwargs)
        try:
            job = await self._route().aadd(self.topic, params, self._sent_options)
        except Invalid as error:
            self._signature.explain_size(error)
            raise
        return TaskHandle(self.app, job, self)

    def enqueue_many(self, calls: Calls) -> list[TaskHandle[R_co]]:
        """Adds several jobs in one commit, either all or none.

        Each item of `calls` is a tuple of positional arguments or a dict of keyword arguments.
        Outside a worker and without `db=`, the jobs must fit into 2 MiB, which is about 20,000 jobs
        with small arguments. A larger batch raises `Invalid`. A running task can enqueue 100,000
        jobs or 32 MiB in total, and beyond that the call raises `Full`.
        """
        encoded = self._encode_calls(calls)
        try:
            jobs = self._route().add_many(self.topic, encoded, self._sent_options)
        except Invalid as error:
            self._signature.explain_size(error)
            raise
        return [TaskHandle(self.app, job, self) for job in jobs]

    async def aenqueue_many(self, calls: Calls) -> list[TaskHandle[R_co]]:
        """The async form of `enqueue_many()`."""
        encoded = self._encode_calls(calls)
        try:
            jobs = await self._route().aadd_many(self.topic, encoded, self._sent_options)
        except Invalid as error:
            self._signature.explain_size(error)
            raise
        return [TaskHandle(self.app, job, self) for job in jobs]

    def run_job(self, job: RunningJob) -> Any:
        """Runs a job of a task that is not async, and returns the result in its stored form.

        Workers call this method. It is a handler that you can also pass to `Node.consume()`.
        """
        return Context().run(self._call_in_hooks if self.app._job_hooks else self._call, job)

    async def arun_job(self, job: RunningJob) -> Any:
        """The form of `run_job()` for an async task, and a handler for `aio.Node.consume()`.

        It uses the caller's context, because an async consumer starts each job in an empty one.
        """
        return await (self._acall_in_hooks if self.app._job_hooks else self._acall)(job)

    def _route(self) -> Route:
        return self.app._route(self._db, self._now)

    def _encode_calls(self, calls: Calls) -> list[Params]:
        encode = self._signature.encode_arguments
        encoded: list[Params] = []
        for index, call in enumerate(calls):
            try:
                if isinstance(call, tuple):
                    encoded.append(encode(call, {}))
                elif isinstance(call, Mapping):
                    encoded.append(encode((), call))
                else:
                    raise TypeError(
                        f"expected a tuple or a dict of arguments, found {type(call).__name__}; "
                        "for a single argument, pass [(value,) for value in values]"
                    )
            except (TypeError, Invalid) as error:
                kind = Invalid if isinstance(error, Invalid) else TypeError
                raise kind(f"calls[{index}]: {error}") from error.__cause__
        if len(encoded) > 1 and "id" in self.options:
            raise Invalid("id: several jobs cannot have the same ID; enqueue each job by itself")
        return encoded

    def _call(self, job: RunningJob) -> Any:
        running.set((job, self.app))
        try:
            args, kwargs = self._signature.decode_arguments(job.params)
        except Invalid as error:
            raise self._reroute(job, str(error)) from error.__cause__
        result = self.function(*args, **kwargs)
        try:
            return self._signature.encode_result(result)
        except Invalid as error:
            raise self._cancel_for_result(job, result, error) from error.__cause__

    async def _acall(self, job: RunningJob) -> Any:
        running.set((job, self.app))
        try:
            args, kwargs = self._signature.decode_arguments(job.params)
        except Invalid as error:
            raise self._reroute(job, str(error)) from error.__cause__
        result = await self.function(*args, **kwargs)
        try:
            return self._signature.encode_result(result)
        except Invalid as error:
            raise self._cancel_for_result(job, result, error) from error.__cause__

    def _call_in_hooks(self, job: RunningJob) -> Any:
        running.set((job, self.app))
        with ExitStack() as stack:
            for hook in self.app._job_hooks:
                if not hook.is_async:
                    hook.enter(stack, job)
                    stack.push(_note_failure)
            return self._call(job)

    async def _acall_in_hooks(self, job: RunningJob) -> Any:
        running.set((job, self.app))
        async with AsyncExitStack() as stack:
            for hook in self.app._job_hooks:
                await hook.aenter(stack, job)
                stack.push(_note_failure)
            return await self._acall(job)

    def _reroute(self, job: RunningJob, why: str) -> CannotRun:
        """Logs that the arguments do not fit. A worker with other code may accept them."""
        from . import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning(
            "task.invalid_value",
            "job %s at %s goes to another worker, or fails without a retry if none is left: %s",
            job.id,
            self.topic,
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
        from . import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning(
            "task.invalid_value", "job %s at %s fails without a retry: %s", job.id, self.topic, why
        )
        return Cancel(why)


def _note_failure(kind: type[BaseException] | None, *_: object) -> None:
    """Lets the enclosing hook enqueue at once, because a failed job discards its follow-up jobs."""
    has_failed.set(kind is not None)


class AsyncTask(Task[P, R_co]):
    """The `Task` of an `async def` function. Calling the task returns a coroutine."""

    def __call__(  # type: ignore[override]
        self, /, *args: P.args, **kwargs: P.kwargs
    ) -> Coroutine[Any, Any, R_co]:
        coroutine: Coroutine[Any, Any, R_co] = self.function(*args, **kwargs)
        return coroutine
