"""Jobs and queues. At run time these are classes of _headrace, too."""

from collections.abc import Iterable, Iterator
from concurrent.futures import Future
from datetime import datetime
from typing import Any, overload

from typing_extensions import Buffer, Unpack

from ._durable import EventOptions
from ._records import JobInfo
from ._reports import JobList, OwnerInfo, QueueInfo, QueueReport, Tally
from ._types import Criteria, JobFilter, JobOptions, JobSpec, JobState, Level, Params, Seconds

class RunningJob:
    """What a handler gets: one attempt at a job. Its fields may be read after the handler has
    returned (`params` if they were read before)."""

    @property
    def id(self) -> str: ...
    @property
    def topic(self) -> str: ...
    @property
    def params(self) -> dict[str, Any]: ...
    @property
    def payload(self) -> memoryview:
        """Read-only, over the bytes as they came: no copy, and they stay as long as the view."""

    @property
    def attempt(self) -> int:
        """1 the first time."""

    @property
    def deliveries(self) -> int: ...
    @property
    def stopping(self) -> bool:
        """End soon: it was stopped, has passed a time limit, has gone to another worker, is under
        an order or a limit and its owner is unreachable, or its node is closing. What is returned
        may still count: to break off, raise HandBack."""

    @property
    def added(self) -> datetime: ...
    @property
    def key(self) -> str | None: ...
    @property
    def last_error(self) -> str | None: ...
    @property
    def kept(self) -> dict[str, Any]:
        """What this attempt and earlier ones gave to keep()."""

    def progress(self, done: int, of: int | None = None) -> None:
        """Steps that are done. Never waits."""

    def log(self, line: object) -> None:
        """Shown with the job: the newest 100 lines, of 500 bytes each. Never waits."""

    def keep(self, name: str, value: Any, timeout: Seconds = 5.0) -> bool:
        """For later attempts, 64 KiB in all. Returns when it is as safe as the job; False if it is
        still on its way after `timeout`. Closed: this attempt counts no more."""

    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        **options: Unpack[EventOptions],
    ) -> str:
        """A durable event that is published with this job's success, or not at all; its id."""

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        **options: Unpack[JobOptions],
    ) -> str:
        """A job that is added with this one's success, or not at all. Returns its id, which
        no job gets if another holds its unique key then."""

    def __buffer__(self, flags: int, /) -> memoryview: ...

class JobHandle:
    """A job that was added."""

    @property
    def id(self) -> str: ...
    @property
    def level(self) -> Level:
        """How safe it was when the add was acknowledged."""

    @property
    def existed(self) -> bool:
        """It held the unique key already, or its schedule skips while it has not ended: nothing
        was added."""

    def info(self, timeout: Seconds = 5.0) -> JobInfo:
        """The job as its owner has it now. NotFound, Timeout, Unreachable."""

    def result(self, timeout: Seconds | None = None) -> Any:
        """Waits for the job's end and returns its result. JobFailed names the state it ended in
        and the reason; Timeout; NotFound if it ended longer ago than its owner keeps results
        (keep_results of Node). None: waits for ever.

        A handler's place under the limits of its queue goes to the awaited job alone. Invalid, in a
        handler: the job is behind the handler's own in an order, so it can never begin.

        In a handler it lends the slot to another job meanwhile, since that may be the one it waits
        for, and returns when there is a slot again, if need be after `timeout`. Full, in a handler:
        the job would need this slot, and too many handlers wait already, or as many as `hwm`
        allows."""

    def future(self) -> Future[Any]:
        """Of the result, or of what result() raises. It has no thread of its own: cancel it to give
        up waiting, and the job goes on. Closed if the node closes first. For asyncio:
        `await asyncio.wrap_future(job.future())`.

        Its done callbacks run one after the other, for all futures of the node: wait for no other
        future in one. In a handler use result(), which lends the slot: a handler that waits for a
        future keeps the slot that the job may need. Full: 65,536 are open, among them those that
        were cancelled in the last ten seconds."""

class Jobs:
    """The durable jobs of a node. Calls from any thread."""

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        *,
        timeout: Seconds = 30.0,
        **options: Unpack[JobOptions],
    ) -> JobHandle:
        """Stores a job at its owner and returns when it is as safe as `level` says.

        id: made by the caller (32 hex digits); added again, it is the same job, and Invalid with
        another topic, other parameters or a payload of another length. Invalid; NoStore;
        Timeout: nothing was stored; OutcomeUnknown: nobody knows, add it again with the error's id.
        """

    def submit(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        **options: Unpack[JobOptions],
    ) -> Future[JobHandle]:
        """As add, but returns at once, so that many adds share one sync. Waits only while too many
        are pending. Not inside a callback."""

    def add_many(self, jobs: Iterable[JobSpec], timeout: Seconds = 30.0) -> list[JobHandle]:
        """Stores all or none, in one commit. Each is a dict of what add() takes."""

    def get(self, id: str, timeout: Seconds = 5.0) -> JobInfo:
        """At whichever owner has it. NotFound; Unreachable if that is away."""

    def handle(self, id: str, timeout: Seconds | None = None) -> JobHandle:
        """Returns the handle of any job, to wait for its result.

        With `timeout`, waits that long for a job that has not arrived yet, for example from a
        database outbox. NotFound if no owner has the job."""

    def payload(self, id: str, timeout: Seconds = 30.0) -> bytes:
        """NotFound if it has succeeded and given that up."""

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
        """Jobs of the node's own store, else of its owner's: the oldest `limit` of them, or the
        `newest`, those first. `after` takes the `cursor` of the list before."""

    def count(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally: ...
    @overload
    def stop(self, id: str, timeout: Seconds = 30.0) -> bool:
        """It ends STOPPED: at once if it waits, else when its handler, which is told to, has
        returned. False: it had ended otherwise."""

    @overload
    def stop(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally: ...
    @overload
    def remove(self, id: str, timeout: Seconds = 30.0) -> None:
        """One that has not ended ends DROPPED, as by stop(). One that has leaves the history."""

    @overload
    def remove(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally: ...
    @overload
    def retry(self, id: str, timeout: Seconds = 30.0) -> JobHandle:
        """A new job like one that has ended; each has one such successor at most. Invalid: it has
        not ended, or its payload is gone."""

    @overload
    def retry(self, *, timeout: Seconds = 30.0, **filter: Unpack[JobFilter]) -> Tally:
        """Without a `state`, of those that were GIVEN_UP."""

class Queue:
    """A queue of the cluster, by its name. All but set() raise NotFound if there is none."""

    @property
    def name(self) -> str: ...
    def set(self, **options: Any) -> dict[str, Any]:
        """Makes it, or changes these options (docs/guides/queues.md); None puts one back. Returns all
        that are set. Invalid changes nothing."""

    def info(self, timeout: Seconds = 5.0) -> QueueInfo: ...
    def suspend(self, timeout: Seconds = 30.0) -> None:
        """What runs goes on, and nothing begins."""

    def drain(self, timeout: Seconds | None = None) -> list[OwnerInfo]:
        """Refuses adds, and waits until it is empty but for the owners that are away. After
        Timeout the queue goes on draining, until resume()."""

    def resume(self, timeout: Seconds = 30.0) -> None:
        """Ends both of these."""

    def move(self, to: str, *, force: bool = False, timeout: Seconds | None = None) -> None:
        """Of scope cluster: waits until the node of that name or id is its home, with all its
        jobs. Unreachable: its home is away; `force` moves it without the jobs there. It also means
        that the move was cancelled. Full: the disk of that node is full, and the queue stays.
        After Timeout the move goes on, until it ends or cancel_move() undoes it."""

    def cancel_move(self, timeout: Seconds | None = None) -> bool:
        """Undoes the move that is under way, and waits until the old home has its jobs back.
        Returns False if the queue was not moving. Unreachable: the home is away, or the target is
        away and may have jobs. After Timeout the jobs go on coming back."""

    def purge(self, timeout: Seconds = 30.0) -> Tally:
        """What waits ends DROPPED."""

    def remove(self, timeout: Seconds = 30.0) -> None:
        """Its jobs go on in the queues that take their topics then."""

class Queues:
    """The queues of the cluster, by name. Calls from any thread."""

    def __getitem__(self, name: str) -> Queue: ...
    def __iter__(self) -> Iterator[str]: ...
    def info(self, timeout: Seconds = 5.0) -> QueueReport: ...
    def suspend_node(self, node: str, timeout: Seconds = 30.0) -> None:
        """By name or id: it gets no more jobs. A name holds through its restarts."""

    def resume_node(self, node: str, timeout: Seconds = 30.0) -> None: ...
