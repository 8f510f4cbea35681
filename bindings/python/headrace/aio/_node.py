"""The async form of the node."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable, Generator, Iterable
from concurrent.futures import Future
from contextlib import suppress
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Literal, TypedDict, TypeVar

from .. import _handler_checks, _headrace, _redefinitions
from .._headrace import Closed, Consumer, Invalid, Member, Timeout
from .._schedule_spec import HandlerOptions, Whens, when_texts
from .._types import Seconds
from ._calls import Deadline, blocking, release, settled, start_task, start_thread, when_done
from ._common import Common
from ._consumers import AsyncConsumers
from ._events import NodeEvents
from ._jobs import RunningJob, current_job
from ._outbox import Relay
from ._signals import released_by_signals

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from typing_extensions import Self, Unpack

    from .._sql.sources import Source

JobHandler = Callable[[RunningJob], "Awaitable[object]"] | Callable[[_headrace.RunningJob], object]
"""An `async def` handler, or a regular function, which runs on a thread of the node."""
_OnJob = TypeVar("_OnJob", bound=JobHandler)


class NodeOptions(TypedDict, total=False):
    """The keywords of `headrace.Node`, which describes them."""

    name: str | None
    data: str | os.PathLike[str] | None
    listen: str | None
    join: str | Iterable[str]
    owner: str | None
    cluster: str
    tags: dict[str, str] | None
    insecure: bool
    lan: bool
    beacon: bool
    keep_results: Seconds
    keep_results_count: int | None
    parallel: int | None
    moved: bool
    force: bool
    credential: str | os.PathLike[str] | None
    migrate: bool
    private: bool
    allow_users: str | Iterable[str]
    replica_listen: str | None
    unix_sockets: bool
    shared_memory: bool
    shared_memory_size: int | None
    leaf: bool


class Node(Common, NodeEvents):
    """The async form of `headrace.Node`, with the same keywords.

    Open it with `async with Node(...) as node`, or with `node = await Node(...)`. It belongs to the
    loop that opened it, which runs its `async def` handlers. See docs/guides/asyncio.md.
    """

    _sync: _headrace.Node

    def __init__(self, **options: Unpack[NodeOptions]) -> None:
        self._options = options
        self._opened = False
        self._opening = False
        self._closing: asyncio.Task[None] | None = None
        self._on_threads: set[Consumer] = set()  # schedule() adds from another thread.
        self._stopped = False
        self._runs: set[asyncio.Future[None]] = set()

    def __repr__(self) -> str:
        opened = f"{self.name} {self.endpoint}" if self._opened else "(not open)"
        return f"<headrace.aio.Node {opened}>"

    def __await__(self) -> Generator[Any, None, Self]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Self:
        if self._opened:
            return self
        if self._opening:
            raise Invalid("another task is already opening this node; open it in one place")
        self._opening = True
        opening = start_thread(_headrace.Node, **self._options)
        try:
            node = await settled(opening)
        except asyncio.CancelledError:
            opening.add_done_callback(_close_unwanted)
            raise
        finally:
            self._opening = False
        self._loop = asyncio.get_running_loop()
        self._consumers = AsyncConsumers(node, self._loop)
        self._sync = node
        self._opened = True
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    if not TYPE_CHECKING:  # With __getattr__, a type checker would accept every misspelled name.

        def __getattr__(self, name):
            if name != "_sync":
                raise AttributeError(f"'Node' object has no attribute {name!r}")
            raise Closed(
                "the node is not open yet; use `async with headrace.aio.Node(...) as node`, or "
                "`node = await headrace.aio.Node(...)`"
            )

    @property
    def id(self) -> str:
        """The node's ID."""
        return self._sync.id

    @property
    def name(self) -> str:
        """The node's display name."""
        return self._sync.name

    async def close(
        self, drain: Seconds = 5.0, *, hand_over: bool = False, retire: bool = False
    ) -> None:
        """Shuts the node down like `headrace.Node.close()`, while the loop keeps running.

        Handlers that still run after `drain` are cancelled and get 3 s to clean up. Their jobs are
        requeued without counting an attempt. If you cancel this call, the node still closes.
        """
        if not self._opened:
            return
        if self._consumers.is_calling():
            raise Invalid(
                "a handler cannot close its own node, because close() waits for handlers; call "
                "stop() instead"
            )
        seconds = Deadline(drain, "drain").left()
        self.stop()
        if self._loop.is_closed():
            await settled(start_thread(self._sync.close, drain, hand_over=hand_over, retire=retire))
            return
        if self._closing is None:
            self._closing = start_task(self._loop, self._close, seconds, hand_over, retire)
        await asyncio.shield(self._closing)

    async def _close(self, drain: float, hand_over: bool, retire: bool) -> None:
        try:
            if hand_over or retire:
                await self.hand_over(retire=retire, drain=drain)
        except asyncio.CancelledError:
            drain = 0
            raise
        finally:
            await self._drain_and_close(Deadline(drain))

    async def _drain_and_close(self, deadline: Deadline) -> None:
        try:
            for consumer in self._on_threads.copy():
                consumer._interrupt()
            await self._consumers.drain(deadline.left())
            await self._close_events(deadline.left())
        finally:
            # This also runs when the end of asyncio.run() cancels the drain.
            closed = start_thread(self._sync.close, deadline.left())
            try:
                await when_done(closed)
            finally:
                self._consumers.close()
        closed.result()

    async def hand_over(
        self,
        to: str | None = None,
        *,
        retire: bool = False,
        drain: Seconds = 5.0,
        timeout: Seconds = 40.0,
    ) -> int:
        """Transfers the unfinished jobs to another node, like `headrace.Node.hand_over()`."""
        transfer = self._sync.hand_over
        return await settled(
            start_thread(transfer, to, retire=retire, drain=drain, timeout=timeout)
        )

    def stop(self) -> None:
        """Makes the current or the next `run()` return. Any thread may call it."""
        self._stopped = True
        for waiter in self._runs.copy():
            with suppress(RuntimeError):  # The loop is closed.
                waiter.get_loop().call_soon_threadsafe(release, waiter)

    async def run(self) -> None:
        """Waits for Ctrl-C, SIGTERM, `stop()` or `close()`.

        A signal for which the program has installed a handler does not end the wait. The method
        raises `Forbidden` if the node has stopped because its credential has been revoked.
        """
        if self._closing is not None or not self._opened:
            raise Closed("cannot run the node, because it is not open")
        waiter = asyncio.get_running_loop().create_future()
        self._runs.add(waiter)
        try:
            if not self._stopped:
                with released_by_signals(waiter):
                    while not waiter.done():
                        self._sync._check_credential()
                        await asyncio.wait([waiter], timeout=1)
        finally:
            self._runs.discard(waiter)

    async def wait_ready(self, timeout: Seconds = 5.0) -> None:
        """Waits until this node knows the members and registrations that its seeds know."""
        deadline = Deadline(timeout)
        while True:
            try:
                return self._sync.wait_ready(0)
            except Timeout:
                if not await deadline.pause():
                    raise

    async def members(self) -> list[Member]:
        """Returns the known members of the cluster, including this node."""
        return self._sync.members()

    def consume(
        self,
        topics: str | list[str],
        fn: JobHandler,
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Consumer:
        """Calls the handler `fn(job)` for each job, like `headrace.Node.consume()`.

        An `async def` handler runs as a task of the node's loop, so a slot costs no thread. A stop,
        the time limit and the end of the drain cancel the task.
        """
        node = self._sync
        handler: Any = fn
        if self._closing is not None:
            raise Closed("the node is closed")
        if not _handler_checks.is_async(fn):
            self._on_threads -= {each for each in self._on_threads.copy() if each._has_ended()}
            consumer = node.consume(topics, handler, parallel, hwm, lwm)
            self._on_threads.add(consumer)
            return consumer
        _handler_checks.check_signature(fn, "fn", "job")
        label = topics if isinstance(topics, str) else str(topics)
        remember = _redefinitions.replace(node, "stop", label, fn)
        return remember(
            self._consumers.consume(topics, lambda _: handler(current_job()), parallel, hwm, lwm)
        )

    def consumer(
        self,
        topics: str | list[str],
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Callable[[_OnJob], _OnJob]:
        """Returns a decorator that calls `consume()`, for the lifetime of the node."""
        if callable(topics):
            raise Invalid('topics: expected str, found a function; write @node.consumer("topic")')

        def decorate(function: _OnJob) -> _OnJob:
            self.consume(topics, function, parallel, hwm, lwm)
            return function

        return decorate

    async def schedule(
        self, when: Whens, fn: JobHandler, **options: Unpack[HandlerOptions]
    ) -> None:
        """Runs the handler `fn` on a schedule, like the decorator `headrace.Node.schedule()`.

        It is not a decorator here, because storing the schedule must be awaited.
        """
        attach: Callable[..., None] = self._sync.schedules._attach
        await blocking(
            attach, SimpleNamespace(consume=self.consume), fn, when_texts(when), **options
        )

    async def relay(
        self,
        connect: Source,
        *,
        table: str = "headrace_outbox",
        batch: int = 1000,
        lease: Seconds = 10,
        keep_sent: Seconds = 0,
        no_destination: Literal["keep", "drop", "wait", "dead"] = "keep",
        order: Literal["table", "destination"] = "table",
        password_file: str | os.PathLike[str] | None = None,
    ) -> Relay:
        """Starts and returns a relay, with the arguments of `headrace.outbox.Relay`."""
        return Relay(
            await blocking(
                self._sync.relay,
                connect,
                table=table,
                batch=batch,
                lease=lease,
                keep_sent=keep_sent,
                no_destination=no_destination,
                order=order,
                password_file=password_file,
            )
        )


def _close_unwanted(opening: Future[_headrace.Node]) -> None:
    if opening.exception() is None:
        start_thread(opening.result().close)
