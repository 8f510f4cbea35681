"""The thread on which a child runs its async tasks and hooks.

The main thread stays free for the parent's orders, even if a task blocks the loop.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable
from contextlib import suppress

from .._headrace import Consumer, Node
from .._tasks.app import App
from .._threads import NativeThread
from ..aio._consumers import AsyncConsumers
from .handlers import AsyncHandler
from .signals import Signals


class EventLoop:
    """Starts the loop and enters the async hooks, or raises a hook's exception.

    Only the main thread uses this object. The loop's thread wakes `signals` at each of its steps.
    """

    def __init__(self, app: App, node: Node, signals: Signals) -> None:
        self._signals = signals
        self._has_started = self._has_left_hooks = self._has_ended = False
        self._error: BaseException | None = None
        NativeThread(lambda: self._run(app, node), "hr-asyncio")
        self._wait_for(lambda: self._has_started, math.inf)
        self.check()

    def consume(self, topics: list[str], handler: AsyncHandler, parallel: int) -> Consumer:
        return self._consumers.consume(topics, handler, parallel)

    def interrupt(self) -> None:
        """Cancels the running jobs, which are requeued."""
        asyncio.run_coroutine_threadsafe(self._consumers.drain(0), self._loop)

    def check(self) -> None:
        """Raises the exception that has ended the loop, such as `SystemExit` in a callback."""
        if self._error is not None:
            raise self._error

    def close(self, hooks_within: float, rest_within: float) -> None:
        """Leaves the async hooks, and then waits for the loop's other tasks and for its threads."""
        if self._has_ended:
            return
        with suppress(RuntimeError):  # The loop has just closed.
            self._loop.call_soon_threadsafe(self._closing.set)
        if self._wait_for(lambda: self._has_left_hooks, hooks_within):
            self._wait_for(lambda: self._has_ended, rest_within)
        self.check()

    def _wait_for(self, condition: Callable[[], bool], timeout: float) -> bool:
        deadline = time.monotonic() + timeout
        while not (condition() or self._has_ended) and time.monotonic() < deadline:
            self._signals.wait(deadline - time.monotonic())
        return condition()

    def _run(self, app: App, node: Node) -> None:
        try:
            asyncio.run(self._serve(app, node))
        except BaseException as error:
            self._error = error
        self._has_ended = True
        self._signals.wake()

    async def _serve(self, app: App, node: Node) -> None:
        self._loop = asyncio.get_running_loop()
        self._closing = asyncio.Event()
        self._consumers = AsyncConsumers(node, self._loop)
        async with app.running_on_loop():
            self._has_started = True
            self._signals.wake()
            await self._closing.wait()
            self._consumers.close()
        self._has_left_hooks = True
        self._signals.wake()
