"""Publish/subscribe events and durable job queues, with no broker to run.

Each program opens a `Node`. This worker joins a daemon and runs jobs until you press Ctrl-C:

    import headrace

    with headrace.Node(join=["tcp://127.0.0.1:7420"]) as node:

        @node.consumer("text.upper")
        def upper(job: headrace.RunningJob) -> str:
            return job.params["text"].upper()

        node.run()

Pass durations as seconds, as a `timedelta` or as a string such as `"30s"`, and times as aware
`datetime` objects. See docs/reference/formats.md for the forms of durations, times and addresses.
Returned durations are seconds. The IDs of nodes, jobs and events are strings of 32 hex digits.
Failed calls raise a subclass of `Error`. A call raises `Timeout` when its `timeout` passes, unless
its description says otherwise.

Parameters, results and settings can hold `None`, `bool`, 64-bit `int`, `float`, `str`, `bytes`,
`bytearray`, `memoryview`, aware `datetime`, `Ext` and numpy's numbers, also nested in lists, tuples
and dicts with `str` keys. See docs/guides/python.md.
"""

from ._exits import children as _children  # noqa: F401 - registers its hook
from ._headrace import (
    Client,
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
    Loan,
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
    Replicas,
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

# A script must start fast, so the other names are imported at their first use. Add a new name to
# these imports, to _LAZY and to __all__.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from . import outbox as outbox
    from . import testing as testing
    from ._channel import Channel, EncodedEvent
    from ._channel_subscriptions import AsyncChannelSubscription, ChannelSubscription
    from ._connect import connect
    from ._durable import (
        Committed,
        DestinationInfo,
        Durable,
        OutboxInfo,
        OutboxRow,
        Replayed,
        Stored,
        Transaction,
    )
    from ._evaluator import Evaluator
    from ._job_context import current_job
    from ._outcome import Cancel, GiveUp, HandBack, Retry
    from ._process_index import process_index
    from ._parts import JobPart, PartReader
    from ._replica_info import ReplicaInfo, ReplicaSetInfo
    from ._reports import (
        JobDelivery,
        JobFigures,
        JobList,
        JobParts,
        Metric,
        OwnerInfo,
        Progress,
        QueueConsumer,
        QueueInfo,
        QueuePart,
        QueueReport,
        Tally,
        Timing,
        WorkflowCounts,
    )
    from ._schedule_info import Declarer, Firing, ScheduleCounts, ScheduleInfo, ScheduleOutcome
    from ._schedule_spec import ScheduleOptions
    from ._schedules import Schedule, Schedules
    from ._task_failure import TaskFailure
    from ._task_info import TaskInfo
    from ._task_options import FailureHookOptions, TaskOptions
    from ._tasks.app import App, AsyncTask, Task
    from ._tasks.completion import CompletedHandles, as_completed
    from ._tasks.handle import TaskHandle
    from ._tasks.workflow import Gathered, Workflow, gather
    from ._types import JobFilter, JobOptions, JobSpec, JobState
    from ._values import register_type
    from ._workflow_spec import WorkflowSpec

_LAZY = {
    "_channel": "Channel EncodedEvent",
    "_channel_subscriptions": "AsyncChannelSubscription ChannelSubscription",
    "_connect": "connect",
    "_durable": "Committed DestinationInfo Durable OutboxInfo OutboxRow Replayed Stored "
    "Transaction",
    "_evaluator": "Evaluator",
    "_job_context": "current_job",
    "_outcome": "Cancel GiveUp HandBack Retry",
    "_process_index": "process_index",
    "_parts": "JobPart PartReader",
    "_replica_info": "ReplicaInfo ReplicaSetInfo",
    "_reports": (
        "JobDelivery JobFigures JobList JobParts Metric OwnerInfo Progress QueueConsumer "
        "QueueInfo QueuePart QueueReport Tally Timing WorkflowCounts"
    ),
    "_schedule_info": "Declarer Firing ScheduleCounts ScheduleInfo ScheduleOutcome",
    "_schedule_spec": "ScheduleOptions",
    "_schedules": "Schedule Schedules",
    "_task_failure": "TaskFailure",
    "_task_info": "TaskInfo",
    "_task_options": "FailureHookOptions TaskOptions",
    "_tasks.app": "App AsyncTask Task",
    "_tasks.completion": "CompletedHandles as_completed",
    "_tasks.handle": "TaskHandle",
    "_tasks.workflow": "Gathered Workflow gather",
    "_types": "JobFilter JobOptions JobSpec JobState",
    "_values": "register_type",
    "_workflow_spec": "WorkflowSpec",
}
_SUBMODULES = ("aio", "outbox", "testing")

if not TYPE_CHECKING:  # With __getattr__, a type checker would accept every misspelled name.

    def __getattr__(name):
        from importlib import import_module  # noqa: PLC0415

        if name in _SUBMODULES:
            return import_module(f"{__name__}.{name}")
        for module, names in _LAZY.items():
            if name in names.split():
                globals()[name] = getattr(import_module(f"{__name__}.{module}"), name)
                return globals()[name]
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")

    def __dir__():
        return sorted({*globals(), *__all__})


__all__ = [
    "App",
    "AsyncChannelSubscription",
    "AsyncTask",
    "Cancel",
    "Channel",
    "ChannelSubscription",
    "Client",
    "Closed",
    "Committed",
    "CompletedHandles",
    "Consumer",
    "Declarer",
    "DestinationInfo",
    "Durable",
    "EncodedEvent",
    "Error",
    "Evaluator",
    "Event",
    "Ext",
    "FailureHookOptions",
    "Firing",
    "Forbidden",
    "Full",
    "Gathered",
    "GiveUp",
    "HandBack",
    "InUse",
    "Internal",
    "Invalid",
    "JobDelivery",
    "JobFailed",
    "JobFigures",
    "JobFilter",
    "JobHandle",
    "JobInfo",
    "JobList",
    "JobOptions",
    "JobPart",
    "JobParts",
    "JobSpec",
    "JobState",
    "Jobs",
    "Loan",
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
    "PartReader",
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
    "Replayed",
    "ReplicaInfo",
    "ReplicaSetInfo",
    "Replicas",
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
    "Task",
    "TaskFailure",
    "TaskHandle",
    "TaskInfo",
    "TaskOptions",
    "Timeout",
    "Timing",
    "Transaction",
    "Unreachable",
    "Workflow",
    "WorkflowCounts",
    "WorkflowSpec",
    "__version__",
    "as_completed",
    "connect",
    "current_job",
    "gather",
    "process_index",
    "register_type",
]
