"""Records that calls return. At run time these classes are in `_headrace`."""

from datetime import datetime
from typing import Any, final

from ._reports import JobDelivery, JobParts, Progress
from ._types import JobState, Level, MemberState, Overflow, Payload

@final
class Published:
    """The result of publishing a best-effort event."""

    @property
    def id(self) -> str:
        """The event's ID."""

    @property
    def destinations(self) -> int:
        """The number of nodes that the event went to, including this one."""

    @property
    def dropped(self) -> int:
        """The number of nodes for which the event was dropped because they had no room."""

class JobInfo:
    """A snapshot of a job, with times in UTC by its owner node's clock."""

    @property
    def id(self) -> str:
        """The job's ID."""

    @property
    def topic(self) -> str:
        """The job's topic."""

    @property
    def queue(self) -> str:
        """The name of the job's queue."""

    @property
    def state(self) -> JobState:
        """The job's state, explained in docs/guides/jobs.md."""

    @property
    def level(self) -> Level:
        """The durability level."""

    @property
    def priority(self) -> int:
        """The priority, from 0 to 9 (highest)."""

    @property
    def attempt(self) -> int:
        """The number of failed attempts, plus one while the job is `ACTIVE`."""

    @property
    def max_attempts(self) -> int:
        """The limit on attempts, or `2**32 - 1` for unlimited."""

    @property
    def deliveries(self) -> int:
        """The number of dispatches, except hand-backs and jobs that were requeued unstarted."""

    @property
    def owner(self) -> str:
        """The ID of the node that stores the job."""

    @property
    def consumer(self) -> str | None:
        """The ID of the node that runs the job or ran it last."""

    @property
    def added(self) -> datetime:
        """When the job was added."""

    @property
    def not_before(self) -> datetime | None:
        """When a delayed job is due."""

    @property
    def started(self) -> datetime | None:
        """When the job was last dispatched."""

    @property
    def finished(self) -> datetime | None:
        """When the job reached its final state."""

    @property
    def result(self) -> Any:
        """The result of a succeeded job, omitted by `find()` above 1 MiB."""

    @property
    def error(self) -> str:
        """The error of the last failed attempt, or the reason for giving up."""

    @property
    def errors(self) -> list[str]:
        """The errors of up to 20 recent attempts, oldest first."""

    @property
    def traceback(self) -> str:
        """The traceback of the last attempt if it failed, omitted by `find()`."""

    @property
    def params(self) -> dict[str, Any] | None:
        """The parameters, omitted by `find()` above 16 KiB."""

    @property
    def payload_bytes(self) -> int:
        """The size of the payload."""

    @property
    def added_by(self) -> str | None:
        """The ID of the node that added the job."""

    @property
    def by_client(self) -> bool:
        """Whether a client of the node `added_by` added the job."""

    @property
    def key(self) -> str | None:
        """The ordering key."""

    @property
    def unique(self) -> str | None:
        """The deduplication key."""

    @property
    def title(self) -> str | None:
        """The display name."""

    @property
    def tags(self) -> list[str]:
        """The job's tags."""

    @property
    def expires(self) -> datetime | None:
        """The time after which no attempt starts."""

    @property
    def deadline(self) -> datetime | None:
        """The time at which the job is stopped: its own deadline, or an earlier one of a parent."""

    @property
    def progress(self) -> Progress | None:
        """The progress that the last attempt reported."""

    @property
    def log(self) -> list[str]:
        """The last 100 log lines, over all attempts."""

    @property
    def log_dropped(self) -> int:
        """The number of older lines that were dropped from `log`."""

    @property
    def kept(self) -> dict[str, Any]:
        """The handler's checkpoints, omitted by `find()`."""

    @property
    def probation(self) -> bool:
        """Whether the job runs in isolation because it has lost its worker twice."""

    @property
    def crashes(self) -> int:
        """The number of workers lost during isolated runs."""

    @property
    def stopping(self) -> bool:
        """Whether the job was stopped or removed, and its handler has yet to return."""

    @property
    def kill_at(self) -> datetime | None:
        """When the `kill_after` of a stop ends, while the job is `stopping`."""

    @property
    def retry_of(self) -> str | None:
        """The ID of the job that `Jobs.retry()` copied to make this job."""

    @property
    def retried_as(self) -> str | None:
        """The ID of the copy that `Jobs.retry()` made of this job."""

    @property
    def why(self) -> str | None:
        """Why the job is still `QUEUED`, waits for its parts, or has not reached its worker."""

    @property
    def correlation_id(self) -> str | None:
        """The string that ties the job to the request that caused it."""

    @property
    def worker(self) -> str | None:
        """The name of the node that runs the job or ran it last, if the owner knows it."""

    @property
    def delivery_log(self) -> list[JobDelivery]:
        """The last 20 deliveries and then the active or successful one, omitted by `find()`."""

    @property
    def delivery_log_dropped(self) -> int:
        """The number of older deliveries that are not in `delivery_log`."""

    @property
    def credential(self) -> str | None:
        """The name of the credential that added the job, as a node has verified it."""

    @property
    def tenant(self) -> str | None:
        """The topic-limited credential that added this job, or the job it follows or retries."""

    @property
    def workflow(self) -> str | None:
        """The ID of the root of the job's workflow. It stays the same after a retry."""

    @property
    def parent(self) -> str | None:
        """The first ID of the job that waits for this job."""

    @property
    def parts(self) -> JobParts | None:
        """The counts of the parts that the job waits for, or has waited for."""

    @property
    def headers(self) -> dict[str, str]:
        """The job's headers. Empty in lists."""

    def _describe_unfinished(self) -> str: ...
    def to_dict(self) -> dict[str, Any]:
        """Returns all attributes as a dict, in the form of `headrace job show --json`.

        Unlike the attributes, `progress` is a dict whose `total` is 0 if unknown, and an empty
        `error`, an empty `traceback` and unlimited `max_attempts` are `None`. Each entry of
        `delivery_log` is a dict, and so is `parts`. Times remain `datetime` objects.
        """

class Member:
    """A node of the cluster, as this node sees it."""

    @property
    def id(self) -> str:
        """The member's ID."""

    @property
    def name(self) -> str:
        """The member's display name."""

    @property
    def state(self) -> MemberState:
        """The member's state, explained in docs/operations/network.md."""

    @property
    def endpoint(self) -> str:
        """The endpoint that the member listens on."""

    @property
    def incarnation(self) -> int:
        """A number that grows when the member restarts."""

    @property
    def tags(self) -> dict[str, str]:
        """The member's tags."""

    @property
    def data_endpoint(self) -> str:
        """The endpoint of the member's data connection."""

    @property
    def advert_version(self) -> int:
        """The version of the member's list of registrations and consumers."""

    @property
    def since(self) -> datetime:
        """When the member entered its state, by this machine's clock."""

    @property
    def round_trip(self) -> float | None:
        """The smoothed ping time, or `None` for this node and before the first answer."""

    @property
    def clock_skew(self) -> float | None:
        """How far the member's clock is ahead of this node's, or `None` if not measured."""

    @property
    def security(self) -> str:
        """The member's mode: `plain`, `plain+migrate`, `secure+migrate`, `secure` or `unknown`."""

    @property
    def credential(self) -> str:
        """The name of the member's credential, or an empty string if the member has none."""

    @property
    def revoked(self) -> bool:
        """Whether this node knows that the member's credential has been revoked."""

    @property
    def leaf(self) -> bool:
        """Whether the node is a leaf, which has no endpoint. Only stores know the leaves."""

    @property
    def host(self) -> str:
        """The name of the daemon that a worker follows. For any other node, its own name."""

    @property
    def version(self) -> str:
        """The member's release, or an empty string if this node does not know the release."""

    @property
    def protocol_level(self) -> int:
        """The version of the protocol that the member speaks, or 0 if it is unknown."""

    @property
    def has_store(self) -> bool:
        """Whether the member has a data directory."""

    @property
    def draining(self) -> bool:
        """Whether the member's host is drained. Only a node with a store reports this."""

class RegistrationInfo:
    """A registration's options, and its counters since it was made."""

    @property
    def id(self) -> int:
        """The value of `Registration.id`."""

    @property
    def topic(self) -> str:
        """The topic or wildcard pattern."""

    @property
    def sink(self) -> bool:
        """Whether the registration also receives claimed events."""

    @property
    def where(self) -> str:
        """The selector in canonical form, or an empty string."""

    @property
    def group(self) -> str:
        """The consumer group, or an empty string."""

    @property
    def overflow(self) -> Overflow:
        """What a full buffer drops."""

    @property
    def queue(self) -> int | None:
        """The buffer length in events, if one was set."""

    @property
    def offered(self) -> int:
        """The number of events that reached the filter."""

    @property
    def acted(self) -> int:
        """The number of finished callback calls."""

    @property
    def failed(self) -> int:
        """The number of events for which the callback or the filter failed."""

    @property
    def dropped(self) -> int:
        """The number of events that were lost on their way, or because the callback was slow."""

    @property
    def left(self) -> int | None:
        """What remains of `count`, if one was set."""

class Ext:
    """An immutable MessagePack extension value, which Headrace passes on unchanged."""

    def __init__(self, type: int, data: Payload) -> None: ...
    @property
    def type(self) -> int:
        """The type code, from -128 to 127 except -1, which is the timestamp type."""

    @property
    def data(self) -> bytes:
        """The value's bytes."""

    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...
