"""What a failure hook learns about a job."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal


@dataclass(frozen=True)
class TaskFailure:
    """A job that has failed permanently. `App.on_failure()` passes it to the hook."""

    id: str
    """The ID of the failed job."""
    topic: str
    """The topic of the job's task."""
    state: Literal["GIVEN_UP", "ERROR", "EXPIRED", "STOPPED"]
    """The job's final state. `STOPPED` means that the job has missed its deadline."""
    error: str
    """The error of the last attempt, or another reason that the job has failed."""
    traceback: str
    """The traceback of the last attempt, or an empty string."""
    attempts: int
    """The number of failed attempts."""
    finished: datetime
    """When the job failed."""
    arguments: dict[str, Any]
    """The arguments by name, without defaults and without the value that a workflow passes.

    Arguments that do not fit the task have their stored form. Reading this field raises `NotFound`
    if the arguments are unreadable, or were deleted with the failed job. Arguments of up to 4 KiB
    outlast the job, unless the job failed before the hook was declared.
    """
