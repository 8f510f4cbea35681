"""The exceptions with which a job handler chooses the outcome of its attempt."""

from __future__ import annotations

from ._headrace import _to_seconds
from ._types import Seconds

_AGAIN = "its handler asked for another attempt"


class Cancel(Exception):
    """Raise this in a handler if the job can never succeed.

    The job finishes in the state `ERROR` without a retry, and `why` becomes its error.
    """

    def __init__(self, why: str) -> None:
        super().__init__(why)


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
    counts against `max_attempts`, and `why` becomes the job's error.
    """

    after: Seconds | None
    """The delay before the next attempt. More than 100 years count as 100 years."""

    def __init__(self, why: str = _AGAIN, after: Seconds | None = None) -> None:
        super().__init__(why)
        if after is not None:
            _to_seconds(after, f"Retry({why!r}): after")
        self.after = after
