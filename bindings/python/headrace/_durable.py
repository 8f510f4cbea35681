"""Durable events: transactions, and what is told of them. Durations are seconds."""

from __future__ import annotations

import threading
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextvars import ContextVar
from dataclasses import KW_ONLY, dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, NamedTuple, TypedDict

from ._headrace import Closed, Invalid
from ._types import JobOptions, Params, Seconds

if TYPE_CHECKING:
    from typing_extensions import Buffer, Self, Unpack


@dataclass(frozen=True)
class Durable:
    """The name of a durable registration, with options. None: no limit."""

    name: str
    _: KW_ONLY
    expires: Seconds | None = 30 * 86_400
    disk_percent: int = 25
    max_attempts: int | None = 10
    backoff: Seconds = 1
    max_backoff: Seconds = 60
    freeze: bool = False
    keep_sent: Seconds | None = 0


class EventOptions(TypedDict, total=False):
    """Of a durable event that commits with something else."""

    durable: bool
    headers: dict[str, str] | None
    retain: bool
    local: bool
    require: int
    id: str | None


class Stored(NamedTuple):
    """A durable event. Not `routed`: the node has just started, and may find more destinations."""

    id: str
    level: str
    destinations: int
    routed: bool
    repeated: bool  # its id was known: nothing was done, and `destinations` are those of now


class Committed(NamedTuple):
    """The events of a transaction, and the ids of its jobs, in the order given."""

    events: list[Stored]
    jobs: list[str]


@dataclass(frozen=True)
class DestinationInfo:
    """A stream to a durable registration, or its inbox. `why` nothing moves; counts are rows."""

    label: str
    name: str
    node: str
    node_name: str
    inbox: bool
    topic: str
    paused: bool
    why: str
    pending: int
    pending_bytes: int
    oldest: float | None
    attempts: int
    dead: int
    sent: int
    dropped: int
    unreadable: int
    skipped: int
    diverged: int
    lost: int


@dataclass(frozen=True)
class OutboxInfo:
    """What one node keeps for durable registrations.

    `no_destination` counts the events that were published here and not kept, because no durable
    registration wanted them.
    """

    running: bool
    held: bool
    unrouted: int
    destinations: list[DestinationInfo]
    no_destination: int = 0


@dataclass(frozen=True)
class OutboxRow:
    """One event at one destination. `payload` is there if it was asked for by its id."""

    destination: str
    number: int
    state: str
    attempts: int
    error: str
    id: str
    topic: str
    time: datetime
    params: dict[str, Any]
    headers: dict[str, str]
    payload_bytes: int
    payload: bytes | None


def outbox_info(row: dict[str, Any]) -> OutboxInfo:
    destinations = [DestinationInfo(**one) for one in row.pop("destinations")]
    return OutboxInfo(**row, destinations=destinations)


def to_its_end(fn: Callable[[Any], object]) -> Callable[[Any], None]:
    """A durable callback. Work that it has only begun must not count as done."""

    def callback(event: Any) -> None:
        begun = fn(event)
        if isinstance(begun, Future):
            begun.result()
        elif begun is not None and isinstance(begun, Awaitable):
            raise Invalid("nobody awaits what it returns: use asyncio.run_coroutine_threadsafe")

    return callback


_entered: ContextVar[Transaction | None] = ContextVar("transaction", default=None)


class Transaction:
    """Durable events and jobs that are stored when the `with` ends, or by an exception never."""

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
                "a transaction is open already, and one inside it would commit by itself: "
                "pass that one on"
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
            self._open, self._spoilt = False, "it was left by an exception"

    def _take(self, into: Callable[..., str], *item: object) -> str:
        with self._lock:
            if not self._open:
                raise Closed("the transaction has ended")
            try:
                return into(*item)
            except Exception as error:
                self._spoilt = f"a part of it was refused: {error}"
                raise

    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        **options: Unpack[EventOptions],
    ) -> str:
        """A durable event. Returns its id."""
        return self._take(self._items.publish, topic, params, payload, options)

    def add(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        **options: Unpack[JobOptions],
    ) -> str:
        """A job. Returns its id; commit() tells that of another which holds its unique key."""
        return self._take(self._items.add, topic, params, payload, options)

    @property
    def jobs(self) -> Self:
        """So that tx.jobs.add() reads like node.jobs.add()."""
        return self

    def commit(self, timeout: Seconds = 30.0) -> Committed:
        """Ends it. Called again, as after OutcomeUnknown, it stores nothing twice."""
        with self._lock:
            self._open = False
            if self._spoilt:
                raise Invalid(f"nothing of the transaction is stored, as {self._spoilt}")
            events, jobs = self._items.commit(timeout)
        return Committed([Stored(*one) for one in events], jobs)
