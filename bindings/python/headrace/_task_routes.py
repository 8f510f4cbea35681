"""The ways in which a task's job reaches a store."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

from ._headrace import Closed, RunningJob
from ._task_jobs import FollowUpJob, JobRef, StoredJob
from ._types import Params

if TYPE_CHECKING:
    from ._app import App
    from ._task_handle import TaskHandle

Options = Mapping[str, Any]


class Route(ABC):
    """Adds jobs. The default methods suit a route whose `add()` never waits."""

    @abstractmethod
    def add(self, topic: str, params: Params, options: Options) -> JobRef: ...

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        return self.add(topic, params, options)

    def add_many(self, topic: str, calls: list[Params], options: Options) -> list[JobRef]:
        return [self.add(topic, params, options) for params in calls]

    async def aadd_many(self, topic: str, calls: list[Params], options: Options) -> list[JobRef]:
        return [await self.aadd(topic, params, options) for params in calls]


class DirectRoute(Route):
    """Adds jobs at once, through the app's client or the worker's node."""

    def __init__(self, app: App) -> None:
        self._app = app

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        handle = self._app.client.jobs.add(topic, params, **options)
        return StoredJob(self._app, handle.id, handle)

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        from .aio._calls import without_thread  # noqa: PLC0415 - asyncio is slow to import

        jobs = self._app.client.jobs
        handle = await without_thread(jobs._add_later, jobs.add, topic, params, **options)
        return StoredJob(self._app, handle.id, handle)

    def add_many(self, topic: str, calls: list[Params], options: Options) -> list[JobRef]:
        handles = self._app.client.jobs.add_many(_specs(topic, calls, options))
        return [StoredJob(self._app, handle.id, handle) for handle in handles]

    async def aadd_many(self, topic: str, calls: list[Params], options: Options) -> list[JobRef]:
        from .aio._calls import without_thread  # noqa: PLC0415 - asyncio is slow to import

        jobs, specs = self._app.client.jobs, _specs(topic, calls, options)
        handles = await without_thread(jobs._add_many_later, jobs.add_many, specs)
        return [StoredJob(self._app, handle.id, handle) for handle in handles]


def _specs(topic: str, calls: list[Params], options: Options) -> list[Any]:
    return [{"topic": topic, "params": params, **options} for params in calls]


class FollowUpRoute(Route):
    """Adds jobs that commit with the success of a running job."""

    def __init__(self, parent: RunningJob, find: Callable[[str], TaskHandle[Any]]) -> None:
        self._parent = parent
        self._find = find

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        try:
            id = self._parent.add(topic, params, **options)
        except Closed as error:
            raise Closed(
                f"cannot enqueue {topic} to follow the running job: {error}; in a coroutine that "
                "outlives its job, enqueue with using(now=True)"
            ) from None
        return FollowUpJob(self._find(id)._job, self._parent)
