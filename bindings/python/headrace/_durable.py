"""Durable events and transactions."""

from __future__ import annotations

import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextvars import ContextVar
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple, TypedDict

from ._headrace import Closed, Invalid
from ._types import JobOptions, Params, Payload, Seconds
from ._workflow_spec import WorkflowSpec

if TYPE_CHECKING:
    from typing_extensions import Self, Unpack


@dataclass(frozen=True)
class Durable:
    """The name and options of a durable registration, for `durable=` in `Node.register()`.

    `None` means no limit. See docs/guides/durable-events.md.
    """

    name: str
    _: KW_ONLY
    expires: Seconds | None = None
    """While the node is offline or has no callback, events older than this are dropped."""
    disk_percent: int = 25
    """The limit of the backlog on each node, as a share of its disk.

    At the limit, a publish that matches the registration raises `Full`.
    """
    max_attempts: int | None = 10
    """An event becomes `DEAD` (a dead letter) after this many failed attempts."""
    backoff: Seconds = 1
    """The delay before the first retry. It doubles after each failure, with 25% jitter."""
    max_backoff: Seconds = 60
    """The upper limit for the doubling of `backoff`."""
    freeze: bool = False
    """Pauses delivery after a `DEAD` event, until `Outbox.resume()`."""
    keep_sent: Seconds | None = 0
    """How long delivered events stay visible as `SENT`, and can be replayed."""
    drop_oldest: bool = False
    """Drops the oldest events at `disk_percent`, instead of refusing new events.

    Events are dropped only while the node is offline or has no callback.
    """


class EventOptions(TypedDict, total=False):
    """The options of an event in a transaction or a job handler, as for `Node.publish()`.

    Unless `require` is given, a handler's event that has no receiver is kept until a durable
    registration matches.
    """

    durable: bool
    """Must be `True` if given."""
    headers: dict[str, str] | None
    retain: bool
    local: bool
    require: int | None
    id: str | None


class Stored(NamedTuple):
    """The result of publishing a durable event."""

    id: str
    level: str
    """The durability level."""
    destinations: int
    """The number of matching durable registrations."""
    routed: bool
    """`False` if the node may still find more destinations, for example just after its start."""
    repeated: bool
    """Whether the ID was already known, so that nothing new was stored."""


class Replayed(NamedTuple):
    """The result of `Outbox.replay()`."""

    events: int
    """The number of events that will be delivered again."""
    oldest: datetime | None
    """When the oldest kept event was published, or `None` if no event was kept."""
    damaged: int
    """The number of kept events that were left out, because they could not be read."""


class Committed(NamedTuple):
    """The results of a transaction, in the order of your calls."""

    events: list[Stored]
    jobs: list[str]
    """The job IDs. For a duplicate, the ID of the job that holds the `unique` key."""


@dataclass(frozen=True)
class DestinationInfo:
    """The state of a delivery stream or an inbox of a durable registration.

    The counters from `sent` on are totals over its lifetime.
    """

    label: str
    """`NAME@NODE` or `NAME/inbox`, as the methods of `Outbox` accept it."""
    name: str
    """The name of the registration."""
    node: str
    """The ID of the registration's node."""
    node_name: str
    inbox: bool
    topic: str
    """The registration's topic, or an empty string if it was removed."""
    paused: bool
    why: str
    """The reason that delivery is stalled, or an empty string."""
    pending: int
    """The number of entries that wait for delivery."""
    pending_bytes: int
    oldest: float | None
    """The age of the first pending entry."""
    attempts: int
    """The number of failed attempts for the first pending entry."""
    dead: int
    """The number of `DEAD` entries."""
    sent: int
    """The number of entries that a stream delivered, or that an inbox handled."""
    dropped: int
    """The number of entries that were dropped by hand, by age or for disk space."""
    unreadable: int
    """The number of dropped entries that were damaged."""
    skipped: int
    """For an inbox, the number of entries that were dropped or `DEAD` at their publishers."""
    diverged: int
    """How often one end was found to be restored from an older copy."""
    lost: int
    """The number of delivered entries that such a restore lost."""
    backlog_percent: int = 0
    """For a stream, how much of its limit the backlog takes. At 100, events are refused."""


@dataclass(frozen=True)
class OutboxInfo:
    """The state of a node's outbox."""

    running: bool
    """`False` while sending is stopped by `Outbox.stop()`."""
    held: bool
    """Whether delivery is on hold because the data directory may be a copy."""
    unrouted: int
    """The number of events that wait until the node knows the durable registrations."""
    destinations: list[DestinationInfo]
    no_destination: int = 0
    """The number of events that matched no durable registration and did not need one."""
    unmatched: int = 0
    """The number of events that are kept until a durable registration matches."""
    unmatched_percent: int = 0
    """How much of their limit the unmatched events take. At 100, further ones are refused."""
    unmatched_topics: dict[str, int] = field(default_factory=dict)
    """The number of unmatched events of each topic, for up to 100 topics."""


@dataclass(frozen=True)
class OutboxRow:
    """An outbox entry: one event for one destination."""

    destination: str
    number: int
    """The entry's sequence number at its destination."""
    state: str
    """`"PENDING"`, `"SENT"` or `"DEAD"`."""
    attempts: int
    error: str
    """The error of the last attempt."""
    id: str
    """The event's ID."""
    topic: str
    time: datetime
    """When the event was published."""
    params: dict[str, Any]
    headers: dict[str, str]
    payload_bytes: int
    payload: bytes | None
    """The payload, which is loaded only if you pass `id` to `Outbox.rows()`."""


def outbox_info(row: dict[str, Any]) -> OutboxInfo:
    destinations = [DestinationInfo(**one) for one in row.pop("destinations")]
    return OutboxInfo(**row, destinations=destinations)


def to_its_end(fn: Callable[[Any], object]) -> Callable[[Any], None]:
    """A durable callback. Work that it has only begun must not count as done."""

    def callback(event: Any) -> None:
        try:
            begun = fn(event)
            if isinstance(begun, Future):
                begun.result()
                return
        except Exception as error:
            from ._failure import warn_of_job_outcome  # noqa: PLC0415 - logging is slow to import

            warn_of_job_outcome(error)
            raise
        if begun is not None and isinstance(begun, Awaitable):
            raise Invalid(
                "the durable callback returned an awaitable, which Headrace cannot await; "
                "return asyncio.run_coroutine_threadsafe(coroutine, loop) instead"
            )

    return callback


_entered: ContextVar[Transaction | None] = ContextVar("transaction", default=None)


class Transaction:
    """Durable events and jobs that are stored together or not at all.

    Use it as `with node.transaction() as tx:`. The end of the block commits. Nothing is stored if
    the block raises, or if a `publish()` or `add()` failed, even if you caught its error. The limit
    is 100,000 items and 32 MiB.
    """

    def __init__(self, items: Any) -> None:
        self._items = items
        self._lock = threading.RLock()
        self._open = True
        self._spoilt = ""
        self._refuse_nesting()

    def _refuse_nesting(self) -> None:
        outer = _entered.get()
        if outer is not None and outer._open:
            raise Invalid(
                "cannot start a transaction while another is open already: transactions do not "
                "nest; add the events and jobs to the open transaction"
            )

    def __enter__(self) -> Self:
        self._refuse_nesting()
        _entered.set(self)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        _entered.set(None)
        if self._open and kind is None:
            self.commit()
        elif self._open:
            self._open, self._spoilt = False, "its `with` block raised an exception"

    def _take(self, into: Callable[..., str], *item: object) -> str:
        with self._lock:
            if not self._open:
                raise Closed("the transaction has ended; start a new one with node.transaction()")
            try:
                return into(*item)
            except Exception as error:
                self._spoilt = f"one of its events or jobs was refused: {error}"
                raise

    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        **options: Unpack[EventOptions],
    ) -> str:
        """Adds a durable event to the transaction and returns its ID."""
        return self._take(self._items.publish, topic, params, payload, options)

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        **options: Unpack[JobOptions],
    ) -> str:
        """Adds a job to the transaction and returns its ID.

        If another job holds the `unique` key, `commit()` returns that job's ID instead.
        """
        return self._take(self._items.add, topic, params, payload, options)

    def add_workflow(self, workflow: WorkflowSpec) -> str:
        """Adds a workflow to the transaction, and returns the ID of its root."""
        return self._take(self._items.add_workflow, workflow)

    @property
    def jobs(self) -> Self:
        """The transaction itself, so that `tx.jobs.add()` reads like `node.jobs.add()`."""
        return self

    def commit(self, timeout: Seconds = 30.0) -> Committed:
        """Stores the events and jobs, and ends the transaction.

        It is safe to call again, for example after `OutcomeUnknown` or to get the results after the
        `with` block.
        """
        with self._lock:
            self._open = False
            if self._spoilt:
                raise Invalid(f"the transaction stored nothing, because {self._spoilt}")
            events, jobs = self._items.commit(timeout)
        return Committed([Stored(*one) for one in events], jobs)
