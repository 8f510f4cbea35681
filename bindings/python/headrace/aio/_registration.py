"""Runs the handlers of events, requests and durable events on the event loop."""

from __future__ import annotations

import asyncio
import concurrent.futures
import inspect
import warnings
from collections.abc import Callable, Collection
from contextvars import ContextVar
from time import monotonic

from .. import _failure, _headrace
from .._headrace import Closed, Error, Event, Invalid
from ._calls import start_task
from ._wakeups import TIME_SLICE, Wakeup

_CANCEL_PATIENCE = 1.0
"""The seconds that a cancelled handler has for its clean-up when the node closes."""

_calling: ContextVar[Registration | None] = ContextVar("event_handler", default=None)
"""The registration whose handler runs in this task or has created this task."""


class Registration:
    """An event handler, active until you unregister it or its node or client closes."""

    def __init__(
        self,
        topic: str,
        handler: Callable[[Event], object],
        events: _headrace.Subscription,
        *,
        durable: bool,
    ) -> None:
        self._topic = topic
        self._handler = handler
        self._events = events
        self._durable = durable
        self._reader = events._reader()
        self._wakeup = Wakeup(self._reader)
        self._ended = False
        self._worker: asyncio.Task[None] | None = None
        loop = asyncio.get_running_loop()
        self._supervisor = start_task(loop, self._supervise, name=f"headrace {topic}")
        self._supervisor.add_done_callback(self._release)

    @property
    def id(self) -> int:
        """The registration's number within its node, or 0 at a client."""
        return self._reader.id()

    @property
    def dropped(self) -> int:
        """The number of events that were lost on their way, or because the handler was too slow."""
        return self._events.dropped

    async def unregister(self) -> bool:
        """Removes the handler, and returns `False` if it was already removed.

        Waits for a running handler, unless the caller is an event handler. A durable registration
        keeps collecting events until `Outbox.remove()`.
        """
        first = self._end()
        if _calling.get() is None:
            await asyncio.wait([self._supervisor])
        return first

    def _end(self) -> bool:
        """Lets no further handler start. Returns whether the registration was active."""
        first, self._ended = not self._ended, True
        self._events.close()
        return first

    def _release(self, _: object) -> None:
        self._end()
        self._reader.discard()

    async def _supervise(self) -> None:
        """Runs the worker task, and replaces it after a handler was cancelled.

        The end of the program cancels both tasks. A handler that awaits a cancelled future ends
        only the worker, and has failed.
        """
        loop = asyncio.get_running_loop()
        while True:
            self._worker = worker = start_task(loop, self._work, name=f"on {self._topic}")
            await asyncio.wait([worker])
            try:
                return worker.result()
            except BaseException as error:
                self._fail(error)

    async def _work(self) -> None:
        _calling.set(self)
        yield_at = monotonic() + TIME_SLICE
        while not self._ended:
            try:
                event = self._reader.begin()
            except Closed:
                return
            except Invalid as error:  # Python cannot represent a parameter of this event.
                self._fail(error)
                continue
            except Error as error:  # The node no longer admits this client.
                self._fail(error)
                return
            if event is None:
                await self._wakeup.wait()
            else:
                await self._handle(event)
                if monotonic() < yield_at:
                    continue
                await asyncio.sleep(0)
            yield_at = monotonic() + TIME_SLICE

    async def _handle(self, event: Event) -> None:
        try:
            result = self._handler(event)
            if inspect.isawaitable(result):
                await result
            elif isinstance(result, concurrent.futures.Future):
                await asyncio.wrap_future(result)
        except Exception as error:
            if self._durable:
                _failure.warn_of_job_outcome(error)
            self._fail(error)
        else:
            self._reader.finish(None)

    def _fail(self, error: BaseException) -> None:
        """Passes the error to the requester or the durable registration, and reports it."""
        line, _ = _failure.describe(error, 1024)
        self._reader.finish(line, hasattr(error, "_is_undecodable_event"))  # See _channel.py.
        asyncio.get_running_loop().call_exception_handler(
            {"message": f"the handler of an event at {self._topic} failed", "exception": error}
        )


async def close_registrations(registrations: Collection[Registration], drain: float) -> None:
    """Lets the handlers finish the accepted events for up to `drain`, and then cancels them."""
    # A handler that closes its own node cannot be waited for.
    others = [each for each in registrations if each is not _calling.get()]
    for registration in list(registrations):
        # The remaining events of a durable registration stay in the store.
        if registration._durable or registration is _calling.get():
            registration._end()
        else:
            registration._reader.drain()
    try:
        if others:
            await asyncio.wait([each._supervisor for each in others], timeout=drain)
    finally:
        workers = {}
        for registration in others:
            registration._end()
            registration._supervisor.cancel()
            if registration._worker is not None and registration._worker.cancel():
                workers[registration._worker] = registration._topic
    if not workers:
        return
    _, running = await asyncio.wait(workers, timeout=_CANCEL_PATIENCE)
    if running:
        topics = ", ".join(sorted(workers[worker] for worker in running))
        message = f"event handlers are still running after their cancellation, at: {topics}"
        warnings.warn(message, RuntimeWarning, stacklevel=2)
