"""The iterators over the values of a channel."""

from __future__ import annotations

import math
from collections.abc import Callable, Generator
from time import monotonic
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from . import _headrace, _log
from ._headrace import Closed, Event, Invalid
from ._types import Seconds

if TYPE_CHECKING:
    from typing_extensions import Self

    from .aio._subscription import Subscription as AsyncSubscription

T = TypeVar("T")
_WARN_EVERY = 60.0


class _Values(Generic[T]):
    _events: Any

    def __init__(self, decode: Callable[[Event], T]) -> None:
        self._decode = decode
        self._failed = 0
        self._warn_at = -math.inf

    @property
    def dropped(self) -> int:
        """The number of events that were lost on their way, or because you read too slowly."""
        return int(self._events.dropped)

    @property
    def failed(self) -> int:
        """The number of events that were skipped because `Channel.decode()` refused them."""
        return self._failed

    def _value_of(self, event: Event) -> T | None:
        try:
            return self._decode(event)
        except Invalid as error:
            self._failed += 1
            if monotonic() >= self._warn_at:
                self._warn_at = monotonic() + _WARN_EVERY
                message = "skipping an event at %s (%d skipped so far): %s"
                _log.warning("channel.event_skipped", message, event.topic, self._failed, error)
            return None


def _time_left(timeout: Seconds | None) -> Callable[[], float | None]:
    if timeout is None:
        return lambda: None
    deadline = monotonic() + _headrace._to_seconds(timeout, "timeout")
    return lambda: max(deadline - monotonic(), 0.0)


class ChannelSubscription(_Values[T]):
    """An iterator over values, returned by `Channel.subscribe()`. It ends like a `Subscription`."""

    def __init__(self, events: _headrace.Subscription, decode: Callable[[Event], T]) -> None:
        super().__init__(decode)
        self._events = events

    def next(self, timeout: Seconds | None = None) -> T | None:
        """Returns the next value, or `None` after `timeout`. Raises `Closed` at the end."""
        left = _time_left(timeout)
        while (event := self._events.next(left())) is not None:
            if (value := self._value_of(event)) is not None or (timeout and left() == 0):
                return value
        return None

    def close(self) -> None:
        """Stops receiving events, and leaves the buffered values readable."""
        self._events.close()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        while (value := self._value_of(self._events.__next__())) is None:
            continue
        return value

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncChannelSubscription(_Values[T]):
    """The form of `ChannelSubscription` for `async for`. It begins like an `aio.Subscription`."""

    def __init__(self, events: AsyncSubscription, decode: Callable[[Event], T]) -> None:
        super().__init__(decode)
        self._events = events

    async def next(self, timeout: Seconds | None = None) -> T | None:
        """Returns the next value, or `None` after `timeout`. Raises `Closed` at the end."""
        left = _time_left(timeout)
        while (event := await self._events.next(left())) is not None:
            if (value := self._value_of(event)) is not None or (timeout and left() == 0):
                return value
        return None

    async def close(self) -> None:
        """Stops receiving events, and leaves the buffered values readable."""
        await self._events.close()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        try:
            while (value := await self.next()) is None:
                continue
        except Closed:
            raise StopAsyncIteration from None
        return value

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        await self._events
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
