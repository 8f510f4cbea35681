"""Helpers for the tests of async jobs."""

from __future__ import annotations

import asyncio
import functools
import inspect
import os
import time
from collections.abc import Callable, Coroutine
from typing import Any

from headrace import aio

LONG = 60


def on_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Runs an async test. The test fails if the loop reports an error."""

    @functools.wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        errors: list[dict[str, Any]] = []

        async def main() -> None:
            asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
            await asyncio.wait_for(test(*args, **kwargs), LONG)

        asyncio.run(main())
        assert not errors

    return run


async def eventually(holds: Callable[[], Any]) -> None:
    """Waits until `holds()`, which may be async, is true."""
    deadline = time.monotonic() + LONG / 2
    while not (await answer if inspect.isawaitable(answer := holds()) else answer):
        assert time.monotonic() < deadline, "the condition never held"
        await asyncio.sleep(0.005)


async def forever() -> None:
    await asyncio.Event().wait()


def count_threads() -> int:
    return len(os.listdir("/proc/self/task"))


class Hanging:
    """A handler that never returns, and records why it was cancelled."""

    def __init__(self) -> None:
        self.started: asyncio.Queue[aio.RunningJob] = asyncio.Queue()
        self.cancelled: asyncio.Queue[str | None] = asyncio.Queue()

    async def __call__(self, job: aio.RunningJob) -> None:
        self.started.put_nowait(job)
        try:
            await forever()
        except asyncio.CancelledError:
            self.cancelled.put_nowait(job.stop_reason)
            raise
