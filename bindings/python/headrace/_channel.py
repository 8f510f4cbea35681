"""Typed events, which match those of `Channel<T>` in C++."""

from __future__ import annotations

import functools
import sys
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, Generic, Literal, TypedDict, TypeVar, overload

from . import _handler_checks
from ._annotations import signature_of
from ._channel_subscriptions import AsyncChannelSubscription, ChannelSubscription
from ._durable import Stored
from ._headrace import Client, Event, Invalid, Node, Published, Registration
from ._types import Params, Payload, Seconds
from ._values.events import EventForm

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from . import aio
    from ._event_options import RegisterOptions, SubscribeOptions

T = TypeVar("T")
_OnValue = Callable[[T], object] | Callable[[T, Event], object]
"""A callback of a channel."""
_CONTENT_TYPE = "content-type"


class EncodedEvent(TypedDict):
    """The arguments of a `publish()` call, which `Channel.encode()` returns."""

    topic: str
    """The channel's topic."""
    params: Params
    """The fields, with a placeholder for each large array."""
    payload: Payload
    """The large arrays."""
    headers: dict[str, str]
    """The header `content-type`."""


class ChannelPublishOptions(TypedDict, total=False):
    """The options of `Channel.publish()`, as for `Node.publish()`."""

    timeout: Seconds | None
    headers: dict[str, str] | None
    retain: bool
    local: bool


class ChannelDurableOptions(ChannelPublishOptions, total=False):
    """The further options of `Channel.publish_durable()`, as for `Node.publish()`."""

    require: int | None
    level: Literal["disk", "os"] | None
    id: str | None


class _Undecodable(Invalid):
    """Makes a durable event DEAD without further attempts."""

    _is_undecodable_event = True


class Channel(Generic[T]):
    """A topic whose events are instances of a dataclass, like `Channel<T>` in C++.

    The fields can have the types of a task's arguments, and become parameters that selectors read.
    Large arrays travel in the payload, up to 64 MiB. A received array is read-only, and a
    subscriber on the publisher's machine gets it without a copy. See docs/guides/cpp-and-python.md.

    Each method takes a node or a client. With those of `headrace.aio`, await the call as you would
    await the node's own method. A channel holds no connection, and any thread may use it.

    Args:
        topic: The topic. For receiving, it may be a wildcard pattern.
        cls: A dataclass, `NamedTuple` or `TypedDict`.
        content_type: The name of the type, which is `kType` in C++. Events with another name are
            refused. The default is the name of `cls`.
    """

    def __init__(self, topic: str, cls: type[T], content_type: str | None = None) -> None:
        if not isinstance(topic, str):
            raise Invalid('topic: expected a str, as in Channel("lab.frame", Frame)')
        self._topic = topic
        self._form = EventForm(cls, dict(sys._getframe(1).f_locals))
        self._content_type = self._form.name if content_type is None else content_type

    def __repr__(self) -> str:
        return f"<headrace.Channel {self._topic!r} of {self._form.name}>"

    @property
    def topic(self) -> str:
        """The channel's topic."""
        return self._topic

    @overload
    def publish(
        self, target: Node | Client, value: T, **options: Unpack[ChannelPublishOptions]
    ) -> Published: ...
    @overload
    def publish(
        self, target: aio.Node | aio.Client, value: T, **options: Unpack[ChannelPublishOptions]
    ) -> Coroutine[Any, Any, Published]: ...
    def publish(self, target: Any, value: T, **options: Any) -> Any:
        """Publishes a best-effort event like `Node.publish()`.

        Raises `Invalid` if a field does not fit its annotation.
        """
        _check_target(target)
        loan = getattr(target, "loan", bytearray)  # A loan saves a copy of several arrays.
        return target.publish(**self._encode(value, options.pop("headers", None), loan), **options)

    @overload
    def publish_durable(
        self, target: Node | Client, value: T, **options: Unpack[ChannelDurableOptions]
    ) -> Stored: ...
    @overload
    def publish_durable(
        self, target: aio.Node | aio.Client, value: T, **options: Unpack[ChannelDurableOptions]
    ) -> Coroutine[Any, Any, Stored]: ...
    def publish_durable(self, target: Any, value: T, **options: Any) -> Any:
        """Publishes a durable event like `Node.publish(durable=True)`, with up to 16 MiB."""
        _check_target(target)
        event = self._encode(value, options.pop("headers", None), bytearray)
        if isinstance(target, Node | Client):
            return target.publish(**event, durable=True, **options)
        return target.publish_durable(**event, **options)

    def encode(self, value: T) -> EncodedEvent:
        """Returns the arguments for any other way to publish the value.

        For example, `transaction.publish(**channel.encode(value))` adds a durable event to a
        transaction. The payload may share the memory of an array in `value`.
        """
        return self._encode(value, None, bytearray)

    def _encode(
        self, value: T, headers: dict[str, str] | None, allocate: Callable[[int], Any]
    ) -> EncodedEvent:
        params, arrays = self._form.encode(value)
        payload: Any = arrays.buffers.get(0, b"")
        if len(arrays.buffers) > 1:
            payload = allocate(arrays.size)
            arrays.copy_to(memoryview(payload))
        headers = {**(headers or {}), _CONTENT_TYPE: self._content_type}
        return {"topic": self._topic, "params": params, "payload": payload, "headers": headers}

    def decode(self, event: Event) -> T:
        """Returns the value of an event that you have received yourself.

        Raises `Invalid` if the event has another content type, or if its fields do not fit.
        """
        if (found := event.headers.get(_CONTENT_TYPE)) != self._content_type:
            raise Invalid(self._other_type(found))
        value: T = self._form.decode(event.params, event.view)
        return value

    def _other_type(self, found: str | None) -> str:
        why = f"expected the content-type {self._content_type!r}, found "
        if found is None:
            return why + "none; publish the event through a channel"
        if not found.startswith(f"{self._content_type};size="):
            return f"{why}{found!r:.200}; content_type in Python and kType in C++ must be equal"
        return (
            f"{why}{found!r:.200}; the publisher sends the struct as raw bytes, because its "
            "compiler found no headrace_fields() for the struct; declare that function in the "
            "struct's own namespace, before the channel's first use"
        )

    @overload
    def subscribe(
        self, target: Node | Client, fn: None = None, **options: Unpack[SubscribeOptions]
    ) -> ChannelSubscription[T]: ...
    @overload
    def subscribe(
        self, target: Node, fn: _OnValue[T], **options: Unpack[SubscribeOptions]
    ) -> Registration: ...
    @overload
    def subscribe(
        self, target: aio.Node | aio.Client, fn: None = None, **options: Unpack[SubscribeOptions]
    ) -> AsyncChannelSubscription[T]: ...
    @overload
    def subscribe(
        self, target: aio.Node | aio.Client, fn: _OnValue[T], **options: Unpack[SubscribeOptions]
    ) -> Coroutine[Any, Any, aio.Registration]: ...
    def subscribe(self, target: Any, fn: Any = None, **options: Any) -> Any:
        """Receives the values like `Node.subscribe()`, whose options apply.

        With `fn`, it calls `fn(value)`, or `fn(value, event)` if `fn` needs two arguments. Without
        `fn`, it returns an iterator over the values. An event that `decode()` refuses is logged and
        skipped. At a durable registration, that event becomes DEAD at once.
        """
        _check_target(target)
        if fn is not None:
            return target.subscribe(self._topic, self._decoding(target, fn), **options)
        events = target.subscribe(self._topic, **options)
        if isinstance(target, Node | Client):
            return ChannelSubscription(events, self.decode)
        return AsyncChannelSubscription(events, self.decode)

    @overload
    def register(
        self, target: Node, fn: _OnValue[T], **options: Unpack[RegisterOptions]
    ) -> Registration: ...
    @overload
    def register(
        self, target: aio.Node, fn: _OnValue[T], **options: Unpack[RegisterOptions]
    ) -> Coroutine[Any, Any, aio.Registration]: ...
    def register(self, target: Any, fn: Any, **options: Any) -> Any:
        """Works like `subscribe()` with `fn`, but claims the events, as `Node.register()` does."""
        _check_target(target)
        if not hasattr(target, "register"):
            raise Invalid("target: register() needs a node; with a client, call subscribe()")
        return target.register(self._topic, self._decoding(target, fn), **options)

    def _decoding(self, target: object, fn: Any) -> Callable[[Event], object]:
        if not callable(fn):
            raise Invalid(f"fn: expected a function, found {type(fn).__name__}")
        if isinstance(target, Node) and _handler_checks.is_async(fn):
            _handler_checks.check(fn, "fn", "value")
        takes_event = _needs_event(fn)

        @functools.wraps(fn, updated=())
        def callback(event: Event) -> object:
            try:
                value = self.decode(event)
            except Invalid as error:
                raise _Undecodable(str(error)) from error.__cause__
            return fn(value, event) if takes_event else fn(value)

        return callback


def _check_target(target: object) -> None:
    if not isinstance(getattr(target, "_sync", target), Node | Client):
        raise Invalid(
            f"target: expected a node or a client, found {type(target).__name__}; elsewhere, "
            "call publish(**channel.encode(value))"
        )


def _needs_event(fn: Callable[..., object]) -> bool:
    try:
        signature = signature_of(fn)
    except (TypeError, ValueError):  # Some built-in functions have no signature.
        return False
    for arguments in (None,), (None, None):
        try:
            signature.bind(*arguments)
        except TypeError:
            continue
        return len(arguments) > 1
    raise Invalid("fn: the function must take (value) or (value, event)")
