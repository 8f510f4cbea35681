"""The exceptions with which a job handler chooses the outcome of its attempt."""

from __future__ import annotations

import sys

from ._headrace import _to_seconds
from ._types import Seconds

_AGAIN = "its handler asked for another attempt"
LEFT_EARLY = "it returned after it saw `stopping`; if its work was done, call job.mark_complete()"


class Cancel(Exception):
    """Raise this in a handler if the job can never succeed.

    The job finishes in the state `ERROR` without a retry, and `why` becomes its error.
    """

    def __init__(self, why: str) -> None:
        super().__init__(why)


class CannotRun(Cancel):
    """Sends the job to a worker that has not tried it. If there is none, this acts as `Cancel`."""


class GiveUp(Exception):
    """Raise this in a handler to fail the attempt and skip the remaining attempts.

    The job finishes in the state `GIVEN_UP`, and `why` becomes its error.
    """

    def __init__(self, why: str = "its handler gave up") -> None:
        super().__init__(why)


class HandBack(Exception):
    """Raise this in a handler to requeue the job without counting an attempt.

    With `after`, the job is `DELAYED` for that long. Otherwise it may run again at once. A job that
    is handed back repeatedly while `job.stopping` is not set pauses for 0.1 s, then twice as long
    each time, up to 30 s.

    After a soft time limit, handing the job back counts as a failed attempt.
    """

    after: Seconds | None = None
    """How long the job waits before it may run again. More than 100 years count as 100 years."""

    def __init__(self, *args: object, after: Seconds | None = None) -> None:
        super().__init__(*args)
        if after is not None:
            _to_seconds(after, "HandBack: after")
            self.after = after


class Retry(Exception):
    """Raise this in a handler to fail the attempt and choose the delay before the next one.

    For example, `raise Retry(after=30)`. Without `after`, the queue's backoff applies. The attempt
    counts against `max_attempts`, and `why` becomes the job's error. The error also names the
    exception that was being handled, or that follows `from`.
    """

    after: Seconds | None
    """The delay before the next attempt. More than 100 years count as 100 years."""

    def __init__(self, why: str = _AGAIN, after: Seconds | None = None) -> None:
        super().__init__(why)
        if after is not None:
            _to_seconds(after, f"Retry({why!r}): after")
        self.after = after


def members(exception: BaseException) -> list[BaseException]:
    """Returns the exceptions in a group at any depth, or else the exception itself."""
    # In Python 3.10, anyio and others take the class from the package exceptiongroup.
    home = sys.modules.get("builtins" if sys.version_info >= (3, 11) else "exceptiongroup")
    if not isinstance(exception, getattr(home, "BaseExceptionGroup", ())):
        return [exception]
    return [member for each in exception.exceptions for member in members(each)]  # type: ignore[attr-defined]


def deciding(exception: BaseException) -> BaseException:
    """Returns the exception that decides the outcome of an attempt, which may be inside a group.

    `HandBack` and a cancellation count no attempt, so they do not outweigh an ordinary exception.
    """
    inside = members(exception)
    if inside[0] is exception:
        return exception
    for kind in KeyboardInterrupt, GeneratorExit, Cancel, GiveUp:
        for member in inside:
            if isinstance(member, kind):
                return member
    if retries := [member for member in inside if isinstance(member, Retry)]:
        return max(retries, key=_delay)
    cancelled = getattr(sys.modules.get("asyncio"), "CancelledError", ())
    others = [member for member in inside if not isinstance(member, cancelled)]
    if not all(isinstance(member, HandBack) for member in others):
        return exception
    return max(others or inside, key=_delay)


def _delay(exception: BaseException) -> float:
    after = getattr(exception, "after", None)
    return -1 if after is None else _to_seconds(after, "after")
