"""Events and registrations. At run time these classes are in `_headrace`."""

from datetime import datetime
from types import TracebackType
from typing import Any, final

from typing_extensions import Self

from ._records import Published
from ._types import Params, Payload, Seconds

@final
class Event:
    """A received event, which stays valid after the callback returns."""

    @property
    def topic(self) -> str:
        """The topic that the event was published to."""

    @property
    def params(self) -> dict[str, Any]:
        """The event's parameters."""

    @property
    def payload(self) -> bytes:
        """A copy of the event's payload."""

    @property
    def view(self) -> memoryview:
        """The payload as a read-only `memoryview`. A payload in shared memory is not copied.

        The view stays valid while you reference it, also after the node has closed or the publisher
        has died. `numpy.frombuffer(event.view)` makes an array without a copy.
        """

    @property
    def headers(self) -> dict[str, str]:
        """The headers that the publisher set."""

    @property
    def node(self) -> str:
        """The ID of the publishing node."""

    @property
    def id(self) -> str:
        """The event's ID."""

    @property
    def time(self) -> datetime:
        """The time of publishing, in UTC by the publisher's clock."""

    @property
    def seq(self) -> int:
        """The publisher's sequence number for the event."""

    @property
    def durable(self) -> bool:
        """Whether the event was published as durable."""

    @property
    def attempt(self) -> int:
        """The number of the delivery attempt at a durable registration, from 1."""

    @property
    def is_request(self) -> bool:
        """Whether the publisher waits for `reply()`."""

    def json(self) -> Any:
        """Parses the payload as JSON in UTF-8, UTF-16 or UTF-32, or raises `ValueError`."""

    def reply(self, params: Params | None = None, payload: Payload = b"") -> None:
        """Answers a request.

        Call it once, before the callback returns or after `reply_later()`. If the callback raises
        instead, the requester receives the error. The call may wait for a slow requester.

        Raises:
            Invalid: The event is not a request.
            Closed: The request is already answered, or the callback has returned.
            Unreachable: The requester is offline.
            Full: The requester has no room for the reply.
        """

    def reply_later(self) -> None:
        """Lets any thread call `reply()` after the callback has returned.

        The request's timeout still applies. If you discard the event without a reply, the requester
        is notified. Raises `Invalid` if the event is not a request.
        """

@final
class Loan:
    """A buffer from `Node.loan()`, which you fill and then pass to `publish()` as the payload.

    Write to the loan through `view`, `numpy.frombuffer(loan)` or `file.readinto(loan)`. The initial
    contents are unspecified. Do not write to a loan after publishing it, because subscribers read
    the same memory. Each publish call uses the loan up, even if the call fails or drops the event.
    To send the contents again, publish `view`, which is then copied.
    """

    @property
    def view(self) -> memoryview:
        """The buffer as a `memoryview`. A view that you take after publishing is read-only."""

    def __len__(self) -> int: ...
    def __buffer__(self, flags: int, /) -> memoryview: ...

class Reply:
    """An answer to a request."""

    @property
    def params(self) -> dict[str, Any]:
        """The reply's parameters."""

    @property
    def payload(self) -> bytes:
        """The reply's payload."""

    @property
    def node(self) -> str:
        """The ID of the node that answered."""

    @property
    def error(self) -> str | None:
        """The callback's error, if it failed and so sent no parameters or payload."""

class Registration:
    """An event callback, active until you unregister it or its node closes."""

    @property
    def id(self) -> int:
        """The registration's number within its node."""

    def unregister(self) -> bool:
        """Removes the callback, and returns `False` if it was already removed.

        Waits for a running callback, unless that callback is the caller. A durable registration
        keeps collecting events until `Outbox.remove()`.
        """

class Subscription:
    """An iterator over events, returned by `Node.subscribe()`.

    The subscription closes at the end of a `with` block, with its node, or when it is garbage
    collected.
    """

    def next(self, timeout: Seconds | None = None) -> Event | None:
        """Returns the next event, or `None` after `timeout`.

        Each publisher's events arrive in order. Raises `Closed` once the subscription is closed and
        empty.
        """

    @property
    def dropped(self) -> int:
        """The number of events that were lost on their way, or because you read too slowly."""

    def close(self) -> None:
        """Stops receiving events, and leaves the buffered events readable."""

    def _reader(self) -> _Reader: ...
    def __iter__(self) -> Self: ...
    def __next__(self) -> Event: ...
    def __enter__(self) -> Self: ...
    def __exit__(
        self,
        type: type[BaseException] | None,
        value: BaseException | None,
        traceback: TracebackType | None,
        /,
    ) -> None: ...

# The remaining classes serve headrace.aio. None of their methods blocks.

class _Wakeups:
    """The numbers of the waits that can continue. Its descriptor is readable if there are any."""

    def __init__(self) -> None: ...
    def fileno(self) -> int: ...
    def take(self) -> list[int]: ...

class _Reader:
    """Reads the buffer of a subscription."""

    def watch(self, wakeups: _Wakeups, number: int, /) -> None:
        """Adds `number` to `wakeups` when the buffer changes after a read has found it empty."""

    def poll(self) -> Event | None:
        """Returns the next event, if there is one. Raises `Closed` at the end."""

    def begin(self) -> Event | None:
        """Like `poll()`, but a request or durable event stays open until `finish()`."""

    def finish(self, failure: str | None, gives_up: bool = False) -> None:
        """Reports that the handler has returned, or has failed with this error.

        With `gives_up`, a failed durable event gets no further attempt.
        """

    def drain(self) -> None:
        """Accepts no more events, and closes the buffer once it has the accepted events."""

    def discard(self) -> None:
        """Closes and empties the buffer. An unfinished durable event counts no attempt."""

    def id(self) -> int: ...

class _WaitingPublish:
    """A best-effort event that waits for room at a subscriber."""

    def watch(self, wakeups: _Wakeups, number: int, /) -> None: ...
    def result(self) -> Published | None: ...
    def withdraw(self) -> None: ...
