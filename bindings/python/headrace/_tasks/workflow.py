"""Workflows of tasks. Each method builds the `WorkflowSpec` of one more job, without recursion."""

from __future__ import annotations

from collections.abc import AsyncIterable, Callable, Iterable, Mapping, Sequence
from typing import (
    TYPE_CHECKING,
    Any,
    Concatenate,
    Generic,
    Literal,
    NamedTuple,
    ParamSpec,
    Protocol,
    TypeVar,
    overload,
)

from .._headrace import Invalid, JobFailed
from .._task_options import (
    USING_KEYWORDS,
    check_db_or_now,
    check_keywords,
    merge_job_options,
    options_to_send,
)
from .._values.passing import PARTS, describe_parts
from .._workflow_spec import WorkflowSpec
from .celery_names import missing_attribute
from .handle import TaskHandle
from .packing import is_packed, pack, unpack, with_digest

if TYPE_CHECKING:
    from datetime import datetime

    from typing_extensions import Unpack

    from .._types import JobOptions, OnFailure, Seconds
    from .._values import Signature
    from .routes import WorkflowRoute
    from .templates import Templates

Q = ParamSpec("Q")
R = TypeVar("R")
S = TypeVar("S")
R_co = TypeVar("R_co", covariant=True)


class Step(NamedTuple):
    """What a workflow needs of a task. A task returns it from its method `_step()`."""

    topic: str
    options: Mapping[str, Any]
    declared_options: Mapping[str, Any]
    encode: Callable[[Sequence[Any], Mapping[str, Any], bool], dict[str, Any]]
    """Returns the job's parameters. The flag says that the workflow passes the first argument."""
    route: Callable[[object, bool], WorkflowRoute]
    """Returns the route for the values of `db` and `now`."""
    signature: Signature | None
    """Decodes the result. Without it, a handle returns the stored form."""
    templates: Templates | None

    def call(
        self, args: Sequence[Any], kwargs: Mapping[str, Any], after_first: bool
    ) -> tuple[Step, dict[str, Any]]:
        """Returns the step with the options of this call, and the job's parameters."""
        params = self.encode(args, kwargs, after_first)
        if self.templates is None:
            return self, params
        options = {**self.options, **self.templates.fill(args, kwargs, after_first)}
        return self._replace(options=options, templates=None), params

    def job(self, params: Mapping[str, Any]) -> dict[str, Any]:
        options = options_to_send(self.declared_options, self.options)
        params, options = pack(self.topic, params, options)
        return {"topic": self.topic, "params": params, **options}


class _HasBind(Protocol[R_co]):
    """A task whose method `bind()` has the given type."""

    @property
    def bind(self) -> R_co: ...


class _Returns(Protocol[R]):
    """A `Workflow[R]` whose result has exactly the type `R`, and not a subtype."""

    @property
    def _results(self) -> list[R]: ...


class Workflow(Generic[R_co]):
    """Calls of tasks that wait for each other. The type parameter is the type of the last result.

    Begin with `Task.bind()` or `gather()`. A workflow never changes, and nothing runs until you
    enqueue it or return it from a task. See docs/guides/workflows.md.
    """

    __slots__ = ("_db", "_now", "_root", "_spec")
    _is_workflow = True  # For _values/compiler.py.

    def __init__(
        self, root: Step, spec: WorkflowSpec, db: object = None, now: bool = False
    ) -> None:
        self._root = root
        self._spec = spec
        self._db = db
        self._now = now

    def __repr__(self) -> str:
        return f"<headrace.Workflow {self._root.topic} with {len(self._spec.parts)} parts>"

    @property
    def _results(self) -> list[R_co]:
        """Exists only for its type, which `_Returns` compares."""
        return []

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "Workflow", name)

    @overload
    def then(self, task: Workflow[S], /) -> Workflow[S]: ...
    @overload
    def then(
        self, task: _Takes[R_co, Q, S], /, *args: Q.args, **kwargs: Q.kwargs
    ) -> Workflow[S]: ...
    def then(self, task: Any, /, *args: Any, **kwargs: Any) -> Workflow[Any]:
        """Returns a workflow that runs `task` after this workflow has succeeded.

        The task receives this workflow's result as its first argument, and then `args` and
        `kwargs`. With `then(task.bind(...))`, the task receives only its bound arguments.
        """
        passing = describe_parts([self._root.topic], as_list=False)
        step, last = _next_job("then", task, args, kwargs, passing)
        spec = WorkflowSpec(last.job, (self._spec,), on_error=last.on_error)
        return Workflow(step, spec, self._db, self._now)

    @overload
    def on_error(self, task: Workflow[object], /) -> Workflow[R_co]: ...
    @overload
    def on_error(
        self,
        task: _Takes[JobFailed, Q, object],
        /,
        *args: Q.args,
        **kwargs: Q.kwargs,
    ) -> Workflow[R_co]: ...
    def on_error(self, task: Any, /, *args: Any, **kwargs: Any) -> Workflow[R_co]:
        """Returns a workflow that also runs `task` once if this workflow does not succeed.

        The task receives a `JobFailed` as its first argument, and then `args` and `kwargs`. With
        `on_error(task.bind(...))`, the task receives only its bound arguments.
        """
        _, handler = _next_job("on_error", task, args, kwargs, describe_parts([], as_list=False))
        spec = self._spec
        if spec.on_error is not None or handler.on_error is not None:
            raise Invalid(
                "on_error(): a job can have only one error handler, and a handler can have none; "
                "let the handler enqueue further jobs"
            )
        spec = WorkflowSpec(**{**vars(spec), "on_error": handler.job})
        return Workflow(self._root, spec, self._db, self._now)

    def using(
        self, *, db: object = None, now: bool | None = None, **options: Unpack[JobOptions]
    ) -> Workflow[R_co]:
        """Returns a copy whose last job has other `JobOptions`.

        `db` and `now` work as in `Task.using()`, and apply to all jobs of the workflow. So do
        `deadline`, `delay` and `not_before`. To delay only one step, pass `task.using(delay=...)`
        to `then()`. A workflow whose last job has parts cannot be added with `key_until="done"`.
        """
        check_keywords("using", options, USING_KEYWORDS)
        db, now = self._db if db is None else db, self._now if now is None else now
        check_db_or_now(db, now)
        old = self._spec
        changes: dict[str, Any] = dict(options)
        start: dict[str, Any] = {}  # The options that hold back the parts too.
        if old.parts:
            start = {name: changes.pop(name) for name in ("delay", "not_before") if name in changes}
            merge_job_options({}, start)  # Raises Invalid where the mistake is made.
            changes |= dict.fromkeys(start)  # They replace the options of the last job.
        root = self._root._replace(options=merge_job_options(self._root.options, changes))
        job = root.job(old.job["params"] or {})
        if "id" in job:
            job["params"] = with_digest(job["params"], old.job.get("payload", b""))
        if "payload" in old.job:
            job["payload"] = old.job["payload"]
        spec = WorkflowSpec(**{**vars(old), "job": job, **start})
        return Workflow(root, spec, db, now)

    def enqueue(
        self,
        *,
        delay: Seconds | None = None,
        not_before: datetime | str | None = None,
        deadline: datetime | Seconds | None = None,
    ) -> TaskHandle[R_co]:
        """Stores all jobs in one commit, and returns the handle of the last job, the root.

        The jobs go where `Task.enqueue()` would put a job of the root's task. In a running task,
        they are stored only if that task's job succeeds.

        Args:
            delay: Holds back every job for this long, except error handlers.
            not_before: Holds back the same jobs until this time, instead of `delay`.
            deadline: A time, or a duration from now, at which the whole workflow is stopped.

        Raises:
            Invalid: The workflow has more than 120,000 jobs, 1,000 levels or 32 MiB, or a job other
                than the root has `id` or `unique`.
            Full: A queue has no room for the whole workflow.
            Unreachable: No node listens at the app's endpoint.
        """
        spec = self._timed_spec(delay, not_before, deadline)
        job = self._root.route(self._db, self._now).add_workflow(spec)
        return TaskHandle(job, self._root.signature)

    async def aenqueue(
        self,
        *,
        delay: Seconds | None = None,
        not_before: datetime | str | None = None,
        deadline: datetime | Seconds | None = None,
    ) -> TaskHandle[R_co]:
        """The async form of `enqueue()`. If you cancel the call, the jobs may still be stored."""
        spec = self._timed_spec(delay, not_before, deadline)
        job = await self._root.route(self._db, self._now).aadd_workflow(spec)
        return TaskHandle(job, self._root.signature)

    def _timed_spec(
        self,
        delay: Seconds | None,
        not_before: datetime | str | None,
        deadline: datetime | Seconds | None,
    ) -> WorkflowSpec:
        spec = WorkflowSpec(**vars(self._spec))
        if delay is not None or not_before is not None:
            spec.delay, spec.not_before = delay, not_before
        if deadline is not None:
            spec.job = dict(spec.job, deadline=deadline)
        return spec

    def _nested_spec(self, where: str) -> WorkflowSpec:
        """Returns the jobs for a commit that this workflow does not choose."""
        if self._db is not None or self._now:
            raise Invalid(
                f"{where}: db= and now= have no effect here; pass them to using() of the whole "
                "workflow, just before enqueue()"
            )
        return self._spec


# With `Task[Concatenate[R, Q], S]`, pyright would refuse a parameter of a wider type than R.
_Takes = _HasBind[Callable[Concatenate[R, Q], Workflow[S]]]
"""A task whose first parameter accepts an `R`, with the other parameters `Q` and the result `S`."""


class Gathered(Generic[R]):
    """Workflows that run in parallel, from `gather()`. Call `then()` to name their parent."""

    def __init__(self, parts: list[Workflow[Any]], on_failure: OnFailure) -> None:
        self._specs = tuple(part._nested_spec("gather()") for part in parts)
        self._passing = describe_parts([part._root.topic for part in parts], as_list=True)
        self._on_failure: OnFailure = on_failure

    def __repr__(self) -> str:
        return f"<headrace.Gathered of {len(self._specs)} parts>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "Gathered", name)

    @overload
    def then(self, task: Workflow[S], /) -> Workflow[S]: ...
    @overload
    def then(
        self, task: _Takes[list[R], Q, S], /, *args: Q.args, **kwargs: Q.kwargs
    ) -> Workflow[S]: ...
    @overload
    def then(
        self,
        task: _Takes[AsyncIterable[R], Q, S],
        /,
        *args: Q.args,
        **kwargs: Q.kwargs,
    ) -> Workflow[S]: ...
    def then(self, task: Any, /, *args: Any, **kwargs: Any) -> Workflow[Any]:
        """Returns a workflow that runs `task` after all parts have finished.

        The task receives the list of the results as its first argument, and then `args` and
        `kwargs`. If that parameter is an `Iterable` or an `AsyncIterable`, the task reads the
        results in pages. With `then(task.bind(...))`, the task receives only its bound arguments.
        """
        step, last = _next_job("then", task, args, kwargs, self._passing)
        return Workflow(
            step,
            WorkflowSpec(
                last.job, self._specs, on_failure=self._on_failure, on_error=last.on_error
            ),
        )


# The parent of different types may take a list of their union or of a base class. Lists are
# invariant, so only Any fits both. mypy infers `object` for a list of such parts.
@overload
def gather(
    parts: Iterable[_Returns[object]], /, *, on_failure: OnFailure = "fail"
) -> Gathered[Any]: ...
@overload
def gather(
    parts: Iterable[_Returns[R]], /, *, on_failure: Literal["fail", "stop"] = "fail"
) -> Gathered[R]: ...
@overload
def gather(
    parts: Iterable[_Returns[R]], /, *, on_failure: Literal["run"]
) -> Gathered[R | JobFailed]: ...
@overload
def gather(*parts: _Returns[R], on_failure: Literal["fail", "stop"] = "fail") -> Gathered[R]: ...
@overload
def gather(*parts: _Returns[R], on_failure: Literal["run"]) -> Gathered[R | JobFailed]: ...
@overload
def gather(
    parts: Iterable[Workflow[Any]], /, *, on_failure: OnFailure = "fail"
) -> Gathered[Any]: ...
@overload
def gather(*parts: Workflow[object], on_failure: OnFailure = "fail") -> Gathered[Any]: ...
def gather(*parts: Any, on_failure: OnFailure = "fail") -> Gathered[Any]:
    """Runs workflows in parallel, as the parts of the task that you pass to `then()`.

    Pass one iterable of workflows, or several workflows. If a part does not succeed, the parent
    becomes `ERROR` without running, once all parts have finished. With `on_failure="run"`, the
    parent runs anyway, and receives a `JobFailed` in the place of that part's result. With
    `on_failure="stop"`, the first unsuccessful part stops the other parts and all jobs below them.

    If the parts have different result types, type checkers accept any list for the parent.
    """
    if on_failure not in ("fail", "run", "stop"):
        raise Invalid(f'on_failure: expected "fail", "run" or "stop", found {on_failure!r}')
    workflows = list(parts[0] if len(parts) == 1 and isinstance(parts[0], Iterable) else parts)
    for index, part in enumerate(workflows):
        if not isinstance(part, Workflow):
            advice = "call its then()" if isinstance(part, Gathered) else "pass task.bind(...)"
            raise TypeError(
                f"gather(): part {index} must be a Workflow, not {type(part).__name__}; {advice}"
            )
    return Gathered(workflows, on_failure)


def bind(step: Step, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Workflow[Any]:
    """Returns the workflow of one call."""
    step, params = step.call(args, kwargs, after_first=False)
    return Workflow(step, WorkflowSpec(step.job(params)))


def _next_job(
    method: str, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any], passing: object
) -> tuple[Step, WorkflowSpec]:
    """Returns the single job that the arguments of `then()` or `on_error()` describe."""
    if isinstance(task, Workflow):
        if args or kwargs:
            raise TypeError(
                f"{method}() takes no arguments after a bound task; pass them to bind()"
            )
        if task._spec.parts or _takes_results(task._spec.job):
            raise _several_jobs(method)
        return task._root, task._nested_spec(f"{method}()")
    if isinstance(task, Gathered):
        raise _several_jobs(method)
    if not hasattr(task, "_step"):
        raise TypeError(
            f"{method}() expected a task of an App or of Headrace's backend for Django, found "
            f"{type(task).__name__}"
        )
    step, params = task._step().call(args, kwargs, after_first=True)
    return step, WorkflowSpec(step.job({**params, PARTS: passing}))


def _takes_results(job: Mapping[str, Any]) -> bool:
    params = job["params"] or {}
    return PARTS in (unpack(params, job["payload"]) if is_packed(params) else params)


def _several_jobs(method: str) -> Invalid:
    return Invalid(
        f"{method}() takes one task, not a workflow of several jobs; pass a task that returns "
        "that workflow"
    )
