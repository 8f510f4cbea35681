"""The side of a task that turns calls into jobs. It knows neither the app nor how a job runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, TypeVar

from .._headrace import Invalid
from .._task_options import (
    USING_KEYWORDS,
    check_db_or_now,
    check_keywords,
    merge_job_options,
    only_job_options,
    options_to_send,
)
from .._types import JobOptions
from .._values import Signature
from .calls import CallEncoder, templates_of
from .handle import TaskHandle
from .routes import Route
from .workflow import Step, Workflow, bind

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack

P = ParamSpec("P")
R_co = TypeVar("R_co", covariant=True)
_ChooseRoute = Callable[[object, bool], Route]  # Takes the values of `db` and `now`.

Calls = Iterable[tuple[Any, ...] | Mapping[str, Any]]
"""The arguments of several jobs: a tuple of positional or a dict of keyword arguments for each."""


class TaskProducer(Generic[P, R_co]):
    """The base of `Task`, which holds the options of the jobs and enqueues them."""

    # The keys of a Django task that this task runs. Their fields name no parameter of the job.
    _wrapped_keys: Mapping[str, Any] | None = None

    def __init__(
        self, signature: Signature, topic: str, options: Mapping[str, Any], route: _ChooseRoute
    ) -> None:
        self.topic = topic
        declared = merge_job_options({}, only_job_options(options))
        self.options: Mapping[str, Any] = MappingProxyType(declared)
        self._declared_options = self.options
        self._encoder = CallEncoder(
            topic, signature, self.options, templates_of(signature, options)
        )
        self._signature = signature
        self._route = route
        self._db: object = None
        self._now = False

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
            sent = options_to_send(self._declared_options, copy.options)
            copy._encoder = self._encoder.using(sent, changed=options)
        if db is not None:
            copy._db = db
        if now is not None:
            copy._now = now
        check_db_or_now(copy._db, copy._now)
        return copy

    def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskHandle[R_co]:
        """Adds a job that calls the function with these arguments, and returns its handle.

        The call returns when the job is stored. In a running task, the job is stored only if that
        task's job succeeds, and if no other job holds the `unique` key by then. Otherwise the
        handle's ID names no job.

        Raises:
            TypeError: The arguments do not match the function's parameters.
            Invalid: A value does not match its annotation, or cannot be stored.
            Full: The running task has reached its limit of 100,000 jobs or 32 MiB.
            Unreachable: No node listens at the app's endpoint.
        """
        params, options = self._encoder.encode(args, kwargs)
        job = self._route(self._db, self._now).add(self.topic, params, options)
        return TaskHandle(job, self._signature)

    async def aenqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskHandle[R_co]:
        """The async form of `enqueue()`. If you cancel the call, the job may still be stored."""
        params, options = self._encoder.encode(args, kwargs)
        job = await self._route(self._db, self._now).aadd(self.topic, params, options)
        return TaskHandle(job, self._signature)

    def enqueue_many(self, calls: Calls) -> list[TaskHandle[R_co]]:
        """Adds several jobs in one commit, either all or none.

        Each item of `calls` is a tuple of positional arguments or a dict of keyword arguments.
        Outside a worker and without `db=`, a batch can have 100,000 jobs and 64 MiB. A larger batch
        raises `Invalid`. A running task can enqueue 100,000 jobs or 32 MiB in total, and beyond
        that the call raises `Full`.
        """
        encoded = self._encoder.encode_many(calls)
        jobs = self._route(self._db, self._now).add_many(self.topic, encoded)
        return [TaskHandle(job, self._signature) for job in jobs]

    async def aenqueue_many(self, calls: Calls) -> list[TaskHandle[R_co]]:
        """The async form of `enqueue_many()`."""
        encoded = self._encoder.encode_many(calls)
        jobs = await self._route(self._db, self._now).aadd_many(self.topic, encoded)
        return [TaskHandle(job, self._signature) for job in jobs]

    def bind(self, /, *args: P.args, **kwargs: P.kwargs) -> Workflow[R_co]:
        """Returns a `Workflow` of one call with these arguments, and enqueues nothing.

        Raises the errors of `enqueue()` for wrong arguments. See docs/guides/workflows.md.
        """
        return bind(self._step(), args, kwargs)

    def _step(self) -> Step:
        if self._db is not None or self._now:
            raise Invalid(
                f"{self.topic}: all jobs of a workflow commit together; pass db= or now= to "
                "using() of the whole workflow, just before enqueue()"
            )
        signature, declared = self._signature, self._declared_options
        encode, templates = signature.encode_arguments, self._encoder.templates
        return Step(self.topic, self.options, declared, encode, self._route, signature, templates)
