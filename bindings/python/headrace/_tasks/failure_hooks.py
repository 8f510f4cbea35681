"""Runs the hooks of `App.on_failure()`.

Each hook is a task. The owner node of a failed job adds a job of that task, whose parameters
describe the failure. docs/internals/jobs.md explains the design.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from types import CoroutineType
from typing import TYPE_CHECKING, Any, Protocol

from .. import _log
from .._annotations import signature_of
from .._headrace import Invalid, NotFound, Timeout, Unreachable
from .._job_context import AFTER_FAILURE, current_job, is_after_failure
from .._outcome import Cancel, HandBack
from .._task_failure import TaskFailure
from .._values import Signature
from .jobs import ClientSource
from .packing import is_packed, unpack
from .workflow import Gathered, Workflow

if TYPE_CHECKING:
    from datetime import datetime


class _App(ClientSource, Protocol):
    @property
    def tasks(self) -> Mapping[str, Any]: ...


class FailedJob(Protocol):
    """The part of a `JobInfo` or a `TaskInfo` that a hook's job needs."""

    @property
    def id(self) -> str: ...
    @property
    def topic(self) -> str | None: ...
    @property
    def state(self) -> str: ...
    @property
    def error(self) -> str | None: ...
    @property
    def attempt(self) -> int: ...
    @property
    def finished(self) -> datetime | None: ...


class _ArgumentsLost(NotFound, Cancel):
    """Unless the hook catches this, its job becomes ERROR, because a retry would not help."""


class _FailureWithoutArguments(TaskFailure):
    """Lets a hook run that needs no arguments, and gives no other hook a false, empty dict."""

    def __getattribute__(self, name: str) -> Any:
        if name == "arguments":
            raise _ArgumentsLost(
                f"the arguments of job {self.id} are unreadable, or were deleted with the job; "
                "catch headrace.NotFound in the hook, or raise the queue's option keep_failed"
            )
        return super().__getattribute__(name)

    def __repr__(self) -> str:
        fields = (f"{name}={value!r}" for name, value in vars(self).items() if name != "arguments")
        return f"TaskFailure({', '.join(fields)})"


def describe_failure(job: FailedJob, params: Mapping[str, Any] | None) -> dict[str, Any]:
    """Returns the parameters that the job of a hook needs, with the names that owners use."""
    names = "id", "topic", "state", "error", "attempt", "finished"
    mark = {AFTER_FAILURE: True} if params and AFTER_FAILURE in params else {}
    return {name: getattr(job, name) for name in names} | mark


def task_function(hook: Callable[[TaskFailure], Any], app: _App) -> Callable[..., Any]:
    """Returns the function of the task that runs `hook`."""
    try:
        signature_of(hook).bind("failure")
    except TypeError:
        raise TypeError(
            f"the on_failure hook {getattr(hook, '__name__', hook)} must be a function that takes "
            "one argument, the TaskFailure; pass options as keywords"
        ) from None

    def run(**_: Any) -> Any:
        is_after_failure.set(True)
        failure = _read_failure(app)
        return None if failure is None else _work_left(hook(failure))

    async def arun(**_: Any) -> Any:
        import asyncio  # noqa: PLC0415 - slow to import

        is_after_failure.set(True)
        failure = await asyncio.to_thread(_read_failure, app)
        return None if failure is None else _work_left(await hook(failure))

    function: Callable[..., Any] = arun if Signature(hook).is_async else run
    function.__module__ = hook.__module__
    function.__name__ = getattr(hook, "__name__", "")
    function.__qualname__ = getattr(hook, "__qualname__", repr(hook))
    return function


def _work_left(result: object) -> object:
    """Drops a hook's result, unless the runner must run it or report that it has not run."""
    return result if isinstance(result, Workflow | Gathered | CoroutineType) else None


def _read_failure(app: _App) -> TaskFailure | None:
    """Returns None if a hook has caused the failed job, so that a hook cannot cause a loop."""
    job = current_job()
    report = job.params
    if AFTER_FAILURE in report:
        _log.warning(
            "task.hook_skipped",
            "the failure hook %s is not called for job %s at %s, because a failure hook has "
            "caused that job",
            job.topic,
            report["id"],
            report["topic"],
        )
        return None
    params = _fetch_params(app, report["id"], report.get("params"))
    return (_FailureWithoutArguments if params is None else TaskFailure)(
        id=report["id"],
        topic=report["topic"],
        state=report["state"],
        error=report.get("error") or "",
        traceback=report.get("traceback") or "",
        attempts=report["attempt"],
        finished=report["finished"],
        arguments=_arguments(app.tasks.get(report["topic"]), params or {}),
    )


def _fetch_params(
    app: _App, id: str, reported: Mapping[str, Any] | None
) -> Mapping[str, Any] | None:
    try:
        params = (app.client.jobs.get(id).params or {}) if reported is None else reported
        return unpack(params, app.client.jobs.payload(id)) if is_packed(params) else params
    except (Invalid, NotFound):  # An unreadable payload is the reason that the job has failed.
        return None
    except (Timeout, Unreachable) as error:  # The hook has not started, so this is no attempt.
        raise HandBack(f"cannot read the arguments of job {id}: {error}") from error


def _arguments(task: Any, params: Mapping[str, Any]) -> dict[str, Any]:
    """The arguments may be the reason that the job has failed, so they need not fit the task."""
    if task is not None:
        with suppress(Invalid):
            return dict(task._read_arguments(params))
    return {name: value for name, value in params.items() if not name.startswith("$")}
