"""Subscriptions that a task reads with `async for`."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Generator
from time import monotonic
from typing import TYPE_CHECKING, Any

from .. import _headrace
from .._headrace import Closed, Event
from .._types import Seconds
from ._calls import Deadline
from ._wakeups import TIME_SLICE, Wakeup

if TYPE_CHECKING:
    from typing_extensions import Self


class _Open:
    """The parts of a subscription that has begun."""

    def __init__(self, events: _headrace.Subscription) -> None:
        self.events = events
        self.reader = events._reader()
        self.wakeup = Wakeup(self.reader)


class Subscription:
    """An asynchronous iterator over events, returned by `subscribe()` without a handler.

    A node's subscription receives events from the call of `subscribe()` on. A client's subscription
    begins when you enter it with `async with`, await it or first read it.

    The subscription closes at the end of an `async with` block, with its node or client, or when it
    is garbage collected. Cancelling a task that reads it loses no event. If several tasks read it,
    each event goes to one task.
    """

    def __init__(
        self, events: _headrace.Subscription | Callable[[], Awaitable[_headrace.Subscription]]
    ) -> None:
        self._open: _Open | None = None
        if isinstance(events, _headrace.Subscription):
            self._open = _Open(events)
        else:
            self._subscribe = events
        self._opening = asyncio.Lock()
        self._closed = False
        self._yield_at = 0.0

    async def _opened(self) -> _Open:
        async with self._opening:
            if self._open is None and not self._closed:
                self._open = _Open(await self._subscribe())
                if self._closed:
                    self._open.events.close()
        if self._open is None:
            raise Closed("the subscription is closed; call subscribe() again")
        return self._open

    async def next(self, timeout: Seconds | None = None) -> Event | None:
        """Returns the next event, or `None` after `timeout`.

        Each publisher's events on a topic arrive in order. Raises `Closed` once the subscription is
        closed and empty.
        """
        deadline = None if timeout is None else Deadline(timeout)
        parts = self._open or await self._opened()
        if monotonic() >= self._yield_at:
            await asyncio.sleep(0)
            self._yield_at = monotonic() + TIME_SLICE
        while (event := parts.reader.poll()) is None:
            left = None if deadline is None else deadline.left()
            if left == 0:
                return None
            await parts.wakeup.wait(left)
            self._yield_at = monotonic() + TIME_SLICE
        return event

    @property
    def dropped(self) -> int:
        """The number of events that were lost on their way, or because you read too slowly."""
        return 0 if self._open is None else self._open.events.dropped

    async def close(self) -> None:
        """Stops receiving events, and leaves the buffered events readable."""
        self._closed = True
        if self._open is not None:
            self._open.events.close()

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        if self._open is None:
            await self._opened()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event:
        try:
            # A stream of events takes this path, which saves the call of a second coroutine.
            parts = self._open
            event = parts.reader.poll() if parts and monotonic() < self._yield_at else None
            while event is None:
                event = await self.next()
        except Closed:
            raise StopAsyncIteration from None
        return event
