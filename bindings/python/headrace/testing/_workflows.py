"""The workflows of a test: which jobs wait for which, and what a finished part means."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from .. import _headrace
from .._headrace import Invalid
from .._tasks.interception import LocalTask
from .._workflow_spec import WorkflowSpec
from ._job import QueuedJob, make_job
from ._links import Wait

_native: Any = _headrace


def make_jobs(
    workflow: WorkflowSpec,
    find_task: Callable[[str], LocalTask | None],
    returned_by: QueuedJob | None = None,
) -> QueuedJob:
    """Returns the root of the linked jobs of a workflow, or raises Invalid as a node would."""
    _native._check_workflow(workflow, returned_by is not None)
    make = partial(make_job, find_task=find_task)
    root = make(workflow.job)
    name = root.id if returned_by is None else returned_by._workflow or returned_by.id
    pending: list[tuple[WorkflowSpec, QueuedJob, dict[str, Any]]] = [(workflow, root, {})]
    while pending:
        spec, job, start = pending.pop()
        if spec.delay or spec.not_before:
            start = {"delay": spec.delay, "not_before": spec.not_before}
        if job is not root:
            root._content += job._content
        job._workflow = name
        if start.keys().isdisjoint(job.options):  # A test can assert on these options.
            job.options |= {option: value for option, value in start.items() if value}
        _check_key(job, returned_by)
        if spec.on_error is not None:
            handler = job._on_error = make(spec.on_error)
            handler._workflow, handler._wait = handler.id, Wait([job], "on_error")
        if spec.parts:
            wait_for(job, Wait([make(part.job) for part in spec.parts], spec.on_failure))
            pending += [(*one, start) for one in zip(spec.parts, parts_of(job), strict=True)]
    return root


def _check_key(job: QueuedJob, above: QueuedJob | None) -> None:
    """Raises Invalid if `above` holds the ordering key of `job` while it waits for that job."""
    if above is None or str(above.options.get("key_until")).lower() != "done":
        return
    is_same = all(job.options.get(name) == above.options.get(name) for name in ("key", "queue"))
    if is_same and job.options.get("key"):
        raise Invalid(
            f"the job {job.topic} could never start, because {above.topic} holds its ordering key "
            'with key_until="done"; give the part another key'
        )


def wait_for(parent: QueuedJob, wait: Wait[QueuedJob]) -> None:
    parent._wait, parent.state = wait, "DELAYED"
    for part in wait.parts:
        part._parent = parent


def parts_of(job: QueuedJob) -> list[QueuedJob]:
    return [] if job._wait is None or job._wait.mode == "on_error" else job._wait.parts


def parts_first(
    root: QueuedJob, is_wanted: Callable[[QueuedJob], bool] = lambda _: True
) -> Iterator[QueuedJob]:
    """Yields the wanted jobs, each after its parts. Skips all jobs below an unwanted job."""
    found, pending = [], [root]
    while pending:
        if is_wanted(job := pending.pop()):
            found.append(job)
            pending += parts_of(job)
    return reversed(found)


def is_tolerated(job: QueuedJob) -> bool:
    """Whether a parent with `on_failure="run"` will receive the failure of `job`."""
    parent = job._parent
    while parent is not None and parent._wait is not None and parent._wait.mode != "run":
        parent = parent._parent
    return parent is not None
