"""Logs that a wait without a timeout is for a job that has failed, and is being retried.

Many waits cause only a few lookups and messages. The limits need no lock, because a race changes
only the number of those.
"""

from __future__ import annotations

from time import monotonic

from ._headrace import JobInfo

LOOK_EVERY = 3.0  # kObserveWaitEvery in nodes/control/call_target.h


class _Allowance:
    """Allows something a number of times in each period."""

    def __init__(self, most: int, period: float) -> None:
        self._most, self._period = most, period
        self._left, self._ends_at = 0, 0.0

    def take(self) -> bool:
        if (now := monotonic()) >= self._ends_at:
            self._left, self._ends_at = self._most, now + self._period
        self._left -= 1
        return self._left >= 0

    @property
    def is_used_up(self) -> bool:
        return self._left <= 0


_lookups = _Allowance(16, LOOK_EVERY)
_messages = _Allowance(5, 60.0)


def next_pause(pause: float) -> float:
    """Returns the time until the next lookup, which grows because a workflow needs a search."""
    return min(2 * pause, 600.0)


def name(job: JobInfo | None) -> str:
    """Returns the end of a message about a wait that `job` holds up."""
    if job is None or job.finished is not None:
        return ""
    return f"; job {job.id} ({job.topic}) is still {job._describe_unfinished()}"


def may_look() -> bool:
    """Returns whether a wait may look its job up now."""
    return _lookups.take()


def report(job: JobInfo | None) -> bool:
    """Logs the last error of an unfinished job, and returns whether the job has one."""
    if job is None or not job.error or job.finished is not None:
        return False
    if _messages.take():
        from . import _log  # noqa: PLC0415 - logging is slow to import

        _log.warning(
            "job.wait_for_retry",
            "still waiting for job %s (%s), which is %s%s",
            job.id,
            job.topic,
            job._describe_unfinished(),
            "; further such jobs are not logged for up to a minute" if _messages.is_used_up else "",
        )
    return True
