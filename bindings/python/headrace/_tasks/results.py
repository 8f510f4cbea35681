"""Turns the outcomes of a job's parts into the first argument of its task."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, Any

from .._headrace import Invalid, JobFailed, RunningJob, Timeout, Unreachable
from .._outcome import HandBack
from .._values import Signature
from .._values.containers import UNTYPED, Items, Paged
from .._values.converter import Converter, Mismatch
from .._values.passing import Passing
from .._values.unions import Nullable

if TYPE_CHECKING:
    from .._parts import JobPart


class Results:
    """The results of a job's parts, which `for` and `async for` read in pages.

    Each result is decoded by the return annotation of the part's task. If this worker lacks that
    task or the task has no annotation, the annotation of the parent's parameter applies.

    `refuse` makes the exception for a job that does not fit this worker's code.
    """

    def __init__(
        self,
        job: RunningJob,
        passing: object,
        signature: Signature,
        signature_of: Callable[[str], Signature | None],
        refuse: Callable[[str], Exception],
    ) -> None:
        self._parts = job.parts(timeout=None)
        self._signature = signature
        self._refuse = refuse
        try:
            self._passing = Passing(passing)
            expected = signature.resolve().first_converter()
            if not self._passing.as_list and self._parts.total != 1:
                raise Mismatch(f"the job needs one part, but has {self._parts.total}")
        except Mismatch as error:
            raise refuse(f"{signature.name}(): {error.why}") from None

        self._is_paged = False
        if self._passing.as_list:
            whole = expected.other if isinstance(expected, Nullable) else expected
            # A plain loop over pages would block the event loop of an async task.
            self._is_paged = isinstance(whole, Paged) and (whole.is_async or not signature.is_async)
            expected = whole.item if isinstance(whole, Items) else UNTYPED

        @cache
        def converter_of(topic: str | None) -> Converter:
            part = None if topic is None else signature_of(topic)
            own = UNTYPED if part is None else part.resolve().result
            return expected if own is UNTYPED else own

        self._converter_of = converter_of

    def __repr__(self) -> str:
        return f"<the results of {len(self)} parts>"

    def __len__(self) -> int:
        return self._parts.total

    def __iter__(self) -> Iterator[Any]:
        return map(self._decode, self._parts)

    async def __aiter__(self) -> AsyncIterator[Any]:
        async for part in self._parts:
            yield self._decode(part)

    def argument(self) -> Any:
        """Returns the task's first argument."""
        if self._is_paged:
            return self
        with _requeuing_while_offline():
            return self._shaped(list(self))

    async def aargument(self) -> Any:
        if self._is_paged:
            return self
        with _requeuing_while_offline():
            return self._shaped([result async for result in self])

    def _shaped(self, results: list[Any]) -> Any:
        return results if self._passing.as_list else results[0]

    def _decode(self, part: JobPart) -> Any:
        if part.state != "SUCCEEDED":
            return _failure_of(part)
        try:
            return self._converter_of(self._passing.topic_of(part.index)).decode(part.result)
        except Mismatch as error:
            why, cause = f"result{error.path}: {error.why}", error.__cause__
        except Invalid as error:  # The part's task has an unusable annotation.
            why, cause = str(error), None
        raise self._refuse(f"{self._signature.name}(): part {part.index}: {why}") from cause


def _failure_of(part: JobPart) -> JobFailed:
    failure = JobFailed(f"job {part.id} ended {part.state}{': ' if part.error else ''}{part.error}")
    failure.id, failure.state = part.id, part.state
    return failure


@contextmanager
def _requeuing_while_offline() -> Iterator[None]:
    """The task has not started yet, so an offline owner node must not cost the job an attempt."""
    try:
        yield
    except (Timeout, Unreachable) as error:
        raise HandBack(f"cannot read the results of the job's parts: {error}") from error
