"""The status of a task's job, in a form that a web endpoint can return."""

from __future__ import annotations

import math
from binascii import b2a_base64
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

from ._headrace import Ext, JobInfo
from ._reports import Progress
from ._types import JobState
from ._values.corrections import detach


@dataclass(frozen=True)
class TaskInfo:
    """The status of a job, from `TaskHandle.info()`.

    FastAPI can return the object as it is. For other frameworks, use `to_dict()`. The status has no
    arguments and no traceback. For those, call `app.client.jobs.get(id)`.
    """

    id: str
    """The job's ID."""
    state: Literal["PENDING", "DEAD"] | JobState
    """The job's state, `"PENDING"` before a node has the job, or `"DEAD"` if it never will."""
    topic: str | None = None
    """The job's topic, or `None` before a node has the job."""
    result: Any = None
    """The stored result as JSON: bytes in base64, times in ISO 8601, and `None` for NaN."""
    error: str | None = None
    """The error of the last failed attempt, or the reason that the outbox row is `DEAD`."""
    attempt: int = 0
    """The number of failed attempts, plus one while the job is `ACTIVE`."""
    progress: Progress | None = None
    """The progress that the last attempt reported."""
    why: str | None = None
    """The reason that the job has not started."""
    added: datetime | None = None
    """When a node stored the job."""
    started: datetime | None = None
    """When the job was last dispatched."""
    finished: datetime | None = None
    """When the job reached its final state."""

    @property
    def done(self) -> bool:
        """Whether the state is final."""
        return self.state not in ("PENDING", "QUEUED", "DELAYED", "ACTIVE")

    def to_dict(self) -> dict[str, Any]:
        """Returns the fields as a dict that `json.dumps()` accepts, with times in ISO 8601."""
        return {name: to_json(value) for name, value in vars(self).items()}


def task_info(job: JobInfo) -> TaskInfo:
    return TaskInfo(
        id=job.id,
        state=job.state,
        topic=job.topic,
        result=to_json(job.result),
        error=job.error or None,
        attempt=job.attempt,
        progress=job.progress,
        why=job.why,
        added=job.added,
        started=job.started,
        finished=job.finished,
    )


def to_json(value: object) -> object:
    """Replaces the values that JSON lacks, and leaves out the corrections of models."""
    match value:
        case dict():
            return {key: to_json(item) for key, item in detach(value)[0].items()}
        case list():
            return [to_json(item) for item in detach(value)[0]]
        case Progress():
            return to_json(vars(value))
        case Ext():
            return {"type": value.type, "data": to_json(value.data)}
        case bytes():
            return b2a_base64(value, newline=False).decode()
        case datetime():
            return value.isoformat()
        case float() if not math.isfinite(value):
            return None
    return value
