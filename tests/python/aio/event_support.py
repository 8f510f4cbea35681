"""Helpers for the tests of asyncio events."""

from __future__ import annotations

import asyncio
import functools
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import Any

from headrace import aio


def on_a_loop(test: Callable[..., Awaitable[None]]) -> Callable[..., None]:
    """Runs an async test, which fails after a minute or if the loop reports an exception."""

    async def run(fixtures: dict[str, Any]) -> None:
        reported = record_loop_errors()
        await asyncio.wait_for(test(**fixtures), 60)
        assert reported == []

    @functools.wraps(test)
    def wrapper(**fixtures: Any) -> None:
        asyncio.run(run(fixtures))

    return wrapper


def record_loop_errors() -> list[dict[str, Any]]:
    reported: list[dict[str, Any]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: reported.append(context))
    return reported


async def until(holds: Callable[[], object]) -> None:
    while not holds():
        await asyncio.sleep(0.002)


def thread_count() -> int:
    return len(os.listdir("/proc/self/task"))


@asynccontextmanager
async def two_nodes() -> AsyncIterator[tuple[aio.Node, aio.Node]]:
    async with aio.Node() as first, aio.Node(join=first.endpoint) as second:
        await second.wait_ready(20)
        yield first, second
