"""The outcomes of the parts that a job of a workflow waits for."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._types import JobState

ReadPage = Callable[[int], tuple[list[tuple[Any, ...]], int | None]]
"""Returns the fields of the parts from an index on, and the index of the next page, if any."""


@dataclass(frozen=True)
class JobPart:
    """The outcome of one part, as its parent keeps it."""

    index: int
    """The part's position among the parts of its parent, from 0."""
    id: str
    """The ID of the part's job."""
    state: JobState
    """The final state of the part."""
    result: Any
    """The part's result, or `None` if the part has not succeeded."""
    error: str
    """The part's error, or an empty string."""
    finished: datetime
    """When the part finished."""
    retried_as: str | None
    """The ID of an unfinished copy of the part, which the parent now waits for."""


class PartReader:
    """Yields a `JobPart` for each finished part, in order, with `for` or with `async for`.

    You get a reader from `RunningJob.parts()` or `Jobs.parts()`, and can use it on any thread. Each
    loop reads the outcomes from the owner node, in pages of about 1 MiB. A plain `for` blocks while
    it reads a page.
    """

    total: int
    """The number of parts, including those that have not finished."""

    def __init__(self, total: int, read_page: ReadPage) -> None:
        self.total = total
        self._read_page = read_page

    def __repr__(self) -> str:
        return f"<headrace.PartReader of {self.total} parts>"

    def __iter__(self) -> Iterator[JobPart]:
        start = 0 if self.total else None
        while start is not None:
            rows, start = self._read_page(start)
            for row in rows:
                yield JobPart(*row)

    async def __aiter__(self) -> AsyncIterator[JobPart]:
        from .aio._calls import blocking  # noqa: PLC0415 - asyncio is slow to import

        start = 0 if self.total else None
        while start is not None:
            rows, start = await blocking(self._read_page, start)
            for row in rows:
                yield JobPart(*row)
