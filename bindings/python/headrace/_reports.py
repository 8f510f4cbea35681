"""Reports on jobs, queues and nodes, with durations in seconds."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal, get_args

from ._headrace import JobInfo
from ._types import JobState

Row = dict[str, Any]


@dataclass(frozen=True)
class Metric:
    """A counter or a gauge from `Node.metrics()`."""

    name: str
    kind: Literal["counter", "gauge"]
    """A counter only grows while its node runs. A gauge can rise and fall."""
    value: int
    help: str
    """One sentence that says what the value means."""


@dataclass(frozen=True)
class Progress:
    """The progress of an attempt, as reported by `RunningJob.progress()`."""

    done: int
    """The number of completed steps."""
    total: int | None
    """The number of all steps, if known."""
    eta: datetime | None
    """When the attempt will finish at its pace so far."""


@dataclass(frozen=True)
class JobParts:
    """The counts of a parent's parts, from `JobInfo.parts`."""

    total: int
    """The number of all parts. A job that has returned a workflow has one."""
    succeeded: int
    """The number of parts that have succeeded."""
    unsuccessful: int
    """The number of parts that have finished in another state."""


@dataclass(frozen=True)
class JobDelivery:
    """One delivery of a job to a worker, from `JobInfo.delivery_log`."""

    node: str
    """The ID of the worker's node."""
    worker: str | None
    """The name of the worker's node, such as `birch/render`, if it is known."""
    started: datetime
    """When the job was dispatched. A prefetched job starts to run later."""
    ended: datetime | None
    """When the delivery ended, or `None` while it is active."""
    outcome: str
    """How the delivery ended, such as `"failed"` or `"lost"`. See docs/reference/jobs.md."""
    error: str | None
    """The attempt's error, or the reason that the delivery ended."""
    counted: bool
    """Whether the delivery counted as a failed attempt, against `max_attempts`."""


@dataclass(frozen=True)
class OwnerInfo:
    """A node that stores jobs, with the counts that it last reported."""

    id: str
    name: str
    away: bool
    """Whether the node is offline or did not answer."""
    unfinished: int | None
    """The number of its unfinished jobs."""
    oldest: float | None
    """The age of its oldest unfinished job."""


class JobList(list[JobInfo]):
    """A page of jobs from `Jobs.find()`."""

    cursor: str | None
    """The `after` argument for the next page, or `None` on the last page."""
    away: list[OwnerInfo]
    """The offline owner nodes, whose jobs are missing."""
    partial: bool
    """Whether other owner nodes were left out, which `everywhere=True` would include."""


class WorkflowCounts(dict[JobState, int]):
    """The number of a workflow's jobs in each state, from `JobHandle.workflow_counts()`."""

    total: int
    """The number of all jobs. It grows when a job returns a workflow."""
    finished: int
    """The number of jobs in a final state."""
    away: list[OwnerInfo]
    """The offline owner nodes, whose jobs are not included."""


class Tally(int):
    """The number of jobs that a call counted or changed."""

    refused: int
    """The number of jobs that could not be changed."""
    why: str
    """The reason for the first refusal."""
    away: list[OwnerInfo]
    """The offline owner nodes, whose jobs are not included."""
    ids: list[str]
    """The IDs of the new jobs that `Jobs.retry()` added."""
    partial: bool
    """Whether other owner nodes were left out, which `everywhere=True` would include."""


@dataclass(frozen=True)
class Timing:
    """Statistics of durations in seconds, with percentiles accurate to 7%."""

    count: int
    mean: float
    p50: float
    p90: float
    p99: float


@dataclass(frozen=True)
class JobFigures:
    """Job statistics.

    `queued`, `delayed` and `active` count the jobs that are now in these states. The fields from
    `succeeded` on cover the time since the owner nodes started.
    """

    queued: int
    delayed: int
    active: int
    unconsumed: int
    """The number of queued jobs that no node consumes."""
    oldest: float | None
    """How long the oldest queued job has waited."""
    oldest_unconsumed: float | None
    """How long the oldest unconsumed job has waited."""
    succeeded: int
    failed: int
    """The number of failed attempts that led to a retry."""
    cancelled: int
    """The number of jobs that finished in any state other than `SUCCEEDED`."""
    wait: Timing
    """How long attempts waited to start after they were due."""
    run: Timing
    """How long attempts ran."""
    failed_jobs: int = field(default=0, kw_only=True)
    """The part of `cancelled` that failed for good: `GIVEN_UP`, `ERROR` or `EXPIRED`."""
    stopped: int = field(default=0, kw_only=True)
    """The part of `cancelled` that finished as `STOPPED` or `DROPPED`."""
    unhandled: int = field(default=0, kw_only=True)
    """The number of retained jobs that failed for good and have not been retried.

    This count survives a restart. It is 0 for a topic.
    """


@dataclass(frozen=True)
class QueuePart(JobFigures):
    """The statistics of one topic or one owner node within a queue."""

    name: str


@dataclass(frozen=True)
class QueueConsumer:
    """A consumer of a queue.

    `hwm`, `lwm`, `held` and `running` cover all of its queues, and are 0 if its node did not
    answer.
    """

    node: str
    """The ID of the consumer's node."""
    name: str
    """The name of the consumer's node."""
    topics: str
    slots: int
    """The number of handlers that can run at once."""
    barred: bool
    """Whether the consumer may take no job of this queue. `reason` says why."""
    run: Timing
    """How long the consumer's attempts ran."""
    hwm: int
    """The prefetch limit (high watermark)."""
    lwm: int
    """The low watermark, at which the consumer receives more jobs."""
    held: int
    """The number of prefetched and running jobs."""
    running: int
    succeeded: int = 0
    """The number of its runs in this queue that succeeded."""
    failed: int = 0
    """The number of its runs in this queue that failed."""
    failures_in_a_row: int = 0
    """The number of its runs that failed since its last success."""
    last_error: str = ""
    """The error of its last failed run."""
    paused_until: datetime | None = None
    """The end of its pause, if it is a command worker that failed while others succeeded."""
    reason: str = ""
    """Why it gets no jobs of this queue: `"drained"`, `"suspended"`, `"nodes"`, `"queues"`,
    `"limit"` or `"isolation"`. Empty if it gets jobs."""
    why: str = ""
    """The same reason as a clause, for people."""


@dataclass(frozen=True)
class QueueInfo(QueuePart):
    """The options and statistics of a queue."""

    type: str
    """`"unordered"`, `"round_robin"`, `"keyed"` or `"ordered"`."""
    options: dict[str, Any]
    """The options that were set."""
    why: str
    """The reason that jobs are waiting, or an empty string."""
    home: str | None
    """The name of the home node of a cluster queue."""
    owners: list[QueuePart]
    """The statistics by owner node."""
    topics: dict[str, QueuePart]
    """The statistics by topic, filled only by `Queue.info()`."""
    consumers: list[QueueConsumer]
    """The consumers, filled only by `Queue.info()`."""
    away: list[OwnerInfo]
    """The offline owner nodes, whose jobs are not included."""
    failing: list[QueueConsumer] = field(default_factory=list)
    """The consumers whose last run failed, including all paused consumers."""


@dataclass(frozen=True)
class QueueReport(JobFigures):
    """The statistics of all queues, in total and by name."""

    queues: dict[str, QueueInfo]
    away: list[OwnerInfo]
    """The offline owner nodes, whose jobs are not included."""
    suspended_nodes: list[str]


def owners(rows: list[Row]) -> list[OwnerInfo]:
    return [OwnerInfo(**row) for row in rows]


def job_list(jobs: list[JobInfo], cursor: str, away: list[Row], partial: bool) -> JobList:
    page = JobList(jobs)
    page.cursor, page.away, page.partial = cursor or None, owners(away), partial
    return page


def workflow_counts(states: Mapping[JobState, int], away: list[Row]) -> WorkflowCounts:
    counts = WorkflowCounts({state: states.get(state, 0) for state in get_args(JobState)})
    counts.total = sum(counts.values())
    counts.finished = counts.total - counts["QUEUED"] - counts["DELAYED"] - counts["ACTIVE"]
    counts.away = owners(away)
    return counts


def tally(
    count: int, refused: int, why: str, away: list[Row], ids: list[str], partial: bool
) -> Tally:
    made = Tally(count)
    made.refused, made.why, made.away, made.ids = refused, why, owners(away), ids
    made.partial = partial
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
    row = row | {"failing": [QueueConsumer(**_timed(one)) for one in row["failing"]]}
    return QueueInfo(**_timed(row, owners=parts, topics=topics, consumers=consumers, away=away))
