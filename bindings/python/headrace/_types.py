"""The types of arguments, for use in annotations."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypedDict, Union
from uuid import UUID

if TYPE_CHECKING:
    from typing_extensions import Buffer


class _Array(Protocol):
    """A numpy array, whose stubs declare the buffer protocol only from Python 3.12 on."""

    @property
    def __array_interface__(self) -> dict[str, Any]: ...


Seconds = Union[float, timedelta, str]
"""A duration: seconds, a `timedelta` or text such as `"10m"`. See docs/reference/formats.md."""
Params = Mapping[str, Any]
"""Named values. See docs/guides/python.md for the types that a value can have."""
Payload = Union["Buffer", _Array]
"""Bulk data: `bytes`, an array or another buffer. An array is sent in row-major order."""
Level = Literal["disk", "os", "memory"]
"""A durability level, explained in docs/guarantees.md."""
JobState = Literal[
    "QUEUED", "DELAYED", "ACTIVE", "SUCCEEDED", "STOPPED", "GIVEN_UP", "ERROR", "DROPPED", "EXPIRED"
]
"""The state of a job, explained in docs/guides/jobs.md."""
StopReason = Literal["closing", "soft_time_limit", "stopped", "lost", "time_limit"]
"""Why a handler should stop, explained in docs/reference/jobs.md."""
MemberState = Literal["alive", "suspect", "dead", "left", "duplicate"]
"""The state of a member, explained in docs/operations/network.md."""
OnFailure = Literal["fail", "run", "stop"]
"""What a parent in a workflow does if one of its parts has not succeeded."""
Overflow = Literal["newest", "oldest", "latest"]
"""What the full buffer of a registration drops. See `Node.register()`."""
CatchUp = Literal["none", "one", "all"]
"""Which missed times of a schedule fire later. See docs/guides/schedules.md."""
Overlap = Literal["skip", "queue", "allow", "cancel"]
"""What a schedule does if its previous job has not finished. See docs/guides/schedules.md."""


class _JobSpecNeeded(TypedDict):
    topic: str


class _CommonJobOptions(TypedDict, total=False):
    """The options that are the same for `Jobs.add()` and for the job of a schedule."""

    priority: int | None
    """From 0 to 9 (highest). By default the queue's setting, 4 unless changed."""
    max_attempts: int | Literal["unlimited"] | None
    """From 1 to 1,000, or `"unlimited"`. By default the queue's setting, 10 unless changed."""
    queue: str | None
    """An existing queue to use instead of the one that matches the topic."""
    key: str | None
    """The ordering key. A queue runs jobs with the same key one at a time, in order."""
    key_until: Literal["returned", "done"] | None
    """With `"done"`, a job that returns a workflow holds its `key` until that has finished."""
    delay: Seconds | None
    """How long the job waits before it may start."""
    unique: str | None
    """The deduplication key. While a job of this topic holds it, no other job is added."""
    unique_until: Literal["done", "started"] | None
    """When the job releases its `unique` key, `"done"` by default."""
    unique_for: Seconds | None
    """Also holds the `unique` key after the job has finished, until this long after its add."""
    unique_after: Literal["any", "success"] | None
    """Which ends keep the key for `unique_for`: only a `"success"` (default), or `"any"`."""
    time_limit: Seconds | None
    """An attempt fails after this long. Its thread is not killed."""
    soft_time_limit: Seconds | None
    """Sets `job.stopping` after this long."""
    title: str | None
    """The display name."""
    tags: Iterable[str] | None
    """Up to 16 labels to find the job by."""
    correlation_id: str | None
    """Ties the job to the request that caused it. At most 255 bytes."""
    headers: dict[str, str] | None
    """Metadata for the handler, such as a trace context. At most 64 headers and 16 KiB."""


class JobOptions(_CommonJobOptions, total=False):
    """The keyword options of `Jobs.add()`, where `None` selects the default.

    A time can be a string, as in docs/reference/formats.md. See docs/reference/jobs.md for the
    exact rules of each option.
    """

    not_before: datetime | str | None
    """The earliest time at which the job may start."""
    expires: datetime | Seconds | None
    """A time, or a duration from now, after which no attempt starts."""
    deadline: datetime | Seconds | None
    """A time, or a duration from now, at which the job is stopped with all its parts."""
    level: Level
    """Whether the job survives a power cut (`"disk"`, the default), a crash (`"os"`) or neither."""
    id: str | UUID | None
    """An ID of your choice, which makes adding the same job again idempotent."""


class JobSpec(_JobSpecNeeded, JobOptions, total=False):
    """One job for `Jobs.add_many()`: a `topic`, and optionally the other arguments of `add()`."""

    params: Params | None
    payload: bytes | bytearray | memoryview | _Array


class Criteria(TypedDict, total=False):
    """The keys of `JobFilter` other than `state` and `topic`."""

    queue: str | None
    where: str | None
    """A selector (filter expression) over the job's parameters."""
    key: str | None
    """The ordering key."""
    tag: str | None
    """One of the job's tags."""
    since: datetime | None
    """Matches jobs that were added at or after this time."""
    until: datetime | None
    """Matches jobs that were added before this time."""
    min_attempts: int | None
    """The lowest `JobInfo.attempt` to match."""
    max_attempts: int | None
    """The highest `JobInfo.attempt` to match."""
    failed: bool
    """Matches unretried jobs that are `GIVEN_UP`, `ERROR` or `EXPIRED`, or missed a deadline."""
    retried: bool | None
    """Whether `Jobs.retry()` has made a copy of the job."""
    worker: str | None
    """The name or ID of the node that runs the job or ran it last, or the name of its host."""
    credential: str | None
    """The name of the credential that added the job."""
    tenant: str | None
    """The name in `JobInfo.tenant`."""
    everywhere: bool
    """Searches all owner nodes of the cluster."""
    cluster_queues: bool
    """Also searches the other owner nodes, but only for jobs of cluster queues."""


class JobFilter(Criteria, total=False):
    """The keywords that select jobs, all of which must match."""

    state: JobState | Iterable[JobState] | None
    topic: str | None
    """A topic or a wildcard pattern. `"*"` matches all jobs."""
