"""Reports on schedules, with times in the schedule's time zone and durations in seconds."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timezone, tzinfo
from typing import Any, Literal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from ._types import CatchUp, JobState, Overlap


@dataclass(frozen=True)
class Declarer:
    """The source that defined a schedule."""

    kind: Literal["person", "program", "file"]
    """`"person"` stands for the command line, a client, or a program that passed `keep`."""
    source: str
    """The file's path, the program's name, or `user@host`."""
    node: str
    """The ID of the node at which the schedule was defined."""
    node_name: str


@dataclass(frozen=True)
class Firing:
    """One firing of a schedule."""

    due: datetime
    """The scheduled time."""
    at: datetime
    """The actual time."""
    id: str
    """The ID of the job or event."""
    node: str
    """The ID of the node that fired."""


@dataclass(frozen=True)
class ScheduleOutcome:
    """The outcome of a schedule's newest finished job."""

    job: str
    """The job's ID."""
    state: JobState
    added: datetime
    finished: datetime


@dataclass(frozen=True)
class ScheduleCounts:
    """The counters of a schedule."""

    fired: int
    """The number of jobs or events that the schedule created."""
    caught_up: int
    """The number of firings that made up for a missed time."""
    skipped: int
    """The number of times that were skipped because the previous job had not finished."""
    missed: int
    """The number of times that were missed and not caught up."""
    refused: int
    """The number of times not caught up after the queue was full, draining or missing."""


@dataclass(frozen=True)
class ScheduleInfo:
    """The definition and state of a schedule.

    `Schedules.set()` and `ScheduleOptions` describe the fields from `name` to `failover`.
    """

    name: str
    when: list[str]
    tz: str
    job: dict[str, Any] | None
    """The job's topic, parameters and given options, or `None` for an event."""
    event: dict[str, Any] | None
    """The event's topic, parameters and given options, or `None` for a job."""
    catch_up: CatchUp
    overlap: Overlap
    jitter: float
    first: datetime | None
    last: datetime | None
    failover: bool
    state: Literal["active", "suspended", "finished", "waiting", "removed"]
    """`"finished"` means that no time is left, and `"waiting"` that no node can fire it now."""
    remark: str
    """A warning or an explanation of the state, or an empty string."""
    declarer: Declarer
    orphan: bool
    """Whether no running program or daemon defines the schedule. It fires unless renamed."""
    home: str
    """The ID of the home node, which normally fires the schedule."""
    home_name: str
    fires_at: str | None
    """The ID of the node that fires it now: the home node, a failover node or `None`."""
    fires_at_name: str | None
    next: list[datetime]
    """Up to twelve next times, without jitter."""
    last_firing: Firing | None
    outcome: ScheduleOutcome | None
    counts: ScheduleCounts


def _zone(name: str) -> tzinfo:
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):  # another machine has declared it
        return timezone.utc


def schedule_info(row: dict[str, Any]) -> ScheduleInfo:
    zone = _zone(row["tz"])

    def local(value: Any) -> Any:
        try:
            return value.astimezone(zone) if isinstance(value, datetime) else value
        except OverflowError:  # datetime.max as its last time
            return value

    fields = {name: local(value) for name, value in row.items()}
    fields["next"] = [local(time) for time in row["next"]]
    for name, kind in (
        ("declarer", Declarer),
        ("last_firing", Firing),
        ("outcome", ScheduleOutcome),
        ("counts", ScheduleCounts),
    ):
        if row[name] is not None:
            fields[name] = kind(**{key: local(value) for key, value in row[name].items()})
    return ScheduleInfo(**fields)
