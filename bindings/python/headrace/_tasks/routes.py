"""The ways in which a task's job reaches a store."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from typing import Any, Protocol

from .._headrace import Closed, Full, OutcomeUnknown, RunningJob
from .._types import Params
from .._workflow_spec import WorkflowSpec
from . import unconfirmed
from .jobs import ClientSource, FollowUpJob, JobRef, StoredJob

Options = Mapping[str, Any]
Call = tuple[Params, Options]
"""What differs between the jobs of one topic."""


class WorkflowRoute(Protocol):
    """Adds a workflow, and returns its root."""

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef: ...
    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef: ...


class Route(ABC):
    """Adds jobs. The default methods suit a route whose `add()` never waits."""

    @abstractmethod
    def add(self, topic: str, params: Params, options: Options) -> JobRef: ...

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        return self.add(topic, params, options)

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return [self.add(topic, params, options) for params, options in calls]

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return [await self.aadd(topic, params, options) for params, options in calls]

    @abstractmethod
    def add_workflow(self, workflow: WorkflowSpec) -> JobRef: ...

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        return self.add_workflow(workflow)


class DirectRoute(Route):
    """Adds jobs at once, through the app's client or the worker's node."""

    def __init__(self, source: ClientSource) -> None:
        self._source = source

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        handle = self._source.client.jobs.add(topic, params, timeout=None, **options)
        return StoredJob(self._source, handle.id, handle)

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        from ..aio._order import in_order  # noqa: PLC0415 - asyncio is slow to import

        client = self._source.client
        handle = await in_order(
            client, client.jobs._add_later, topic, params, timeout=None, **options
        )
        return StoredJob(self._source, handle.id, handle)

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        try:
            handles = self._source.client.jobs.add_many(_specs(topic, calls), timeout=None)
        except OutcomeUnknown as error:
            unconfirmed.remember(error, len(calls))
            raise
        return [StoredJob(self._source, handle.id, handle) for handle in handles]

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        from ..aio._order import in_order  # noqa: PLC0415 - asyncio is slow to import

        client, specs = self._source.client, _specs(topic, calls)
        try:
            handles = await in_order(client, client.jobs._add_many_later, specs, timeout=None)
        except OutcomeUnknown as error:
            unconfirmed.remember(error, len(calls))
            raise
        return [StoredJob(self._source, handle.id, handle) for handle in handles]

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        handle = self._source.client.jobs.add_workflow(workflow, timeout=None)
        return StoredJob(self._source, handle.id, handle)

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        from ..aio._order import in_order  # noqa: PLC0415 - asyncio is slow to import

        client = self._source.client
        handle = await in_order(client, client.jobs._add_workflow_later, workflow, timeout=None)
        return StoredJob(self._source, handle.id, handle)


def _specs(topic: str, calls: list[Call]) -> list[Any]:
    return [{"topic": topic, "params": params, **options} for params, options in calls]


class FollowUpRoute(Route):
    """Adds jobs that commit with the success of a running job."""

    def __init__(self, parent: RunningJob, find: Callable[[str], JobRef]) -> None:
        self._parent = parent
        self._find = find

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        try:
            id = self._parent.add(topic, params, **options)
        except (Closed, Full) as error:
            raise _with_remedy(error, topic) from None
        return self._follow_up(id, topic, options)

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        try:
            ids = self._parent._add_many(_specs(topic, calls))
        except (Closed, Full) as error:
            raise _with_remedy(error, topic) from None
        return [self._follow_up(id, topic, call[1]) for id, call in zip(ids, calls, strict=True)]

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return self.add_many(topic, calls)

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        try:
            id = self._parent.add_workflow(workflow)
        except (Closed, Full) as error:
            raise _with_remedy(error, workflow.job["topic"]) from None
        return self._follow_up(id, workflow.job["topic"], workflow.job)

    def _follow_up(self, id: str, topic: str, options: Options) -> JobRef:
        return FollowUpJob(self._find(id), self._parent, topic if options.get("unique") else None)


def _with_remedy(error: Closed | Full, topic: str) -> Closed | Full:
    """Changes the message in place, so that the error keeps its reason."""
    remedy = ", or enqueue with using(now=True), which stores each job at once"
    if isinstance(error, Closed):
        remedy = "; in a coroutine that outlives its job, enqueue with using(now=True)"
    error.args = (f"cannot enqueue {topic} to follow the running job: {error}{remedy}",)
    return error
