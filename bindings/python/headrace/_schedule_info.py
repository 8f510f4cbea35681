"""What is told of a schedule. Times are in its zone; durations are seconds."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timezone, tzinfo
from typing import Any, Literal
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from ._types import CatchUp, JobState, Overlap


@dataclass(frozen=True)
class Declarer:
    """`source` is the file's path, the program's name, or user@host."""

    kind: Literal["person", "program", "file"]
    source: str
    node: str
    node_name: str


@dataclass(frozen=True)
class Firing:
    """`due` is the time that it was for, `id` that of its job or event."""

    due: datetime
    at: datetime
    id: str
    node: str


@dataclass(frozen=True)
class ScheduleOutcome:
    """How the newest of its jobs that have ended did so."""

    job: str
    state: JobState
    added: datetime
    finished: datetime


@dataclass(frozen=True)
class ScheduleCounts:
    """What became of its times."""

    fired: int
    caught_up: int  # those of them that had been missed
    skipped: int  # the job before had not ended
    missed: int  # and not caught up
    refused: int  # by a queue that was full, draining or not there


@dataclass(frozen=True)
class ScheduleInfo:
    """A schedule as it was declared, and how it stands."""

    name: str
    when: list[str]
    tz: str
    job: dict[str, Any] | None  # its topic, params, and the options that were given
    event: dict[str, Any] | None  # likewise
    catch_up: CatchUp
    overlap: Overlap
    jitter: float
    first: datetime | None
    last: datetime | None
    failover: bool
    state: Literal["active", "suspended", "finished", "waiting", "removed"]
    remark: str  # what whoever looks at it should know
    declarer: Declarer
    orphan: bool  # no program or file of a node that runs declares it; it fires on
    home: str
    home_name: str
    fires_at: str | None  # the home, or who stands in for it
    fires_at_name: str | None
    next: list[datetime]  # twelve, if there are so many; without jitter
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
