"""The thread on which a child runs its async tasks and hooks.

The main thread stays free for the parent's orders, even if a task blocks the loop.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future, wait

from .._app import App
from .._headrace import Consumer, Node
from ..aio._consumers import AsyncConsumers
from .handlers import AsyncHandler


class EventLoop:
    """Starts the loop and enters the async hooks, or raises a hook's exception.

    `on_end` is called on the loop's thread when the loop has ended.
    """

    def __init__(self, app: App, node: Node, on_end: Callable[[], None]) -> None:
        self._started: Future[None] = Future()
        self._closing: Future[None] = Future()
        self._ended: Future[None] = Future()
        self._ended.add_done_callback(lambda _: on_end())
        threading.Thread(target=self._run, args=(app, node), name="hr-asyncio", daemon=True).start()
        self._started.result()

    def consume(self, topics: list[str], handler: AsyncHandler, parallel: int) -> Consumer:
        return self._consumers.consume(topics, handler, parallel)

    def interrupt(self) -> None:
        """Cancels the running jobs, which are requeued."""
        asyncio.run_coroutine_threadsafe(self._consumers.drain(0), self._loop)

    def check(self) -> None:
        """Raises the exception that has ended the loop, such as `SystemExit` in a callback."""
        if self._ended.done():
            self._ended.result()

    def close(self, timeout: float | None) -> None:
        """Leaves the async hooks and ends the loop, waiting up to `timeout`."""
        if self._ended.done():
            return
        self._closing.set_result(None)
        wait([self._ended], timeout)
        self.check()

    def _run(self, app: App, node: Node) -> None:
        try:
            asyncio.run(self._serve(app, node))
        except BaseException as error:
            (self._ended if self._started.done() else self._started).set_exception(error)
        else:
            self._ended.set_result(None)

    async def _serve(self, app: App, node: Node) -> None:
        self._loop = asyncio.get_running_loop()
        self._consumers = AsyncConsumers(node, self._loop)
        async with app.running_on_loop():
            self._started.set_result(None)
            await asyncio.shield(asyncio.wrap_future(self._closing))
            self._consumers.close()
