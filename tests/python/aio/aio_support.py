"""Helpers for the tests of headrace.aio."""

from __future__ import annotations

import asyncio
import functools
import inspect
import os
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager
from typing import Any

from headrace import aio

LONG = 60


def on_loop(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Runs an async test. The test fails if the loop reports an error."""

    @functools.wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        async def main() -> list[dict[str, Any]]:
            errors = record_loop_errors()
            await asyncio.wait_for(test(*args, **kwargs), LONG)
            return errors

        assert not asyncio.run(main())

    return run


def record_loop_errors() -> list[dict[str, Any]]:
    errors: list[dict[str, Any]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
    return errors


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


@asynccontextmanager
async def two_nodes() -> AsyncIterator[tuple[aio.Node, aio.Node]]:
    async with aio.Node() as first, aio.Node(join=first.endpoint) as second:
        await second.wait_ready(LONG)
        yield first, second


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
