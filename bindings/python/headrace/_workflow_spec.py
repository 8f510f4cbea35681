"""The description of a workflow of plain jobs. bindings/python/jobs/workflows.cc converts it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from ._headrace import _to_seconds
from ._types import JobSpec, OnFailure, Seconds


class WorkflowSpec:
    """A job with the parts that it waits for, for `Jobs.add_workflow()`.

    A handler can also return one. Its job then waits for the workflow, and finishes like the root.
    A workflow has at most 120,000 jobs, 1,000 levels and 32 MiB. For tasks, use `Workflow` instead.
    See docs/guides/workflows.md.
    """

    job: JobSpec | Mapping[str, Any]
    """The job, as for `Jobs.add_many()`. Only the root of a workflow may have `id` or `unique`."""
    parts: tuple[WorkflowSpec, ...]
    """The workflows that must finish before the job starts."""
    on_failure: OnFailure
    """What an unsuccessful part means for the job, as for `gather()`."""
    on_error: JobSpec | Mapping[str, Any] | None
    """A job that runs once if `job` does not succeed. Its only part is `job`."""
    delay: Seconds | None = None
    """Holds back `job` and all jobs below it for this long, except error handlers."""
    not_before: datetime | str | None = None
    """Holds back the same jobs until this time, instead of `delay`."""

    def __init__(
        self,
        job: JobSpec | Mapping[str, Any],
        parts: Iterable[WorkflowSpec] = (),
        *,
        on_failure: OnFailure = "fail",
        on_error: JobSpec | Mapping[str, Any] | None = None,
        delay: Seconds | None = None,
        not_before: datetime | str | None = None,
    ) -> None:
        if delay is not None:
            _to_seconds(delay, "delay")  # Raises Invalid where the mistake is made.
        self.job = job
        self.parts = tuple(parts)
        self.on_failure = on_failure
        self.on_error = on_error
        self.delay = delay
        self.not_before = not_before

    def __repr__(self) -> str:
        topic = self.job.get("topic") if isinstance(self.job, Mapping) else self.job
        return f"<headrace.WorkflowSpec {topic!r} with {len(self.parts)} parts>"
