"""Jobs and queues. At run time these classes are in `_headrace`."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import Future
from datetime import datetime
from typing import Any, overload

from typing_extensions import Unpack

from ._durable import EventOptions
from ._errors import Error
from ._parts import PartReader
from ._records import JobInfo
from ._reports import JobList, OwnerInfo, QueueInfo, QueueReport, Tally, WorkflowCounts
from ._types import (
    Criteria,
    JobFilter,
    JobOptions,
    JobSpec,
    JobState,
    Level,
    Params,
    Payload,
    Seconds,
    StopReason,
)
from ._workflow_spec import WorkflowSpec

class RunningJob:
    """One attempt at a job, passed to its handler.

    After the attempt, the methods and `kept` raise `Closed`. So does `params`, unless you have read
    it before.
    """

    @property
    def id(self) -> str:
        """The job's ID."""

    @property
    def topic(self) -> str:
        """The job's topic."""

    @property
    def params(self) -> dict[str, Any]:
        """The job's parameters."""

    @property
    def payload(self) -> memoryview:
        """A read-only view of the payload, valid for as long as you hold it."""

    @property
    def attempt(self) -> int:
        """The number of this attempt, from 1."""

    @property
    def is_last_attempt(self) -> bool:
        """Whether a failure ends the job."""

    @property
    def deliveries(self) -> int:
        """The number of dispatches, including this one, but without hand-backs."""

    @property
    def stopping(self) -> bool:
        """Whether the handler should stop soon.

        The job was stopped, passed a time limit or went to another worker, or the node is closing.
        An unreachable owner also sets it, if the job is ordered or has a concurrency limit.
        A handler that reads a true value and then returns has handed its job back, unless it calls
        `mark_complete()`. After a soft time limit alone, a result or a follow-up job is a success.
        """

    @property
    def stop_reason(self) -> StopReason | None:
        """Why `stopping` is set, or `None`. Reading a reason counts as reading `stopping`."""

    def mark_complete(self) -> None:
        """Declares that the work is done, so that returning succeeds after a true `stopping`."""

    # For Headrace's own code. Reading it does not count as the handler's having seen the stop.
    @property
    def _stop_reason(self) -> StopReason | None: ...

    # Whether a return of the handler would now hand the job back.
    def _may_have_left_work(self, has_result: bool, /) -> bool: ...

    # Calls `callback(reason)` on a thread of the node each time that `stop_reason` changes, and
    # once if it is already set. The last call can come after the handler has returned.
    def _on_stop(self, callback: Callable[[StopReason], object]) -> None: ...

    # False if the job may have gone to another worker while it waited here for its start.
    def _may_begin(self) -> bool: ...

    # The lines that a worker logs for a job. See bindings/python/jobs/job_lines.h.
    def _log_message(self, outcome: str, seconds: float, /) -> str: ...
    def _write_log_line(self, descriptor: int, outcome: str, seconds: float, /) -> str | None: ...

    # Whether the handler has added jobs or events, which the owner node may still refuse.
    @property
    def _has_outputs(self) -> bool: ...
    @property
    def added(self) -> datetime:
        """When the job was added."""

    @property
    def key(self) -> str | None:
        """The job's ordering key."""

    @property
    def last_error(self) -> str | None:
        """The error of the previous attempt."""

    @property
    def headers(self) -> dict[str, str]:
        """The job's headers. Read them while the handler runs."""

    @property
    def kept(self) -> dict[str, Any]:
        """The checkpoints that this and earlier attempts saved with `keep()`."""

    def json(self) -> Any:
        """Parses the payload as JSON in UTF-8, UTF-16 or UTF-32, or raises `ValueError`."""

    def progress(self, done: int, of: int | None = None) -> None:
        """Reports that `done` out of `of` steps are complete, without waiting."""

    def log(self, line: object) -> None:
        """Appends a line to the job's log, without waiting.

        The log keeps the last 100 lines, each cut to 500 bytes.
        """

    def keep(self, name: str, value: Any, timeout: Seconds = 5.0) -> bool:
        """Saves a checkpoint for later attempts, up to 64 KiB in total.

        Returns `True` when the value is as durable as the job, or `False` if it is still on its way
        after `timeout`. Raises `Closed` if this attempt no longer counts.
        """

    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        **options: Unpack[EventOptions],
    ) -> str:
        """Publishes a durable event only if this job succeeds, and returns the event's ID."""

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        **options: Unpack[JobOptions],
    ) -> str:
        """Adds a job only if this job succeeds, and returns the new job's ID.

        If another job holds the `unique` key at that time, no job gets this ID.
        """

    def add_workflow(self, workflow: WorkflowSpec) -> str:
        """Adds a workflow only if this job succeeds, and returns the root's ID.

        This job does not wait for the workflow. To wait, return the workflow from the handler.
        """

    def parts(self, timeout: Seconds | None = 30.0) -> PartReader:
        """Returns the outcomes of all parts that this job has waited for, in their order.

        The call does not wait. The loop over its result does, up to `timeout` for each page.
        `None` means 30 s from the last progress of the transfer.
        """

    def _add_many(self, jobs: list[JobSpec]) -> list[str]: ...
    def __buffer__(self, flags: int, /) -> memoryview: ...

class JobHandle:
    """A reference to a job, with which you wait for its result."""

    @property
    def id(self) -> str:
        """The job's ID."""

    @property
    def level(self) -> Level:
        """The durability level at which the job was acknowledged."""

    @property
    def existed(self) -> bool:
        """Whether this is an earlier job, returned because of `unique` or `overlap="skip"`."""

    def info(self, timeout: Seconds = 5.0) -> JobInfo:
        """Fetches the job's current state from its owner node."""

    def result(self, timeout: Seconds | None = None) -> Any:
        """Waits for the job to finish and returns its result.

        A handler that calls this lends its concurrency slot while it waits, and may return later
        than `timeout`. See docs/reference/jobs.md.

        Raises:
            JobFailed: The job did not succeed.
            Timeout: The job has not finished. It is not stopped.
            NotFound: The job is no longer retained (see `keep_results` of `Node`).
            Invalid: The job is ordered after the calling handler's job, so it could never start.
            Full: Too many handlers of the calling consumer are waiting.
        """

    def stop(self, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        """Stops the job, like `Jobs.stop()`."""

    def change(
        self, timeout: Seconds = 30.0, *, priority: int | None = None, run_now: bool = False
    ) -> bool:
        """Sets the job's priority or ends its delay, like `Jobs.change()`."""

    def retry(self, timeout: Seconds = 30.0) -> JobHandle:
        """Retries the job or its workflow like `Jobs.retry()`, and returns the copy's handle."""

    def latest(self, timeout: Seconds = 30.0) -> JobHandle:
        """Returns the handle of the newest copy that retries have made, or else of this job."""

    def workflow_counts(self, timeout: Seconds = 30.0) -> WorkflowCounts:
        """Counts the jobs of this job's whole workflow by state, or else this job alone.

        Error handlers do not count, and neither do jobs that were retried or have left the history.
        """

    def future(self) -> Future[Any]:
        """Returns a future of `result()`, which needs no thread of its own.

        In asyncio, use `await asyncio.wrap_future(job.future())`. Cancelling the future does not
        stop the job. If the node closes first, the future fails with `Closed`.

        A node runs done callbacks one at a time, so do not wait for another future in one. In a
        handler, use `result()`, because waiting for a future does not free the slot.

        Raises `Full` at 65,536 open futures of a node, or 12,288 of a client.
        """

    # See Client for the contract of the methods named `_..._later`.
    def _info_later(self, timeout: Seconds = 5.0) -> Future[JobInfo] | None: ...
    # See bindings/python/jobs/outcomes.h for these two methods.
    def _outcome_future(self) -> Future[Any]: ...
    def _outcomes(
        self, handles: list[JobHandle], timeout: Seconds, poll: object = None
    ) -> dict[int, Any]: ...
    def _wait(self, timeout: Seconds) -> None: ...
    def _warn_of_failure(self, info: JobInfo, /) -> None: ...
    def _failing_part(self, info: JobInfo, /) -> JobInfo | None: ...
    def _check_stored(self, timeout: Seconds) -> None: ...

class Jobs:
    """Adds, finds and changes jobs, available as `node.jobs` and `client.jobs`.

    An ID finds a job on any node. A filter (see `JobFilter`) searches this node's store or, if it
    has none, its owner node's. For an add or `get()`, `timeout=None` means the default time,
    counted from the last progress of the transfer.
    """

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        *,
        timeout: Seconds | None = 30.0,
        **options: Unpack[JobOptions],
    ) -> JobHandle:
        """Adds (enqueues) a job, and returns when it is stored at its durability level.

        The payload can have up to 16 MiB. See `JobOptions` for the options.

        Raises:
            Timeout: The job was not stored.
            OutcomeUnknown: The job may be stored. Add it again with the error's `id`.
            Full: The queue or the disk is full.
            NoStore: The node has no data directory and no owner node.
        """

    def submit(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        **options: Unpack[JobOptions],
    ) -> Future[JobHandle]:
        """Adds a job like `add()`, but returns a future, so that many jobs share a disk sync.

        Waits only while too many calls are pending. In a node's callback, raises `Full` instead.
        """

    def add_many(
        self, jobs: Iterable[JobSpec | Mapping[str, Any]], timeout: Seconds | None = 30.0
    ) -> list[JobHandle]:
        """Adds up to 100,000 jobs in one commit, either all or none.

        Through a client, the jobs can have 64 MiB in total.
        """

    def add_workflow(self, workflow: WorkflowSpec, timeout: Seconds | None = 30.0) -> JobHandle:
        """Adds all jobs of a workflow in one commit, and returns the root's handle.

        If a job has the root's `id` or holds its `unique` key, nothing is stored. The errors are
        those of `add()`.
        """

    def _add_workflow_later(
        self, workflow: WorkflowSpec, timeout: Seconds | None = 30.0
    ) -> Future[JobHandle] | None: ...
    def _add_later(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        *,
        timeout: Seconds | None = 30.0,
        **options: Unpack[JobOptions],
    ) -> Future[JobHandle] | None: ...
    def _add_many_later(
        self, jobs: Iterable[JobSpec], timeout: Seconds | None = 30.0
    ) -> Future[list[JobHandle]] | None: ...
    def _unchecked_handle(self, id: str) -> JobHandle: ...
    def _get_later(self, id: str, timeout: Seconds | None = 5.0) -> Future[JobInfo] | None: ...
    def get(self, id: str, timeout: Seconds | None = 5.0) -> JobInfo:
        """Fetches a job's current state.

        Raises `NotFound`, or `Unreachable` if an offline node may have the job.
        """

    def handle(self, id: str, timeout: Seconds | None = None) -> JobHandle:
        """Returns the handle of an existing job, or raises `NotFound`.

        With `timeout`, it waits that long for the job to arrive, for example from a database
        outbox.
        """

    def payload(self, id: str, timeout: Seconds = 30.0) -> bytes:
        """Returns a job's payload, or raises `NotFound` if it was deleted on success."""

    def parts(self, id: str, timeout: Seconds = 30.0) -> PartReader:
        """Returns the outcomes of the parts of a job that have finished so far.

        Raises `Invalid` if the job has no parts. Once the job has succeeded or has been retried,
        the outcomes are deleted, and reading them raises `NotFound`.
        """

    def find(
        self,
        state: JobState | Iterable[JobState] | None = None,
        topic: str | None = None,
        limit: int = 100,
        timeout: Seconds = 5.0,
        *,
        newest: bool = False,
        after: str | None = None,
        **criteria: Unpack[Criteria],
    ) -> JobList:
        """Returns a page of the jobs that match a `JobFilter`, oldest first.

        Args:
            limit: The page size, up to 10,000.
            newest: Lists the newest jobs first.
            after: The `cursor` of the previous page.
        """

    def count(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally:
        """Counts the jobs that match a `JobFilter`."""

    @overload
    def stop(self, id: str, timeout: Seconds = 30.0, *, kill_after: Seconds | None = None) -> bool:
        """Stops one job by its ID, or all jobs that match a `JobFilter`.

        A waiting job becomes `STOPPED` at once. A running job has `stopping` set, and becomes
        `STOPPED` when its handler returns. With an ID, returns `False` if the job had already
        finished in another state. Stopping the root of a workflow stops the whole workflow.

        With `kill_after`, a task or a shell command that still runs after that time is killed. A
        job whose worker cannot kill it is not stopped: the call raises `Invalid`, or with a filter
        counts the job in `refused`. See docs/reference/jobs.md.
        """

    @overload
    def stop(
        self,
        id: None = None,
        *,
        timeout: Seconds = 30.0,
        kill_after: Seconds | None = None,
        **filter: Unpack[JobFilter],
    ) -> Tally: ...
    @overload
    def change(
        self,
        id: str,
        timeout: Seconds = 30.0,
        *,
        priority: int | None = None,
        run_now: bool = False,
    ) -> bool:
        """Changes one waiting job by its ID, or all waiting jobs that match a `JobFilter`.

        With an ID, returns `False` if the job is not `QUEUED` or `DELAYED`.

        Args:
            priority: The new priority, from 0 to 9. The jobs of one key keep their order.
            run_now: Ends a delay, or the backoff before a retry. A parent in a workflow goes on
                waiting for its parts.
        """

    @overload
    def change(
        self,
        id: None = None,
        *,
        timeout: Seconds = 30.0,
        priority: int | None = None,
        run_now: bool = False,
        **filter: Unpack[JobFilter],
    ) -> Tally: ...
    @overload
    def remove(self, id: str, timeout: Seconds = 30.0) -> None:
        """Removes one job by its ID, or all jobs that match a `JobFilter`.

        An unfinished job is stopped and becomes `DROPPED`. A finished job is deleted.
        """

    @overload
    def remove(
        self, id: None = None, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]
    ) -> Tally: ...
    @overload
    def retry(self, id: str, timeout: Seconds = 30.0) -> JobHandle:
        """Adds a new copy of one finished job, or of all jobs that match a `JobFilter`.

        A job can be retried once. A filter without `state` matches `GIVEN_UP` jobs (dead letters).
        With an ID, raises `Invalid` if the job has not finished or its payload was deleted.
        For a parent in a workflow, the unsuccessful jobs below it are retried too.
        For a root that was retried before, this call and `stop()` apply to the latest copy.
        """

    @overload
    def retry(
        self, id: None = None, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]
    ) -> Tally: ...

class Queue:
    """A job queue, available as `node.queues[name]`.

    All methods except `set()` raise `NotFound` if the queue does not exist.
    """

    @property
    def name(self) -> str:
        """The queue's name."""

    def set(self, **options: Any) -> dict[str, Any]:
        """Creates the queue or changes the given options, and returns all options that are set.

        `None` resets an option to its default. See docs/reference/queues.md.
        """

    def info(self, timeout: Seconds = 5.0) -> QueueInfo:
        """Returns the queue's options and statistics."""

    def suspend(self, timeout: Seconds = 30.0) -> None:
        """Stops starting jobs, and lets running jobs finish."""

    def drain(self, timeout: Seconds | None = None) -> list[OwnerInfo]:
        """Refuses new jobs until `resume()`, and waits until the queue is empty.

        Returns the offline owner nodes, whose jobs it did not wait for. After `Timeout`, the queue
        still refuses new jobs.
        """

    def resume(self, timeout: Seconds = 30.0) -> None:
        """Undoes `suspend()` and `drain()`."""

    def move(self, to: str, *, force: bool = False, timeout: Seconds | None = None) -> None:
        """Moves a cluster queue and its jobs to a new home node, given by name or ID.

        Raises:
            Unreachable: The move was cancelled, or the home node is offline. `force` moves the
                queue without that node's jobs, and has no effect while the home is online.
            Full: The target's disk is full, so the queue stays where it is.
            Timeout: The move continues until it finishes or you call `cancel_move()`.
        """

    def cancel_move(self, timeout: Seconds | None = None) -> bool:
        """Undoes the current move, and waits until the old home node has its jobs back.

        Returns `False` if the queue was not moving. Raises `Unreachable` if the home node is
        offline, or an offline target may have jobs. After `Timeout`, the jobs continue to move
        back.
        """

    def purge(self, timeout: Seconds = 30.0) -> Tally:
        """Drops all waiting jobs, which become `DROPPED`."""

    def remove(self, timeout: Seconds = 30.0, *, force: bool = False) -> None:
        """Removes the queue, whose jobs move to the queues that then match their topics.

        Raises `Invalid` if waiting jobs would lose their order or suspension there, unless you
        pass `force`.
        """

class Queues:
    """The job queues of the cluster, available as `node.queues`.

    `queues[name]` returns a `Queue`, and iteration yields the names.
    """

    def __getitem__(self, name: str) -> Queue: ...
    def __iter__(self) -> Iterator[str]: ...
    def info(self, timeout: Seconds = 5.0) -> QueueReport:
        """Returns the statistics of all queues."""

    def suspend_node(self, node: str, timeout: Seconds = 30.0) -> None:
        """Stops dispatching jobs to a node, given by name or ID.

        A suspension by name lasts through that node's restarts.
        """

    def resume_node(self, node: str, timeout: Seconds = 30.0) -> None:
        """Undoes `suspend_node()`."""

class Consumer:
    """A job handler, active until you stop it or its node closes."""

    def stop(self) -> None:
        """Stops taking jobs, requeues prefetched jobs and lets running handlers finish."""

    # Like stop(), but also sets the stop reason "closing" in the running jobs.
    def _interrupt(self) -> None: ...
    # Whether a consumer from Node.consume() has stopped, and its handlers have returned.
    def _has_ended(self) -> bool: ...

# Carries jobs to an asyncio loop. See job_inbox.cc.
class _JobInbox:
    def __init__(self) -> None: ...
    def fileno(self) -> int: ...
    def take(self) -> tuple[list[tuple[int, int, RunningJob]], list[int], list[int]]: ...
    def succeed(self, ticket: int, result: object, /) -> None: ...
    def fail(self, ticket: int, exception: BaseException | None, /) -> None: ...
    def wait_for(self, ticket: int, awaited: str | None, /) -> None: ...
    def blocks(self, ticket: int, job: JobInfo, /) -> bool: ...
    def is_kill_ordered(self, ticket: int, /) -> bool: ...
    def news(self, ticket: int, /) -> tuple[int, int, bool, tuple[str, Error] | None]: ...
    def close(self) -> None: ...
