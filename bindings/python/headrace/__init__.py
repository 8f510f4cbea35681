"""Publish/subscribe events and durable job queues, with no broker to run.

Each program opens a `Node`. This worker joins a daemon and runs jobs until you press Ctrl-C:

    import headrace

    with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:

        @node.consumer("text.upper")
        def upper(job: headrace.RunningJob) -> str:
            return job.params["text"].upper()

        node.run()

Pass durations as seconds or as a `timedelta`, and times as aware `datetime` objects. Returned
durations are seconds. The IDs of nodes, jobs and events are strings of 32 hex digits. Failed calls
raise a subclass of `Error`. A call raises `Timeout` when its `timeout` passes, unless its
description says otherwise.

Parameters, results and settings can hold `None`, `bool`, 64-bit `int`, `float`, `str`, `bytes`,
`bytearray`, `memoryview`, aware `datetime` and `Ext`, also nested in lists, tuples and dicts with
`str` keys. See docs/guides/python.md.
"""

from . import _forks  # noqa: F401 - registers its hook
from ._durable import (
    Committed,
    DestinationInfo,
    Durable,
    OutboxInfo,
    OutboxRow,
    Stored,
    Transaction,
)
from ._evaluator import Evaluator
from ._headrace import (
    Closed,
    Consumer,
    Error,
    Event,
    Ext,
    Forbidden,
    Full,
    Internal,
    InUse,
    Invalid,
    JobFailed,
    JobHandle,
    JobInfo,
    Jobs,
    Member,
    Node,
    NoStore,
    NotFound,
    Outbox,
    OutcomeUnknown,
    Protocol,
    Published,
    Queue,
    Queues,
    Registration,
    RegistrationInfo,
    Reply,
    RequestFailed,
    RunningJob,
    Settings,
    Store,
    Subscription,
    Timeout,
    Unreachable,
    __version__,
)
from ._outcome import Cancel, GiveUp, HandBack, Retry
from ._reports import (
    JobFigures,
    JobList,
    Metric,
    OwnerInfo,
    Progress,
    QueueConsumer,
    QueueInfo,
    QueuePart,
    QueueReport,
    Tally,
    Timing,
)
from ._schedule_info import Declarer, Firing, ScheduleCounts, ScheduleInfo, ScheduleOutcome
from ._schedule_spec import ScheduleOptions
from ._schedules import Schedule, Schedules
from ._types import JobFilter, JobOptions, JobSpec

__all__ = [
    "Cancel",
    "Closed",
    "Committed",
    "Consumer",
    "Declarer",
    "DestinationInfo",
    "Durable",
    "Error",
    "Evaluator",
    "Event",
    "Ext",
    "Firing",
    "Forbidden",
    "Full",
    "GiveUp",
    "HandBack",
    "InUse",
    "Internal",
    "Invalid",
    "JobFailed",
    "JobFigures",
    "JobFilter",
    "JobHandle",
    "JobInfo",
    "JobList",
    "JobOptions",
    "JobSpec",
    "Jobs",
    "Member",
    "Metric",
    "NoStore",
    "Node",
    "NotFound",
    "Outbox",
    "OutboxInfo",
    "OutboxRow",
    "OutcomeUnknown",
    "OwnerInfo",
    "Progress",
    "Protocol",
    "Published",
    "Queue",
    "QueueConsumer",
    "QueueInfo",
    "QueuePart",
    "QueueReport",
    "Queues",
    "Registration",
    "RegistrationInfo",
    "Reply",
    "RequestFailed",
    "Retry",
    "RunningJob",
    "Schedule",
    "ScheduleCounts",
    "ScheduleInfo",
    "ScheduleOptions",
    "ScheduleOutcome",
    "Schedules",
    "Settings",
    "Store",
    "Stored",
    "Subscription",
    "Tally",
    "Timeout",
    "Timing",
    "Transaction",
    "Unreachable",
    "__version__",
]
