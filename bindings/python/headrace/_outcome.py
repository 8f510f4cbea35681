"""What a handler of jobs may raise to say how its attempt ended."""

from __future__ import annotations

from datetime import timedelta

_AGAIN = "its handler asked for another attempt"


class Cancel(Exception):
    """The job can never succeed: it ends in ERROR, without a further attempt.

    `why` is shown with the job.
    """

    def __init__(self, why: str) -> None:
        super().__init__(why)


class GiveUp(Exception):
    """The attempt failed, and no further one is to be made: the job ends GIVEN_UP."""

    def __init__(self, why: str = "its handler gave up") -> None:
        super().__init__(why)


class HandBack(Exception):
    """The handler breaks off: the job waits again, and this was no attempt.

    With `after` (seconds or a timedelta) the job is DELAYED for that long. Without it the job may
    run again at once. If a handler hands the same job back repeatedly although `job.stopping` is
    not set, the job pauses for 0.1 s, then twice as long each time, up to 30 s.

    At a soft time limit, breaking off is a failed attempt.
    """

    after: float | timedelta | None = None

    def __init__(self, *args: object, after: float | timedelta | None = None) -> None:
        super().__init__(*args)
        if after is not None:
            self.after = after


class Retry(Exception):
    """The attempt failed; the job is tried again `after` seconds (or a timedelta) from now.

    None: after the usual backoff. It counts as an attempt like every failure. `why` is shown with
    the job, and may be left out: Retry(after=30).
    """

    def __init__(self, why: str = _AGAIN, after: float | timedelta | None = None) -> None:
        super().__init__(why)
        self.after = after
