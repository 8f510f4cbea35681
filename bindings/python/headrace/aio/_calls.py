"""Turns the synchronous API's futures and blocking calls into awaitables."""

from __future__ import annotations

import asyncio
import math
import os
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from functools import partial, wraps
from queue import SimpleQueue
from typing import Any, Concatenate, ParamSpec, TypeVar

from .. import _headrace
from .._headrace import _to_seconds
from .._types import Seconds

P = ParamSpec("P")
T = TypeVar("T")

_POOL_THREADS = 8
_FIRST_PAUSE = 0.005
_LONGEST_PAUSE = 0.1


def release(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


def start_task(
    loop: asyncio.AbstractEventLoop,
    function: Callable[..., Coroutine[Any, Any, T]],
    *args: object,
    name: str | None = None,
) -> asyncio.Task[T]:
    """Returns a task for `function(*args)`, which starts only after the caller has yielded.

    `create_task()` does not promise that: an eager task factory starts the coroutine at once.
    """
    if loop.get_task_factory() is None:
        return loop.create_task(function(*args), name=name)

    async def start_later() -> T:
        await asyncio.sleep(0)
        return await function(*args)

    return loop.create_task(start_later(), name=name)


def when_done(future: Future[Any]) -> asyncio.Future[None]:
    """Returns a future of the running loop that is done when `future` is done."""
    loop = asyncio.get_running_loop()
    waiter: asyncio.Future[None] = loop.create_future()

    def wake(_: object) -> None:
        with suppress(RuntimeError):  # The loop is closed, so nobody waits.
            loop.call_soon_threadsafe(release, waiter)

    future.add_done_callback(wake)
    return waiter


async def settled(future: Future[T]) -> T:
    """Returns the result of `future`. Cancelling the wait cancels the future, if that can be."""
    try:
        await when_done(future)
    except asyncio.CancelledError:
        future.cancel()
        raise
    return future.result()


def _settle(future: Future[T], call: Callable[[], T]) -> None:
    if not future.running() and not future.set_running_or_notify_cancel():
        return
    try:
        future.set_result(call())
    except BaseException as error:
        future.set_exception(error)


class _Pool:
    """A few threads for short calls.

    Unlike those of `ThreadPoolExecutor`, these are daemon threads. The interpreter therefore closes
    the nodes at exit without first waiting for their calls to time out.
    """

    def __init__(self) -> None:
        self.reset()

    def reset(self) -> None:
        self._calls: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self._idle = threading.Semaphore(0)
        self._unstarted = threading.Semaphore(_POOL_THREADS)

    def submit(self, call: Callable[[], T]) -> Future[T]:
        future: Future[T] = Future()
        self._calls.put(partial(_settle, future, call))
        if not self._idle.acquire(blocking=False) and self._unstarted.acquire(blocking=False):
            threading.Thread(target=self._work, name="hr-aio", daemon=True).start()
        return future

    def _work(self) -> None:
        while True:
            self._calls.get()()
            self._idle.release()


_pool = _Pool()
os.register_at_fork(after_in_child=_pool.reset)


async def blocking(function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    """Makes a short blocking call on the shared pool."""
    return await settled(_pool.submit(partial(function, *args, **kwargs)))


async def reading(function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> T:
    """Like `blocking()`, for a call that changes nothing. A cancellation ends the call."""
    call = vars(_headrace)["_Interruptible"]()
    try:
        run: Callable[[Callable[[], T]], T] = call.run
        return await blocking(run, partial(function, *args, **kwargs))
    finally:
        call.interrupt()


async def blocking_within(seconds: float, call: Callable[[], T]) -> T | None:
    """Like `blocking()`, but returns `None` after `seconds`, even if the pool is busy."""
    future = _pool.submit(call)
    try:
        return future.result() if await Deadline(seconds).wait(when_done(future)) else None
    finally:
        future.cancel()


def start_thread(function: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Starts a long blocking call, which would hold up the pool, on a thread of its own."""
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()  # A cancelled wait must not prevent a close.
    call = partial(function, *args, **kwargs)
    threading.Thread(target=_settle, args=(future, call), name="hr-aio-call", daemon=True).start()
    return future


async def without_thread(
    later: Callable[..., Future[T] | None], now: Callable[..., T], /, *args: Any, **kwargs: Any
) -> T:
    """Calls the non-blocking form `later`, or `now` on the pool if too many calls are pending.

    Such calls can overtake each other, so jobs and events are sent with `in_order()`.
    """
    future = later(*args, **kwargs)
    return await (blocking(now, *args, **kwargs) if future is None else settled(future))


def pooled(
    method: Callable[Concatenate[Any, P], T], *, only_reads: bool = False
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Returns an async method that calls `method` of `self._sync` on the pool."""

    @wraps(method, assigned=("__name__", "__doc__"))
    async def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await (reading if only_reads else blocking)(method, self._sync, *args, **kwargs)

    return call


def forwarded(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    """Returns a method that calls `method` of `self._sync`, which must not block."""

    @wraps(method, assigned=("__name__", "__doc__"))
    def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return method(self._sync, *args, **kwargs)

    return call


class Deadline:
    """The time by which a wait ends. A `timeout` of `None` never passes."""

    def __init__(self, timeout: Seconds | None, what: str = "timeout") -> None:
        seconds = math.inf if timeout is None else _to_seconds(timeout, what)
        self._now = asyncio.get_running_loop().time
        self.seconds = seconds
        self._at = self._now() + seconds
        self._pause = _FIRST_PAUSE

    def left(self) -> float:
        return max(self._at - self._now(), 0)

    async def wait(self, future: asyncio.Future[None], most: float = math.inf) -> bool:
        """Waits for `future`, but not longer than `most`. Returns whether it is done."""
        seconds = min(self.left(), most)
        if not future.done():
            await asyncio.wait([future], timeout=None if seconds == math.inf else seconds)
        return future.done()

    async def pause(self) -> bool:
        """Sleeps before the next poll, longer each time. Returns `False` if the time is up."""
        if self.left() == 0:
            return False
        await asyncio.sleep(min(self._pause, self.left()))
        self._pause = min(2 * self._pause, _LONGEST_PAUSE)
        return True
