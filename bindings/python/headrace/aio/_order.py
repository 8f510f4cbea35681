"""Sends the jobs and events of one loop in the order of the calls.

A node or client accepts only so many unanswered calls. Further calls wait here for room, because
threads that waited for room would overtake each other.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from typing import Any, TypeVar
from weakref import WeakValueDictionary

from .._headrace import Client, Full, Node, Timeout, _to_seconds
from .._types import Seconds
from ._calls import settled

T = TypeVar("T")
_Send = Callable[[], "Future[T] | None"]
"""Starts a call without blocking, or returns `None` if there is no room."""

_TRY_AGAIN = 0.005
_PAUSE_FACTOR = 3  # The tries take at most a quarter of the loop's time.
_LEAST_PATIENCE = 1.0  # The synchronous API also waits this long, even with a timeout of 0.
_AFTER_PROGRESS = 30.0  # See to_deadline() in the binding.


class _Backlog:
    """The calls of one loop that wait for room at one node or client."""

    def __init__(self, loop: asyncio.AbstractEventLoop, host: Node | Client) -> None:
        self._loop = loop
        self._host = host
        self._calls: deque[tuple[_Send[Any], asyncio.Future[Future[Any]]]] = deque()
        self._moved_at = -math.inf
        _backlogs[id(loop), id(host)] = self
        loop.call_later(_TRY_AGAIN, self._advance)

    async def send(self, send: _Send[T], timeout: Seconds | None) -> Future[T]:
        """Waits for the call's turn. Gives up if no call has found room for `timeout`.

        `None` means 30 s, counted from the last progress of a client's transfers too.
        """
        seconds = _AFTER_PROGRESS if timeout is None else _to_seconds(timeout, "timeout")
        patience = max(seconds, _LEAST_PATIENCE)
        sent: asyncio.Future[Future[T]] = self._loop.create_future()
        self._calls.append((send, sent))
        began = self._loop.time()
        try:
            while not sent.done():
                left = max(began, self._moved_at) + patience - self._loop.time()
                if left <= 0 and timeout is None and isinstance(self._host, Client):
                    left = patience - self._host._seconds_since_progress()
                if left <= 0:
                    raise (Full if isinstance(self._host, Client) else Timeout)(
                        f"nothing was done, because the node at {self._host.endpoint} has answered "
                        f"none of the calls in progress for {patience:g}s; try again later"
                    )
                await asyncio.wait([sent], timeout=None if left == math.inf else left)
        except BaseException:
            if not sent.cancel() and sent.exception() is None:
                sent.result().cancel()
            raise
        return sent.result()

    def _advance(self) -> None:
        began = time.monotonic()
        try:
            while self._calls and self._try_first():
                self._calls.popleft()
                began = time.monotonic()
        finally:
            if self._calls:
                # Each try converts the arguments anew, which takes long for a large batch.
                pause = max(_TRY_AGAIN, _PAUSE_FACTOR * (time.monotonic() - began))
                self._loop.call_later(pause, self._advance)
            else:
                del _backlogs[id(self._loop), id(self._host)]

    def _try_first(self) -> bool:
        """Returns `False` if the first call must go on waiting."""
        send, sent = self._calls[0]
        if sent.done():
            return True
        try:
            future = send()
        except Exception as error:
            sent.set_exception(error)
            return True
        if future is not None:
            self._moved_at = self._loop.time()
            sent.set_result(future)
        return future is not None


# The loop's timer keeps a backlog alive, so a backlog ends with its loop.
_backlogs: WeakValueDictionary[tuple[int, int], _Backlog] = WeakValueDictionary()


async def in_order(
    host: Node | Client,
    later: Callable[..., Future[T] | None],
    /,
    *args: Any,
    timeout: Seconds | None = 30.0,
    **kwargs: Any,
) -> T:
    """Calls the non-blocking method `later` of `host`, after the earlier calls of this loop."""
    loop = asyncio.get_running_loop()
    backlog = _backlogs.get((id(loop), id(host))) if _backlogs else None
    future = later(*args, timeout=timeout, **kwargs) if backlog is None else None
    if future is None:
        send = partial(later, *args, timeout=timeout, **kwargs)
        future = await (backlog or _Backlog(loop, host)).send(send, timeout)
    return await settled(future)
