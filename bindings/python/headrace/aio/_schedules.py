"""The async forms of `Schedules` and `Schedule`."""

from __future__ import annotations

from collections.abc import AsyncIterator

from .. import _schedules
from .._types import Seconds
from ._calls import blocking, pooled
from ._jobs import JobHandle


class Schedule:
    """The async form of `headrace.Schedule`. The next times are in `info()`."""

    def __init__(self, sync: _schedules.Schedule) -> None:
        self._sync = sync

    def __repr__(self) -> str:
        return f"<headrace.aio.Schedule {self.name}>"

    @property
    def name(self) -> str:
        return self._sync.name

    info = pooled(_schedules.Schedule.info)
    suspend = pooled(_schedules.Schedule.suspend)
    resume = pooled(_schedules.Schedule.resume)
    move = pooled(_schedules.Schedule.move)
    remove = pooled(_schedules.Schedule.remove)

    async def run(self, timeout: Seconds = 30.0) -> JobHandle | str:
        """Fires now like `headrace.Schedule.run()`."""
        made = await blocking(self._sync.run, timeout)
        return made if isinstance(made, str) else JobHandle(made)


class Schedules:
    """The async form of `headrace.Schedules`. `async for` yields the names."""

    __iter__ = None  # Otherwise `for` and `in` would call __getitem__() with numbers.

    def __init__(self, sync: _schedules.Schedules) -> None:
        self._sync = sync

    def __getitem__(self, name: str) -> Schedule:
        return Schedule(self._sync[name])

    async def __aiter__(self) -> AsyncIterator[str]:
        for schedule in await self.list():
            yield schedule.name

    set = pooled(_schedules.Schedules.set)
    list = pooled(_schedules.Schedules.list)
    prune = pooled(_schedules.Schedules.prune)
