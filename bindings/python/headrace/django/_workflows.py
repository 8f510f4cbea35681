# mypy: disable-error-code="import-untyped"
"""Makes a Django task a step of a workflow."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timezone
from typing import Any

from asgiref.sync import sync_to_async
from django.db import connections

from .._headrace import Invalid
from .._tasks import interception
from .._tasks.jobs import JobRef
from .._tasks.routes import WorkflowRoute
from .._tasks.workflow import Step
from .._workflow_spec import WorkflowSpec
from . import _calls


class _ThreadsConnection:
    """Writes a workflow in the current transaction of the calling thread."""

    def __init__(self, backend: Any) -> None:
        self._backend = backend

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        db = connections[self._backend.database]
        job: JobRef = self._backend.app._route(db, False).add_workflow(workflow)
        return job

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        job: JobRef = await sync_to_async(self.add_workflow)(workflow)
        return job


def step_of(task: Any) -> Step:
    """Raises Invalid unless the task belongs to a backend of Headrace."""
    backend = task.get_backend()
    if not hasattr(backend, "_enqueue_options"):
        raise Invalid(
            f"{task.module_path} cannot be part of a workflow, because its backend {backend.alias} "
            "is not headrace.django.Backend"
        )

    if interception.of_test is not None:
        interception.of_test.include(backend.app)
        _define_for_test(backend, task)

    def encode(args: Sequence[Any], kwargs: Mapping[str, Any], _: bool) -> dict[str, Any]:
        call = {"args": args, "kwargs": kwargs}
        result = _calls.new_result(task, backend.alias, "", call, datetime.now(timezone.utc))
        params = _calls.job_params(result)
        del params["enqueued_at"]  # The workflow may be enqueued much later.
        return params

    def route(db: object, now: bool) -> WorkflowRoute:
        if db is None and not now:
            return _ThreadsConnection(backend)
        chosen: WorkflowRoute = backend.app._route(db, now)
        return chosen

    declared, options, templates = backend._enqueue_options(task)
    return Step(backend.topic(task), options, declared, encode, route, None, templates)


def _define_for_test(backend: Any, task: Any) -> None:
    """Lets an `AppTester` run the task's jobs, as a worker would."""
    from .._worker.outcomes import RunWatcher  # noqa: PLC0415 - only tests need it
    from ._running import define  # noqa: PLC0415 - only tests need it

    if backend.topic(task) not in backend.app.tasks:
        define(backend, task, RunWatcher())
