"""Lets tasks wait for the node's threads, through one descriptor for each event loop."""

from __future__ import annotations

import asyncio
import itertools
from weakref import WeakKeyDictionary

from .._headrace import _Reader, _WaitingPublish, _Wakeups
from ._calls import release

TIME_SLICE = 0.002
"""The seconds for which a task may publish or receive events before it lets other tasks run."""


class _LoopWakeups:
    """The waiting tasks of one loop. The loop watches the descriptor only while a task waits."""

    def __init__(self) -> None:
        self.native = _Wakeups()
        self.numbers = itertools.count()
        self._waiting: dict[int, list[asyncio.Future[None]]] = {}

    async def wait(self, number: int, timeout: float | None) -> None:
        loop = asyncio.get_running_loop()
        if not self._waiting:
            loop.add_reader(self.native.fileno(), self._wake_ready)
        woken = loop.create_future()
        futures = self._waiting.setdefault(number, [])
        futures.append(woken)
        timer = None if timeout is None else loop.call_later(timeout, release, woken)
        try:
            await woken
        finally:
            if timer is not None:
                timer.cancel()
            futures.remove(woken)
            if not futures:
                del self._waiting[number]
            if not self._waiting:
                loop.remove_reader(self.native.fileno())

    def _wake_ready(self) -> None:
        for number in self.native.take():
            for future in self._waiting.get(number, ()):
                release(future)


_by_loop: WeakKeyDictionary[asyncio.AbstractEventLoop, _LoopWakeups] = WeakKeyDictionary()


class Wakeup:
    """Wakes the tasks that wait for one subscription or one publish."""

    def __init__(self, source: _Reader | _WaitingPublish) -> None:
        loop = asyncio.get_running_loop()
        if loop not in _by_loop:
            _by_loop[loop] = _LoopWakeups()
        self._wakeups = _by_loop[loop]
        self._number = next(self._wakeups.numbers)
        source.watch(self._wakeups.native, self._number)

    async def wait(self, timeout: float | None = None) -> None:
        """Waits until the source may have changed, or until `timeout` has passed.

        Check the source immediately before the call, with no `await` in between.
        """
        await self._wakeups.wait(self._number, timeout)
