"""The async forms of `Queues` and `Queue`."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import suppress
from typing import Any

from .. import _headrace
from .._headrace import Timeout
from .._reports import OwnerInfo
from .._types import Seconds
from ._calls import Deadline, blocking, pooled, settled, start_thread


class Queue:
    """The async form of `headrace.Queue`."""

    def __init__(self, queues: _headrace.Queues, name: str) -> None:
        self._queues = queues
        self._sync = queues[name]

    def __repr__(self) -> str:
        return f"<headrace.aio.Queue {self.name}>"

    @property
    def name(self) -> str:
        return self._sync.name

    async def set(self, **options: Any) -> dict[str, Any]:
        """Creates the queue or changes its options, like `headrace.Queue.set()`."""
        return await blocking(self._sync.set, **options)

    info = pooled(_headrace.Queue.info)
    suspend = pooled(_headrace.Queue.suspend)
    resume = pooled(_headrace.Queue.resume)
    purge = pooled(_headrace.Queue.purge)
    remove = pooled(_headrace.Queue.remove)

    async def drain(self, timeout: Seconds | None = None) -> list[OwnerInfo]:
        """Refuses new jobs and waits until the queue is empty, like `headrace.Queue.drain()`."""
        deadline = Deadline(timeout)
        with suppress(Timeout):
            return await blocking(self._sync.drain, 0)
        while await deadline.pause():
            report = await blocking(self._queues.info)
            queue = report.queues.get(self.name)
            if queue is None:
                break
            if queue.queued + queue.delayed + queue.active == 0:
                return report.away
        # Raises the error that says why the queue is not empty, or that it was removed.
        return await blocking(self._sync.drain, 0)

    async def move(self, to: str, *, force: bool = False, timeout: Seconds | None = None) -> None:
        """Moves the queue like `headrace.Queue.move()`. Cancelling the call leaves it moving."""
        await settled(start_thread(self._sync.move, to, force=force, timeout=timeout))

    async def cancel_move(self, timeout: Seconds | None = None) -> bool:
        """Undoes the current move like `headrace.Queue.cancel_move()`."""
        return await settled(start_thread(self._sync.cancel_move, timeout))


class Queues:
    """The async form of `headrace.Queues`. `async for` yields the names."""

    __iter__ = None  # Otherwise `for` and `in` would call __getitem__() with numbers.

    def __init__(self, sync: _headrace.Queues) -> None:
        self._sync = sync

    def __getitem__(self, name: str) -> Queue:
        return Queue(self._sync, name)

    async def __aiter__(self) -> AsyncIterator[str]:
        for name in (await self.info()).queues:
            yield name

    info = pooled(_headrace.Queues.info)
    suspend_node = pooled(_headrace.Queues.suspend_node)
    resume_node = pooled(_headrace.Queues.resume_node)
