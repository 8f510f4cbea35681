"""What is told of jobs and queues as a whole. Durations are seconds."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ._headrace import JobInfo

Row = dict[str, Any]


@dataclass(frozen=True)
class Progress:
    """Of an attempt. `eta`: when it will end, if it goes on as it began."""

    done: int
    total: int | None
    eta: datetime | None


@dataclass(frozen=True)
class OwnerInfo:
    """A node with a store, its unfinished jobs and the age of the first, as it last told."""

    id: str
    name: str
    away: bool
    unfinished: int | None
    oldest: float | None


class JobList(list[JobInfo]):
    """A page of jobs. `cursor` is None after the last; the jobs of owners `away` are missing."""

    cursor: str | None
    away: list[OwnerInfo]


class Tally(int):
    """Jobs that were counted or changed. `why` tells of the first of those that were `refused`."""

    refused: int
    why: str
    away: list[OwnerInfo]


@dataclass(frozen=True)
class Timing:
    """Of attempts. The percentiles are right within 7 %."""

    count: int
    mean: float
    p50: float
    p90: float
    p99: float


@dataclass(frozen=True)
class JobFigures:
    """How jobs stand now; from `succeeded` on, since their owners started.

    unconsumed: of the queued, those that no node takes. oldest: for how long the first has waited.
    failed: attempts that another was to follow. cancelled: jobs that ended without success.
    """

    queued: int
    delayed: int
    active: int
    unconsumed: int
    oldest: float | None
    oldest_unconsumed: float | None
    succeeded: int
    failed: int
    cancelled: int
    wait: Timing
    run: Timing


@dataclass(frozen=True)
class QueuePart(JobFigures):
    """Of one topic, or one owner."""

    name: str


@dataclass(frozen=True)
class QueueConsumer:
    """barred: its node is suspended, or not among the queue's. From `hwm` on: of all its queues."""

    node: str
    name: str
    topics: str
    slots: int
    barred: bool
    run: Timing
    hwm: int
    lwm: int
    held: int
    running: int


@dataclass(frozen=True)
class QueueInfo(QueuePart):
    """`why` its jobs wait, if any do. `topics` and `consumers` are told by Queue.info() alone."""

    type: str
    options: dict[str, Any]
    why: str
    home: str | None
    owners: list[QueuePart]
    topics: dict[str, QueuePart]
    consumers: list[QueueConsumer]
    away: list[OwnerInfo]


@dataclass(frozen=True)
class QueueReport(JobFigures):
    """All queues, without the jobs of the owners that are `away`."""

    queues: dict[str, QueueInfo]
    away: list[OwnerInfo]
    suspended_nodes: list[str]


def owners(rows: list[Row]) -> list[OwnerInfo]:
    return [OwnerInfo(**row) for row in rows]


def job_list(jobs: list[JobInfo], cursor: str, away: list[Row]) -> JobList:
    page = JobList(jobs)
    page.cursor, page.away = cursor or None, owners(away)
    return page


def tally(count: int, refused: int, why: str, away: list[Row]) -> Tally:
    made = Tally(count)
    made.refused, made.why, made.away = refused, why, owners(away)
    return made


def report(row: Row) -> QueueReport:
    away = owners(row["away"])
    queues = {queue["name"]: _queue(queue, away) for queue in row["queues"]}
    return QueueReport(**_timed(row, queues=queues, away=away))


def _timed(row: Row, **others: Any) -> Row:
    return row | {name: Timing(**row[name]) for name in ("wait", "run") if name in row} | others


def _queue(row: Row, away: list[OwnerInfo]) -> QueueInfo:
    parts = [QueuePart(**_timed(part)) for part in row["owners"]]
    topics = {part["name"]: QueuePart(**_timed(part)) for part in row["topics"]}
    consumers = [QueueConsumer(**_timed(one)) for one in row["consumers"]]
    return QueueInfo(**_timed(row, owners=parts, topics=topics, consumers=consumers, away=away))
