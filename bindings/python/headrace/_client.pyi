"""The client. At run time these names are in `_headrace`."""

from concurrent.futures import Future
from types import TracebackType
from typing import Any, Literal, overload

from typing_extensions import Self

from ._durable import Stored, Transaction
from ._evaluator import Evaluator
from ._events import Reply, Subscription
from ._jobs import Jobs, Queues
from ._outbox import Outbox
from ._records import Member, Published
from ._replicas import Replicas
from ._reports import Metric
from ._schedules import Schedules
from ._settings import Settings
from ._types import Overflow, Params, Payload, Seconds

class Client:
    """A connection to a running node, which `connect()` returns.

    A client does not join the cluster, listen on a port, store anything or run handlers. It suits
    web processes and scripts. It connects at its first use, and again in a forked child or after
    the node has restarted. You can use it from any thread, and Ctrl-C interrupts its waits.

    A call raises `Unreachable` within a second if nothing listens at the endpoint. It raises
    `Forbidden` if the node belongs to another cluster or refuses the credential.

    With several endpoints, the client uses the first node that leads to a replica set, or else the
    first node that answers. It moves to another node when the connection breaks, when the node is
    silent for 2 to 3 s, or when calls stay unanswered. An unanswered add or other change is
    repeated there only if both nodes use the same owner node, such as a replica set. Otherwise the
    call raises `OutcomeUnknown`. Once such a client has reached a node, its calls wait up to their
    timeout while no endpoint answers. A client that has used a set sends no job to a single disk
    until the set is dissolved.
    """

    def __enter__(self) -> Self: ...
    def __exit__(
        self,
        type: type[BaseException] | None,
        value: BaseException | None,
        traceback: TracebackType | None,
        /,
    ) -> None: ...
    def close(self, drain: Seconds = 5.0) -> None:
        """Closes the connection, as the end of a `with` block or of the interpreter does.

        It first waits up to `drain` until the node has answered the jobs that you have submitted.
        Other calls in progress and later calls raise `Closed`.
        """

    @property
    def endpoint(self) -> str:
        """The endpoint of the node, or several endpoints with commas between them."""

    @property
    def jobs(self) -> Jobs:
        """Adds, finds and changes jobs."""

    @property
    def queues(self) -> Queues:
        """The job queues of the cluster."""

    @property
    def replicas(self) -> Replicas:
        """The replica sets of the cluster."""

    @property
    def schedules(self) -> Schedules:
        """The schedules of the cluster. A schedule that a client sets stays until it is removed."""

    @property
    def settings(self) -> Settings:
        """The cluster settings."""

    @property
    def outbox(self) -> Outbox:
        """The durable events that the node stores."""

    def members(self, timeout: Seconds = 5.0) -> list[Member]:
        """Returns the members of the cluster that the node knows."""

    def metrics(self, node: str | None = None, timeout: Seconds = 5.0) -> dict[str, Metric]:
        """Returns counters and gauges like `Node.metrics()`. `None` means the client's node."""

    @overload
    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: Literal[False] = False,
        durable: Literal[False] = False,
        require: Literal[0] | None = None,
        level: None = None,
        id: None = None,
    ) -> Published:
        """Publishes an event like `Node.publish()`, and returns when the node has answered.

        A client cannot publish a `local` event.
        """

    @overload
    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = ...,
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: Literal[False] = False,
        *,
        durable: Literal[True],
        require: int | None = None,
        level: Literal["disk", "os"] | None = None,
        id: str | None = None,
    ) -> Stored: ...
    def transaction(self) -> Transaction:
        """Starts a `Transaction`, or raises `Invalid` inside another one."""

    def request(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Publishes an event and returns the first answer, like `Node.request()`."""

    def request_all(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> list[Reply]:
        """Publishes a request and returns all replies, like `Node.request_all()`."""

    def subscribe(
        self,
        topic: str,
        fn: None = None,
        *,
        where: str | None = None,
        every: Seconds = 0,
        phase: bool = True,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        evaluate: Evaluator | str | None = None,
        count: int | None = None,
    ) -> Subscription:
        """Receives all events at `topic` and below, with the options of `Node.register()`.

        It returns when the node has made the registration. The subscription continues after a
        restart of the node, without the events in between. A forked child must subscribe again.
        A client runs no callbacks, so `fn` must be `None`, and `evaluate` must name an evaluator.
        With a limited credential, `evaluate` raises `Forbidden`.
        """

    def on(
        self,
        topic: str,
        fn: None = None,
        *,
        sink: bool = False,
        where: str | None = None,
        every: Seconds = 0,
        phase: bool = True,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        evaluate: Evaluator | str | None = None,
        count: int | None = None,
    ) -> Subscription:
        """Works like `subscribe()`, but claims the events, as `Node.register()` does.

        Unlike `Node.on()`, it is no decorator. Iterate over the subscription that it returns.
        """

    # The methods named `_..._later`, here and in Node, Jobs and JobHandle, never block. Each
    # returns a future, which a thread of Headrace settles. If too many calls are in progress, the
    # method does nothing and returns None. Try again later, or make the blocking call on a thread.
    # Cancelling the future of a request ends the request. The other futures cannot be cancelled.
    def _seconds_since_progress(self) -> float: ...
    def _publish_later(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        retain: bool = False,
    ) -> Future[Published] | None: ...
    def _publish_durable_later(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 30.0,
        **options: Any,
    ) -> Future[Stored] | None: ...
    def _request_later(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Future[Reply] | None: ...
    def _request_all_later(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Future[list[Reply]] | None: ...
