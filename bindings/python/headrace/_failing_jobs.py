"""Names the failing job that holds up an async wait, or a wait for many jobs.

nodes/control/failing_jobs.h does the same for the blocking wait for one job.
"""

from __future__ import annotations

from time import monotonic

from ._headrace import JobHandle, JobInfo

LOOK_EVERY = 3.0  # kFirstLook in nodes/control/failing_jobs.cc
_MOST_LOOKUPS = 16  # In each such period, by all waits of the process together.


class _Lookups:
    """The counter needs no lock, because a race changes only the number of lookups."""

    left = 0
    renewed_at = -LOOK_EVERY


def may_look() -> bool:
    """Returns whether a wait may look its job up now."""
    if (now := monotonic()) >= _Lookups.renewed_at + LOOK_EVERY:
        _Lookups.left, _Lookups.renewed_at = _MOST_LOOKUPS, now
    _Lookups.left -= 1
    return _Lookups.left >= 0


def next_pause(pause: float) -> float:
    """Returns the time until the next lookup, which grows because a workflow needs a search."""
    return min(2 * pause, 600.0)


def name(job: JobInfo | None) -> str:
    """Returns the end of a message about a wait that `job` holds up."""
    if job is None or job.finished is not None:
        return ""
    return f"; job {job.id} ({job.topic}) is still {job._describe_unfinished()}"


def report(handle: JobHandle, job: JobInfo | None) -> bool:
    """Logs the last error of an unfinished job, and returns whether the job has one."""
    if job is None or not job.error or job.finished is not None:
        return False
    handle._warn_of_failure(job)
    return True
