"""Fills in a TaskResult from a job's state and from the record of its failed attempts.

A job keeps only one line for each error, and only its last traceback. Django also wants the class
of each exception, so a worker saves the details of each failure in a checkpoint of the job.
"""

from __future__ import annotations

import traceback
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from .._headrace import JobInfo, RunningJob
from .._outcome import Cancel, deciding
from ._calls import local
from ._framework import base

Status = base.TaskResultStatus

_CHECKPOINT = "django.failures"
_MOST_FAILURES = 20  # As many as JobInfo.errors has.
_TRACEBACK_BYTES = 32 * 1024  # For all failures together, which is half of a job's checkpoints.
_STATUS_OF_STATE = {
    "QUEUED": Status.READY,
    "DELAYED": Status.READY,
    "ACTIVE": Status.RUNNING,
    "SUCCEEDED": Status.SUCCESSFUL,
}


class NotJson(Cancel):
    """The task has returned a value that is not JSON. Django expects the class of the cause."""


def update(result: Any, **fields: object) -> None:
    """Changes fields of a TaskResult, which is frozen."""
    for name, value in fields.items():
        object.__setattr__(result, name, value)


def task_error(exception: BaseException) -> Any:
    kind = type(exception.__cause__ if isinstance(exception, NotJson) else deciding(exception))
    return base.TaskError(
        exception_class_path=f"{kind.__module__}.{kind.__qualname__}",
        traceback="".join(traceback.format_exception(exception)),
    )


def failure_without_exception(why: str) -> Any:
    """Returns the TaskError for a failure such as a time limit, a crash or a stop."""
    return base.TaskError(exception_class_path="headrace.JobFailed", traceback=why)


def save_failure(job: RunningJob, error: Any, worker: str, started: datetime) -> None:
    """Adds the running attempt to the checkpoint. The oldest tracebacks are the first to be cut."""
    latest = {
        "attempt": job.attempt,
        "class": error.exception_class_path,
        "traceback": error.traceback,
        "worker": worker,
        "started": started,
    }
    failures = [*_failures(job.kept, before=job.attempt).values(), latest][-_MOST_FAILURES:]
    room = _TRACEBACK_BYTES
    for failure in reversed(failures):
        text = failure["traceback"].encode(errors="replace")
        text = text[max(0, len(text) - room) :]
        failure["traceback"] = text.decode(errors="ignore")
        room -= len(text)
    job.keep(_CHECKPOINT, failures)


def apply_attempt(result: Any, job: RunningJob, worker: str, started: datetime) -> None:
    """Makes `result` describe the attempt that a worker is about to run."""
    _apply_failures(result, job.kept, job.attempt - 1, [job.last_error or ""], worker, started)
    result.worker_ids.append(worker)
    update(result, status=Status.RUNNING)


def apply_info(result: Any, info: JobInfo) -> None:
    """Makes `result` describe a stored job."""
    status = _STATUS_OF_STATE.get(info.state, Status.FAILED)
    failed = info.attempt - (info.state == "ACTIVE")
    lines = info.errors
    if info.state == "ERROR":  # Cancel is not counted as a failed attempt.
        failed = max([failed, *_failures(info.kept)])
        lines = lines if lines[-1:] == [info.error] else [*lines, info.error]
    worker = info.consumer or ""
    _apply_failures(result, info.kept, failed, lines, worker, info.started)
    # Headrace counts no attempt for a run that a stop or a crash has ended, but the task has run.
    was_cut_short = status == Status.FAILED and any(
        last.outcome in ("stopped", "lost", "crashed") for last in info.delivery_log[-1:]
    )
    if status in (Status.RUNNING, Status.SUCCESSFUL) or was_cut_short:
        result.worker_ids.append(worker)
    if status == Status.FAILED and not (result.errors and info.state in ("GIVEN_UP", "ERROR")):
        result.errors.append(failure_without_exception(info.error or f"the job is {info.state}"))
    update(result, status=status, finished_at=local(info.finished), _return_value=info.result)


def _failures(kept: Mapping[str, Any], before: float = float("inf")) -> dict[int, dict[str, Any]]:
    return {one["attempt"]: one for one in kept.get(_CHECKPOINT, ()) if one["attempt"] < before}


def _apply_failures(
    result: Any,
    kept: Mapping[str, Any],
    count: int,
    lines: list[str],
    worker: str,
    last_started: datetime | None,
) -> None:
    """Adds `count` failed attempts. `lines` holds the job's own errors for the last of them."""
    saved = _failures(kept)
    for attempt in range(1, count + 1):
        if failure := saved.get(attempt):
            error = base.TaskError(
                exception_class_path=failure["class"], traceback=failure["traceback"]
            )
        else:
            age = count - attempt + 1
            error = failure_without_exception(lines[-age] if age <= len(lines) else "")
        result.errors.append(error)
        result.worker_ids.append(failure["worker"] if failure else worker)
    starts = [failure["started"] for failure in saved.values()]
    first_started = min(filter(None, [*starts, last_started]), default=None)
    update(result, started_at=local(first_started), last_attempted_at=local(last_started))
