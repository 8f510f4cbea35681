"""Remembers the batches whose outcome is unknown, so that `enqueue_many()` can repeat them.

A client or a node gives the jobs of a batch consecutive IDs, and the error names the first.
"""

from __future__ import annotations

from .._headrace import Invalid, OutcomeUnknown

_MOST_REMEMBERED = 10_000
_sizes: dict[str, int] = {}  # By the ID of the batch's first job.


def remember(error: OutcomeUnknown, jobs: int) -> None:
    """Also adds the remedy to the error's message."""
    if jobs == 1 or error.id is None:
        return
    _sizes[error.id] = jobs
    for oldest in list(_sizes)[:-_MOST_REMEMBERED]:
        _sizes.pop(oldest, None)
    error.args = (f"{error}; for that, pass the same calls to using(id=error.id).enqueue_many()",)


def ids_of_repeat(first: str, jobs: int) -> list[str]:
    if _sizes.get(first) != jobs:
        raise Invalid(
            "id: several jobs cannot have the same ID; enqueue each job by itself, unless you "
            "repeat the same calls with the `id` of their OutcomeUnknown"
        )
    high, low = first[:16], int(first[16:], 16)
    return [f"{high}{(low + index) % 2**64:016x}" for index in range(jobs)]
