"""The event methods of `aio.Node` and `aio.Client`."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from functools import cached_property, partial
from time import monotonic
from typing import TYPE_CHECKING, Any, Literal, TypeVar, overload

from .. import _headrace, _hints, _redefinitions
from .._durable import Stored
from .._event_options import (
    ClientRegisterOptions,
    ClientSubscribeOptions,
    RegisterOptions,
    SubscribeOptions,
)
from .._handler_checks import check_signature
from .._headrace import Closed, Event, Invalid, Published, Reply, Timeout
from .._types import Params, Payload, Seconds
from ._calls import Deadline, blocking, forwarded, without_thread
from ._order import in_order
from ._registration import Registration, close_registrations
from ._snapshots import snapshots_contents
from ._subscription import Subscription
from ._wakeups import TIME_SLICE, Wakeup

if TYPE_CHECKING:
    from typing_extensions import Unpack

_LISTENERS_ANSWER_WITHIN = 1.0  # timers::kListenersAnswerWithin
_Handler = Callable[[Event], object]
_Decorated = TypeVar("_Decorated", bound=_Handler)


_DEFAULTS: RegisterOptions = {
    "sink": False,
    "where": None,
    "every": 0,
    "evaluate": None,
    "phase": True,
    "count": None,
    "group": None,
    "latest": False,
    "overflow": "newest",
    "queue": None,
    "durable": None,
}


def _check_options(function: str, options: Mapping[str, object], known: type) -> None:
    for name in options:
        if name not in known.__annotations__:
            raise _hints.unknown_keyword(function, name, known.__annotations__)


class _Events:
    """What nodes and clients share. The subclass provides `_sync`."""

    _sync: _headrace.Node | _headrace.Client
    _events_closed = False

    @cached_property
    def _registrations(self) -> set[Registration]:
        return set()

    @snapshots_contents()
    async def publish_durable(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 30.0,
        headers: dict[str, str] | None = None,
        *,
        retain: bool = False,
        local: bool = False,
        require: int | None = None,
        level: Literal["disk", "os"] | None = None,
        id: str | None = None,
    ) -> Stored:
        """Publishes a durable event, like `headrace.Node.publish(durable=True)`.

        If you cancel the call, the event may still be stored. To repeat it safely, pass an `id`.
        """
        given = {"headers": headers, "level": level, "id": id}
        options: dict[str, Any] = {"retain": retain, "local": local, "require": require}
        options.update((name, value) for name, value in given.items() if value is not None)
        later = self._sync._publish_durable_later
        timeout = math.inf if timeout is None else timeout
        return await in_order(self._sync, later, topic, params, payload, timeout=timeout, **options)

    @snapshots_contents()
    async def request(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Publishes an event and returns the first answer, like `headrace.Node.request()`.

        Cancelling the call ends the request, but not a handler that has received it.
        """
        later, now = self._sync._request_later, self._sync.request
        return await without_thread(later, now, topic, params, payload, timeout, headers)

    @snapshots_contents()
    async def request_all(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> list[Reply]:
        """Publishes a request and returns all replies, like `headrace.Node.request_all()`."""
        later, now = self._sync._request_all_later, self._sync.request_all
        return await without_thread(later, now, topic, params, payload, timeout, headers)

    def _prepare_handler(
        self, topic: str, fn: _Handler, *, durable: bool
    ) -> Callable[[_headrace.Subscription], Registration]:
        """Checks a handler, and returns the function that starts it on a subscription."""
        if not callable(fn):
            raise Invalid(f"fn: expected a function, found {type(fn).__name__}")
        check_signature(fn, "fn", "event")
        remember: Callable[[Registration], Registration]
        remember = _redefinitions.replace(self, "_end", topic, fn)

        def start(events: _headrace.Subscription) -> Registration:
            if self._events_closed:
                events.close()
                raise Closed("cannot register a handler, because the node or client is closing")
            registration = Registration(topic, fn, events, durable=durable)
            active = self._registrations
            active.add(registration)
            registration._supervisor.add_done_callback(lambda _: active.discard(registration))
            return remember(registration)

        return start

    async def _close_events(self, drain: Seconds) -> None:
        """Ends the handlers. Subscriptions and other waits end when `_sync` closes."""
        self._events_closed = True
        await close_registrations(self._registrations, Deadline(drain, "drain").left())


class NodeEvents(_Events):
    """The event methods of a node."""

    _sync: _headrace.Node
    _publish_yields_at = 0.0

    @snapshots_contents(uses_loans=True)
    async def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        *,
        retain: bool = False,
        local: bool = False,
    ) -> Published:
        """Publishes a best-effort event, like `headrace.Node.publish()`.

        While a subscriber has no room, the task waits for up to `timeout` and the loop runs on.
        Cancelling the call drops the event for the subscribers that still have no room. For a
        durable event, use `publish_durable()`.
        """
        started = self._sync._start_publish(topic, params, payload, timeout, headers, retain, local)
        if not isinstance(started, Published):
            return await _finish_publish(started)
        if monotonic() >= self._publish_yields_at:
            await asyncio.sleep(0)
            self._publish_yields_at = monotonic() + TIME_SLICE
        return started

    # These never wait, so they need no `await`.
    try_publish = forwarded(_headrace.Node.try_publish)
    loan = forwarded(_headrace.Node.loan)
    match_count = forwarded(_headrace.Node.match_count)
    registrations = forwarded(_headrace.Node.registrations)
    offer_evaluator = forwarded(_headrace.Node.offer_evaluator)
    evaluator = forwarded(_headrace.Node.evaluator)

    async def wait_listener(self, topic: str, timeout: Seconds = 5.0) -> None:
        """Waits for the listeners at `topic`, like `headrace.Node.wait_listener()`."""
        deadline = Deadline(timeout)
        while True:
            try:
                self._sync.wait_listener(topic, 0)
                break
            except Timeout:
                if not await deadline.pause():
                    raise
        others = Deadline(min(deadline.left(), _LISTENERS_ANSWER_WITHIN))
        while self._sync._expects_listeners(topic) and await others.pause():
            continue

    async def register(
        self, topic: str, fn: _Handler, **options: Unpack[RegisterOptions]
    ) -> Registration:
        """Runs `await fn(event)` for the events at `topic` and below, and claims them.

        The options are those of `headrace.Node.register()`. `fn` runs on the loop, for one event at
        a time and in order. It may also be a regular function that does not block. Its exceptions
        go to the loop's exception handler, and to the requester if the event is a request.

        A durable event counts as handled when `fn` has returned. After an exception or a
        cancellation, the event is delivered again.
        """
        _check_options("register", options, RegisterOptions)
        return await self._register(topic, fn, options, claims=True)

    def on(
        self, topic: str, **options: Unpack[RegisterOptions]
    ) -> Callable[[_Decorated], _Decorated]:
        """Returns a decorator that registers a handler like `register()`, until the node closes.

        With `durable`, the decorator blocks the loop for one write to disk. `register()` does not.
        """
        if not isinstance(topic, str):
            raise Invalid('on() needs a topic, as in @node.on("sensor.hall")')
        _check_options("on", options, RegisterOptions)

        def decorate(fn: _Decorated) -> _Decorated:
            start = self._prepare_handler(topic, fn, durable=options.get("durable") is not None)
            start(self._listen(topic, options, handles=True, claims=True))
            return fn

        return decorate

    @overload
    def subscribe(
        self,
        topic: str,
        fn: None = None,
        *,
        requests: bool = False,
        **options: Unpack[SubscribeOptions],
    ) -> Subscription: ...
    @overload
    def subscribe(
        self, topic: str, fn: _Handler, **options: Unpack[SubscribeOptions]
    ) -> Coroutine[Any, Any, Registration]: ...
    def subscribe(
        self,
        topic: str,
        fn: _Handler | None = None,
        *,
        requests: bool = False,
        **options: Unpack[SubscribeOptions],
    ) -> Subscription | Awaitable[Registration]:
        """Receives all events at `topic` and below, without claiming them.

        Without `fn`, it returns a `Subscription` for `async with` and `async for`. Pass
        `requests=True` to answer requests from there. With `fn`, await the call, which registers a
        handler like `register()`.
        """
        _check_options("subscribe", options, SubscribeOptions)
        if fn is not None:
            return self._register(topic, fn, options, claims=False)
        given = {**options, "requests": requests}
        return Subscription(self._listen(topic, given, handles=False, claims=False))

    def _listen(
        self, topic: str, options: Mapping[str, object], *, handles: bool, claims: bool
    ) -> _headrace.Subscription:
        given = {**_DEFAULTS, "requests": False, **options}
        return self._sync._listen(topic, handles, claims, given)

    async def _register(
        self, topic: str, fn: _Handler, options: Mapping[str, object], *, claims: bool
    ) -> Registration:
        durable = options.get("durable") is not None
        start = self._prepare_handler(topic, fn, durable=durable)
        listen = partial(self._listen, topic, options, handles=True, claims=claims)
        # If the wait is cancelled, the unused subscription ends with its last reference.
        return start(await blocking(listen) if durable else listen())


async def _finish_publish(waiting: _headrace._WaitingPublish) -> Published:
    try:
        wakeup = Wakeup(waiting)
        while (published := waiting.result()) is None:
            await wakeup.wait()
    finally:
        waiting.withdraw()
    return published


class ClientEvents(_Events):
    """The event methods of a client."""

    _sync: _headrace.Client

    @snapshots_contents()
    async def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        *,
        retain: bool = False,
    ) -> Published:
        """Publishes a best-effort event, and returns when the node has answered.

        If you cancel the call, the event may still be published.
        """
        later = self._sync._publish_later
        timeout = math.inf if timeout is None else timeout
        return await in_order(
            self._sync,
            later,
            topic,
            params,
            payload,
            timeout=timeout,
            headers=headers,
            retain=retain,
        )

    @overload
    def subscribe(
        self, topic: str, fn: None = None, **options: Unpack[ClientSubscribeOptions]
    ) -> Subscription: ...
    @overload
    def subscribe(
        self, topic: str, fn: _Handler, **options: Unpack[ClientSubscribeOptions]
    ) -> Coroutine[Any, Any, Registration]: ...
    def subscribe(
        self, topic: str, fn: _Handler | None = None, **options: Unpack[ClientSubscribeOptions]
    ) -> Subscription | Awaitable[Registration]:
        """Receives all events at `topic` and below, like `Node.subscribe()`.

        A client cannot answer requests, and applies no backpressure: its buffer of 16 MiB drops
        events when it is full.
        """
        _check_options("subscribe", options, ClientSubscribeOptions)
        return self._listen(topic, fn, partial(self._sync.subscribe, topic, **options))

    @overload
    def on(
        self, topic: str, fn: None = None, **options: Unpack[ClientRegisterOptions]
    ) -> Subscription: ...
    @overload
    def on(
        self, topic: str, fn: _Handler, **options: Unpack[ClientRegisterOptions]
    ) -> Coroutine[Any, Any, Registration]: ...
    def on(
        self, topic: str, fn: _Handler | None = None, **options: Unpack[ClientRegisterOptions]
    ) -> Subscription | Awaitable[Registration]:
        """Works like `subscribe()`, but claims the events, as `Node.register()` does.

        Unlike `Node.on()`, it is no decorator.
        """
        _check_options("on", options, ClientRegisterOptions)
        return self._listen(topic, fn, partial(self._sync.on, topic, **options))

    def _listen(
        self, topic: str, fn: _Handler | None, call: Callable[[], _headrace.Subscription]
    ) -> Subscription | Awaitable[Registration]:
        subscribe = partial(blocking, call)
        if fn is None:
            return Subscription(subscribe)
        return self._register(self._prepare_handler(topic, fn, durable=False), subscribe)

    @staticmethod
    async def _register(
        start: Callable[[_headrace.Subscription], Registration],
        subscribe: Callable[[], Awaitable[_headrace.Subscription]],
    ) -> Registration:
        return start(await subscribe())
