"""Types for annotations: what the calls take."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any, Literal, TypedDict, Union

Seconds = Union[float, timedelta]
# Values: None, bool, int within 64 bit, float, str, bytes, bytearray, memoryview, aware datetime,
# Ext, and lists, tuples and dicts with str keys of these.
Params = dict[str, Any]
Level = Literal["disk", "os", "memory"]
JobState = Literal[
    "QUEUED", "DELAYED", "ACTIVE", "SUCCEEDED", "STOPPED", "GIVEN_UP", "ERROR", "DROPPED", "EXPIRED"
]
MemberState = Literal["alive", "suspect", "dead", "left", "duplicate"]
Overflow = Literal["newest", "oldest", "latest"]
CatchUp = Literal["none", "one", "all"]
Overlap = Literal["skip", "queue", "allow", "cancel"]


class _JobSpecNeeded(TypedDict):
    topic: str


class JobOptions(TypedDict, total=False):
    """What jobs.add takes by name; None is as if it were left out. docs/guides/jobs.md says more."""

    priority: int | None  # 0 to 9, 9 first; by default as its queue says: 4
    max_attempts: int | Literal["unlimited"] | None  # likewise: 10
    level: Level  # "disk"
    id: str | None
    queue: str | None
    key: str | None  # jobs of one key run one by one, in order
    not_before: datetime | None
    delay: Seconds | None
    expires: datetime | Seconds | None  # no attempt begins later
    unique: str | None  # while a job of its topic holds this, the add returns that one
    unique_until: Literal["done", "started"] | None
    unique_for: Seconds | None
    time_limit: Seconds | None  # of an attempt, which then has failed
    soft_time_limit: Seconds | None  # sets job.stopping
    title: str | None
    tags: Iterable[str] | None


class JobSpec(_JobSpecNeeded, JobOptions, total=False):
    """One job of jobs.add_many: what jobs.add takes."""

    params: Params | None
    payload: bytes | bytearray | memoryview


class Criteria(TypedDict, total=False):
    queue: str | None
    where: str | None  # a selector over parameters
    key: str | None
    tag: str | None
    since: datetime | None  # added then or later
    until: datetime | None  # added before
    min_attempts: int | None
    max_attempts: int | None
    everywhere: bool  # at all owners of the cluster


class JobFilter(Criteria, total=False):
    """What jobs are found by: all of it must fit."""

    state: JobState | Iterable[JobState] | None
    topic: str | None  # or a pattern
