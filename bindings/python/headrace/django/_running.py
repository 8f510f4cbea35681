# mypy: disable-error-code="import-untyped"
"""Runs the jobs of Django tasks in a worker, and sends Django's signals."""

from __future__ import annotations

import inspect
import json
from asyncio import CancelledError
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime, timezone
from functools import partial
from traceback import walk_tb
from typing import Any, Protocol, cast

from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connections

from .. import _headrace, _log
from .._annotations import signature_of
from .._failure import ends_job, is_interrupted_wait
from .._headrace import Error, Invalid, JobFailed, JobInfo, Node
from .._job_context import current_job
from .._outcome import LEFT_EARLY, Cancel, CannotRun, HandBack, deciding
from .._task_options import TEMPLATE_KEYWORDS
from .._tasks.app import App
from .._tasks.templates import Templates
from .._tasks.workflow import Workflow
from .._worker.outcomes import Run, RunWatcher
from ..aio._attempt import Attempt
from . import _calls, _results
from ._framework import base, signals
from ._results import Status
from ._sender import Sender

_native: Any = _headrace

# The stored form of a result has less than twice the size of its JSON, and may have 16 MiB.
_SURELY_FITS = 8 * 2**20
_NOTHING_PASSED = object()
_MOST_RESERVATIONS = 128  # Each takes a file descriptor until the owner's decision is reported.


class _Backend(Protocol):
    """The part of a `Backend` that running a job needs."""

    alias: str

    @property
    def app(self) -> App: ...
    def topic(self, task: Any) -> str: ...
    def task_options(self, task: Any) -> dict[str, Any]: ...
    def _enqueue_options(self, task: Any) -> tuple[object, object, Templates | None]: ...


class _Attempt:
    """One attempt at the job of a task. All methods except the constructor may block."""

    def __init__(
        self,
        backend: _Backend,
        task: Any,
        watcher: RunWatcher,
        passed: object,
        params: dict[str, Any],
    ) -> None:
        self._watcher = watcher
        self._job = job = current_job()
        self._function = task.func
        self._is_large = False
        self._is_async = inspect.iscoroutinefunction(task.func)
        self._worker = getattr(backend.app.client, "id", "")
        self._started = datetime.now(timezone.utc)
        self._result = _calls.new_result(task, backend.alias, job.id, params, job.added)
        _results.apply_attempt(self._result, job, self._worker, self._started)
        self._node = cast(Node, backend.app.client)
        self._run = Run(job.id, job.topic, job.deliveries, self._worker)
        self._sender = Sender(backend, self._result.task, self._node, self._run)
        context = [base.TaskContext(task_result=self._result)] if task.takes_context else []
        first = [] if passed is _NOTHING_PASSED else [passed]
        self.args = [*context, *first, *self._result.args]
        self.kwargs = self._result.kwargs

    def start(self) -> None:
        self._send(signals.task_started, self._is_late)

    def to_json(self, returned: object) -> Any:
        """Returns the task's result as JSON values. Raises `Cancel` if no node can store them."""
        if self._job._may_have_left_work(returned is not None):
            raise HandBack(LEFT_EARLY)
        self._job.mark_complete()  # The signal stays true even if a receiver reads `stopping`.
        if isinstance(returned, Workflow):
            return returned
        try:
            text = json.dumps(base.normalize_json(returned))
        except (TypeError, ValueError, RecursionError) as error:
            raise _results.NotJson(f"its result cannot be stored: {error}") from error
        value, self._is_large = json.loads(text), len(text) > _SURELY_FITS
        try:
            _native._check_params(_as_fields(value))
        except Invalid as error:
            why = str(error).replace("params", "result", 1)
            raise Cancel(f"its result cannot be stored: {why}") from None
        return value

    def succeed(self, value: object) -> None:
        job = self._job
        if (reason := job._stop_reason) == "time_limit":
            self._finish_overdue()
        elif reason == "stopped":  # The owner discards the result.
            self._finish_stopped()
        elif isinstance(value, Workflow):  # The job now waits, and no worker sees it finish.
            self._finish(Status.READY)
        elif job._has_outputs or self._is_large or reason == "lost":
            # The job may still fail.
            if reason != "lost" and self._watcher.backlog < _MOST_RESERVATIONS:
                self._sender.reserve()
            report = partial(self._report_outcome, value, reason)
            self._watcher.watch(self._node, self._run, report, self._sender.release)
        else:
            self._finish(Status.SUCCESSFUL, _return_value=value)

    def _report_outcome(self, value: object, stop_reason: str | None, info: JobInfo | None) -> None:
        """Without `info`, the owner no longer has the job, as in a queue with `keep=0`."""
        run = self._run
        if info is None and stop_reason == "lost":
            return  # The job has finished, so READY could follow another worker's final signal.
        if info is None or (info.state == "SUCCEEDED" and run.is_latest(info)):
            self._finish(Status.SUCCESSFUL, is_confirmed=True, _return_value=value)
        # The parent process reports a failed job.
        elif not run.has_failed_job(info):
            is_final = info.finished is not None and run.is_latest(info)
            self._sender.send_failure(info, info.error, is_final)
        connections.close_all()  # A receiver may have opened one.

    def fail(self, exception: BaseException) -> None:
        """Call this while `exception` is being handled, because Django's receiver logs it.

        Raises CannotRun if the last attempt has failed because the arguments do not fit.
        """
        reason, cause = self._job._stop_reason, deciding(exception)
        if reason == "time_limit" and not self._is_async:
            return  # The process is about to be killed, so its parent sends the signal.
        if (
            reason == "soft_time_limit"
            and isinstance(cause, HandBack)
            and self._job.is_last_attempt
        ):
            return  # The node fails the attempt, and the parent process reports the job's end.
        if reason == "stopped":  # No attempt follows, whatever the exception is.
            self._result.errors.append(_results.task_error(exception))
            self._finish_stopped()
            return
        if _is_requeued(cause, reason):
            self._finish(Status.READY)
            return
        error = _results.task_error(exception)
        self._result.errors.append(error)
        with suppress(Error):  # The attempt no longer counts, or the checkpoints are full.
            _results.save_failure(self._job, error, self._worker, self._started)
        is_final = ends_job(cause, self._job.is_last_attempt)
        if is_final and _has_refused_arguments(self._function, exception):
            # If no worker with other code is left, the parent process sends the final signal.
            self._finish(Status.READY)
            raise CannotRun(f"TypeError: {exception}") from exception
        self._finish(Status.FAILED if is_final else Status.READY)

    def _finish_overdue(self) -> None:
        try:
            raise JobFailed("it ran longer than its time limit")
        except JobFailed as error:
            self.fail(error)

    def _finish_stopped(self) -> None:
        try:
            raise JobFailed("the job was stopped before its task returned")
        except JobFailed as error:  # Django's receiver logs the exception that is being handled.
            self._result.errors.append(_results.failure_without_exception(str(error)))
            self._finish(Status.FAILED)

    def _finish(self, status: Any, is_confirmed: bool = False, **fields: object) -> None:
        finished = None if status == Status.READY else datetime.now(timezone.utc)
        _results.update(self._result, status=status, finished_at=_calls.local(finished), **fields)
        is_late = (lambda: False) if is_confirmed else self._is_late
        reason = self._job._stop_reason
        self._send(signals.task_finished, is_late)
        if not is_confirmed and self._job._stop_reason != reason:
            self._revise(status)

    def _send(self, signal: Any, is_late: Callable[[], bool]) -> None:
        was_overdue = self._job._stop_reason == "time_limit"
        receivers = self._sender.send(signal, self._result, is_late)
        if receivers and not was_overdue and self._job._stop_reason == "time_limit":
            _log.warning(
                "django.receiver_too_slow",
                "job %s has exceeded its time limit in a receiver of %s (%s), so the attempt fails "
                "even if the task has succeeded; raise the limit, or move the slow work to a task",
                self._job.id,
                "task_started" if signal is signals.task_started else "task_finished",
                ", ".join(receivers),
            )

    def _revise(self, sent: Any) -> None:
        """Sends a new signal if a stop or the time limit has outdated `sent` in its receivers."""
        reason = self._job._stop_reason
        after_failure = Status.FAILED if self._job.is_last_attempt else Status.READY
        if reason == "stopped" and sent != Status.FAILED:
            self._finish_stopped()
        elif reason == "time_limit" and sent != after_failure:
            self._finish_overdue()

    def _is_late(self) -> bool:
        return self._job._stop_reason in ("lost", "time_limit")


def _as_fields(value: object) -> object:
    """Returns a dict with the items of `value`, which is nested no deeper than `value` is."""
    if isinstance(value, list):
        return {str(index): item for index, item in enumerate(value)}
    return value if isinstance(value, dict) else {"value": value}


def _has_refused_arguments(function: Any, exception: BaseException) -> bool:
    """Whether Python has raised `exception` instead of entering the task's function.

    A signature could not tell, because a decorator may supply arguments.
    """
    inner = inspect.unwrap(function)
    return (
        type(exception) is TypeError
        and inspect.isfunction(inner)
        and str(exception).startswith(f"{inner.__qualname__}() ")
        and all(frame.f_code is not inner.__code__ for frame, _ in walk_tb(exception.__traceback__))
    )


def _is_requeued(cause: BaseException, stop_reason: str | None) -> bool:
    if isinstance(cause, HandBack):
        return stop_reason not in ("soft_time_limit", "time_limit")
    is_cancelled = isinstance(cause, CancelledError) and stop_reason in ("closing", "lost")
    return is_cancelled or is_interrupted_wait(cause, stop_reason)


def define(backend: _Backend, task: Any, watcher: RunWatcher) -> None:
    """Adds a task to the backend's app that runs the jobs of a Django task."""
    # A task of another backend can arrive through using(), but only that backend schedules it.
    options = backend.task_options(task) if task.backend == backend.alias else {}
    options.pop("not_before", None)
    keys = {name: options[name] for name in TEMPLATE_KEYWORDS if name in options}
    if "schedule" in options:
        options.setdefault("tz", settings.TIME_ZONE)
        try:
            signature_of(task.func).bind(*["context"] * task.takes_context)
        except TypeError as error:
            raise Invalid(
                f"the task {task.module_path} has a schedule, so it runs without arguments, but it "
                f"is {error}; give the parameter a default"
            ) from None
        _, _, templates = backend._enqueue_options(task)
        if templates is not None:
            options |= templates.fill((), {})
    else:  # Only a schedule would use these options, and the runner has other parameters.
        options = {name: one for name, one in options.items() if name not in TEMPLATE_KEYWORDS}
    make = _async_runner if inspect.iscoroutinefunction(task.func) else _runner
    defined = backend.app.task(
        make(task, partial(_Attempt, backend, task, watcher)), name=backend.topic(task), **options
    )
    defined.__module__ = task.func.__module__  # A worker notices an edit of this module.
    defined._wrapped_keys = keys
    defined._read_arguments = partial(_calls.arguments_by_name, task)


def _runner(task: Any, begin: Callable[..., _Attempt]) -> Callable[..., Any]:
    def run(_passed: Any = _NOTHING_PASSED, /, **params: Any) -> Any:
        attempt = begin(_passed, params)
        attempt.start()
        try:
            value = attempt.to_json(task.func(*attempt.args, **attempt.kwargs))
        except BaseException as exception:
            attempt.fail(exception)
            raise
        attempt.succeed(value)
        return value

    return run


def _async_runner(task: Any, begin: Callable[..., _Attempt]) -> Callable[..., Any]:
    async def run(_passed: Any = _NOTHING_PASSED, /, **params: Any) -> Any:
        attempt = begin(_passed, params)
        try:
            await sync_to_async(attempt.start)()  # A cancellation does not hold the signal back.
            value = attempt.to_json(await task.func(*attempt.args, **attempt.kwargs))
        except BaseException as exception:
            if (current := Attempt.current()) is not None:
                await current.outlast_work()  # After a kill, only the parent process reports.
            await sync_to_async(attempt.fail)(exception)
            raise
        await sync_to_async(attempt.succeed)(value)
        return value

    return run
