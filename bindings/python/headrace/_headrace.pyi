"""The extension module, whose public classes you import from `headrace`."""

import os
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from types import TracebackType
from typing import Any, Literal, TypeVar, overload

from typing_extensions import Self, Unpack

from ._client import Client as Client
from ._durable import Durable, Stored, Transaction
from ._errors import *  # noqa: F403
from ._evaluator import Evaluator
from ._events import Event as Event
from ._events import Loan as Loan
from ._events import _Reader as _Reader
from ._events import _WaitingPublish as _WaitingPublish
from ._events import _Wakeups as _Wakeups
from ._events import Registration as Registration
from ._events import Reply as Reply
from ._events import Subscription as Subscription
from ._jobs import Consumer as Consumer
from ._jobs import JobHandle as JobHandle
from ._jobs import Jobs as Jobs
from ._jobs import Queue as Queue
from ._jobs import Queues as Queues
from ._jobs import RunningJob as RunningJob
from ._jobs import _JobInbox as _JobInbox
from ._outbox import Outbox as Outbox
from ._records import Ext as Ext
from ._records import JobInfo as JobInfo
from ._records import Member as Member
from ._records import Published as Published
from ._records import RegistrationInfo as RegistrationInfo
from ._replicas import Replicas as Replicas
from ._reports import Metric
from ._schedule_spec import HandlerOptions, Whens
from ._schedules import Schedules
from ._settings import Settings as Settings
from ._sql.sources import Source
from ._supervision import *  # noqa: F403
from ._types import Overflow, Params, Payload, Seconds
from .outbox import Relay

__version__: str
"""The version of Headrace."""

_Evaluates = TypeVar("_Evaluates", bound=Callable[..., object])
"""A filter function, which the decorator returns unchanged."""
_OnEvent = TypeVar("_OnEvent", bound=Callable[[Event], object])
"""An event callback, which the decorator returns unchanged."""
_OnJob = TypeVar("_OnJob", bound=Callable[[RunningJob], object])
"""A job handler, which the decorator returns unchanged."""

def _open_client(
    node: Any, cluster: Any, credential: Any, migrate: Any, insecure: Any, timeout: Any, owner: Any
) -> Client: ...
def _removal_calls() -> int: ...
def _on_callback_thread() -> bool: ...
def _matches(pattern: str, topic: str, /) -> bool: ...
def _to_seconds(duration: Seconds, what: str, /) -> float:
    """Reads a duration as every argument does, or raises `Invalid` with the name `what`."""

class Node:
    """A member of a cluster, through which a program uses events and jobs.

    The constructor opens the node, which joins the cluster in the background. The node closes at
    the end of a `with` block or when the interpreter exits. In a forked child, its calls raise
    `Closed`. It logs to the logger `headrace`.

    You can call the node and its parts, such as `jobs`, from any thread and from callbacks, except
    where noted. A call that waits releases the GIL, and Ctrl-C interrupts it.

    Args:
        name: The display name. By default, the store's last name, or two words from the ID.
        data: The data directory, with a leading `~` or `$HOME` expanded. Without one, the owner
            node stores this node's jobs and durable events.
        listen: The address to listen on. By default, a free port on loopback.
        join: The addresses of nodes to join through (seeds). See docs/reference/formats.md.
        owner: The name of the replica set or node that stores this node's jobs and durable events.
            A node without a store may give an endpoint instead. By default, a store's replica set
            or the store itself. Without a store, a seed's set, or else the first seed with a store.
        cluster: The cluster name. Nodes of other clusters are ignored.
        tags: Labels that other nodes see, and that a queue's `nodes` option selects by.
        insecure: Listens in plain text on any address, without authentication or encryption.
        lan: Listens on all interfaces. Needs a credential, or `insecure`.
        beacon: Discovers your user's nodes on this machine, or with `lan` the nodes on the network.
        keep_results: How long succeeded jobs are retained. GIVEN_UP and ERROR jobs stay until they
            are retried or removed. Other finished jobs stay for a week, or this long if longer.
        keep_results_count: The most succeeded jobs to retain per queue. By default, all that fit.
        parallel: The most job handlers that run at once, over all consumers. By default, no limit.
        moved: Skips the start-up hold of a moved or restored `data`. No other copy may be running.
        force: Starts on a backup, or as a new store in place of a stopped one with unfinished work.
        credential: The path or the text of a credential. By default, `HEADRACE_CREDENTIAL`, or else
            the credential that `headrace pair` has stored. A node on loopback uses the latter only
            if a seed in `join` is secure, and then listens where that seed can reach it.
        migrate: Also connects to nodes that listen in plain text, during a rolling upgrade.
        private: Keeps the node from admitting the users that a node admits which it joins.
        allow_users: The names or numeric IDs of the users of this machine whom a node in plain
            text admits, besides its own user and root. Implies `private`.
        replica_listen: A fixed endpoint for the replica set, while this node is its primary.
        unix_sockets: Uses Unix sockets instead of TCP between plain nodes of one user and machine.
        shared_memory: Uses shared memory for large events between nodes of one user and machine.
        shared_memory_size: The most shared memory that this node uses for its own payloads, in
            bytes, from 1 to 512 MiB. By default 512 MiB, or an eighth of the container's memory
            limit if that is less.
        leaf: Runs the node as a worker that listens nowhere and stays out of the membership. A leaf
            dials every node that has a data directory, and needs `join`. It cannot subscribe,
            publish best-effort events or send requests.

    Raises:
        InUse: The port or the data directory is in use.
        Store: The data directory cannot be opened.
        NotFound: The credential file does not exist.
        Forbidden: The options need a credential or `insecure`, or the node has retired.
    """

    def __init__(
        self,
        *,
        name: str | None = None,
        data: str | os.PathLike[str] | None = None,
        listen: str | None = None,
        join: str | Iterable[str] = (),
        owner: str | None = None,
        cluster: str = "default",
        tags: dict[str, str] | None = None,
        insecure: bool = False,
        lan: bool = False,
        beacon: bool = True,
        keep_results: Seconds = 86400,
        keep_results_count: int | None = None,
        parallel: int | None = None,
        moved: bool = False,
        force: bool = False,
        credential: str | os.PathLike[str] | None = None,
        migrate: bool = False,
        private: bool = False,
        allow_users: str | Iterable[str] = (),
        replica_listen: str | None = None,
        unix_sockets: bool = True,
        shared_memory: bool = True,
        shared_memory_size: int | None = None,
        leaf: bool = False,
    ) -> None: ...
    def __enter__(self) -> Self: ...
    def __exit__(
        self,
        type: type[BaseException] | None,
        value: BaseException | None,
        traceback: TracebackType | None,
        /,
    ) -> None: ...
    def close(
        self, drain: Seconds = 5.0, *, hand_over: bool = False, retire: bool = False
    ) -> None:
        """Shuts the node down and leaves the cluster.

        Sets `job.stopping`, waits up to `drain` for callbacks and handlers, and requeues the jobs
        that still run. Their results are lost, and a `RuntimeWarning` names the callbacks that did
        not return. In a callback of this node, call `stop()` instead.

        With `hand_over` or `retire`, it calls `hand_over()` first, and closes even if that fails.
        """

    def hand_over(
        self,
        to: str | None = None,
        *,
        retire: bool = False,
        drain: Seconds = 5.0,
        timeout: Seconds = 40.0,
    ) -> int:
        """Transfers the unfinished jobs to another node, and returns their number.

        Call it before `close()`. After `Unreachable` or `Timeout`, the remaining jobs are still on
        this node. See docs/operations/daemon.md.

        Args:
            to: The successor's name or ID. By default, the longest-running node with a store.
            retire: Leaves permanently. The finished jobs move too, with their results. The
                data directory cannot be opened again.
            drain: How long running jobs may continue before they are requeued.
            timeout: How long the transfer may make no progress.
        """

    def stop(self) -> None:
        """Makes the current or the next `run()` return, and never blocks."""

    def run(self) -> None:
        """Blocks until Ctrl-C, SIGTERM, `stop()` or `close()`.

        Do not call it from a callback of this node. It raises `Forbidden` if the node has stopped
        because its credential has been revoked.
        """

    def _check_credential(self) -> None: ...
    def _check_authority(self) -> None: ...
    def wait_ready(self, timeout: Seconds = 5.0) -> None:
        """Waits until this node knows the cluster's members and their registrations."""

    @property
    def id(self) -> str:
        """The node's ID."""

    @property
    def name(self) -> str:
        """The node's display name."""

    @property
    def endpoint(self) -> str:
        """The node's endpoint at start-up, which other nodes can pass as `join`."""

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
        """The schedules of the cluster."""

    @property
    def settings(self) -> Settings:
        """The cluster settings."""

    def members(self) -> list[Member]:
        """Returns the known members of the cluster, including this node."""

    def metrics(self, node: str | None = None, timeout: Seconds = 5.0) -> dict[str, Metric]:
        """Returns the counters and gauges of a node by name. See docs/reference/metrics.md.

        Args:
            node: The name or ID of a member. `None` means this node.

        Raises:
            NotFound: No member has this name or ID.
            Invalid: Several running members have this name.
            Unreachable: The member is offline.
        """

    def registrations(self) -> list[RegistrationInfo]:
        """Returns this node's registrations with their counters."""

    def register(
        self,
        topic: str,
        fn: Callable[[Event], object],
        sink: bool = False,
        where: str | None = None,
        every: Seconds = 0,
        evaluate: Callable[[Event], object] | Evaluator | str | None = None,
        phase: bool = True,
        count: int | None = None,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        durable: str | Durable | None = None,
    ) -> Registration:
        """Calls `fn(event)` for the events at `topic` and below, and claims them.

        `topic` may be a wildcard pattern, which does not include the subtopics of its matches.
        Registrations on parent topics do not receive a claimed event. To receive events without
        claiming them, use `subscribe()`. See docs/guides/events.md.

        `fn` runs on a thread of the node, for one event at a time and in order. Its exceptions go
        to `sys.unraisablehook`.

        Args:
            topic: A topic or a wildcard pattern, such as `sensor.*.door` or `sensor.>`.
            sink: Also receives the events that a more specific registration has claimed.
            where: A selector (filter expression), such as `celsius > 40`. Publishers apply it
                before they send.
            every: The minimum time between two events that pass the filter.
            evaluate: A filter that is applied last: a function, an `Evaluator` or its name.
            phase: `False` inverts the filter.
            count: Ends the registration after this many events, including those filtered out.
                In a daemon's registrations, `count` counts successful actions instead.
            group: A consumer group, in which one member receives each event. Excludes `every`,
                `evaluate`, `count` and `latest`.
            latest: First delivers each publisher's retained event of each topic.
            overflow: What a full buffer drops. `"newest"` drops the new event, after backpressure
                on the publisher. `"oldest"` drops the oldest. `"latest"` buffers only the latest
                event of each topic.
            queue: The buffer length in events. By default, the buffer holds 8 MiB.
            durable: A name, or a `Durable`, under which durable events are stored for this
                registration, even while the node is offline. If `fn` raises, the event is delivered
                again. Needs a data directory.
        """

    def on(
        self,
        topic: str,
        sink: bool = False,
        where: str | None = None,
        every: Seconds = 0,
        evaluate: Callable[[Event], object] | Evaluator | str | None = None,
        phase: bool = True,
        count: int | None = None,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        durable: str | Durable | None = None,
    ) -> Callable[[_OnEvent], _OnEvent]:
        """Returns a decorator that calls `register()`, for the lifetime of the node."""

    @overload
    def subscribe(
        self,
        topic: str,
        fn: None = None,
        where: str | None = None,
        every: Seconds = 0,
        evaluate: Callable[[Event], object] | Evaluator | str | None = None,
        phase: bool = True,
        count: int | None = None,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        durable: str | Durable | None = None,
        *,
        requests: bool = False,
    ) -> Subscription:
        """Receives all events at `topic` and below, without claiming them.

        With `fn`, it calls `fn(event)` and returns a `Registration`. Without `fn`, it returns a
        `Subscription`, which buffers up to 16 MiB. The options are those of `register()`, but
        `durable` and backpressure need `fn`.

        Args:
            requests: Lets the reader of a `Subscription` answer requests. The requester then waits
                until you call `reply()` or discard the event.
        """

    @overload
    def subscribe(
        self,
        topic: str,
        fn: Callable[[Event], object],
        where: str | None = None,
        every: Seconds = 0,
        evaluate: Callable[[Event], object] | Evaluator | str | None = None,
        phase: bool = True,
        count: int | None = None,
        group: str | None = None,
        latest: bool = False,
        overflow: Overflow = "newest",
        queue: int | None = None,
        durable: str | Durable | None = None,
    ) -> Registration: ...
    def _listen(
        self, topic: str, handles: bool, claims: bool, options: dict[str, object], /
    ) -> Subscription: ...
    def _start_publish(
        self,
        topic: str,
        params: Params | None,
        payload: Payload,
        timeout: Seconds | None,
        headers: dict[str, str] | None,
        retain: bool,
        local: bool,
        /,
    ) -> Published | _WaitingPublish: ...

    def offer_evaluator(self, name: str, fn: Callable[..., object]) -> None:
        """Offers `fn(event, **params)` as a filter that any node's registrations can name.

        `fn` runs inside this node's `publish()` and `request()`, so rejected events are not sent.
        See docs/reference/selectors.md.
        """

    def evaluator(self, name: str) -> Callable[[_Evaluates], _Evaluates]:
        """Returns a decorator that calls `offer_evaluator()`."""

    def consume(
        self,
        topics: str | list[str],
        fn: Callable[[RunningJob], object],
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Consumer:
        """Calls the handler `fn(job)` for each job that matches a topic or wildcard pattern.

        `fn` runs on a thread of the node. A job can run more than once, so make `fn` idempotent.
        The return value is the job's result, of up to 16 MiB. If `fn` returns a
        `concurrent.futures.Future`, the job runs until the future is done.

        An exception fails the attempt and is logged, and the job is retried after a backoff. For
        other outcomes, raise `Retry`, `HandBack`, `GiveUp` or `Cancel`.

        Args:
            topics: A topic or a pattern, or a list of them whose jobs share the slots.
            parallel: The most jobs that run at once, up to 1,024.
            hwm: The prefetch limit: the most jobs that the consumer holds. By default, automatic.
            lwm: The consumer receives more jobs when it holds this few. By default, automatic.
        """

    def _consume_into(
        self,
        inbox: _JobInbox,
        tag: int,
        topics: str | list[str],
        parallel: int,
        hwm: int | None,
        lwm: int | None,
        /,
    ) -> Consumer: ...
    def consumer(
        self,
        topics: str | list[str],
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Callable[[_OnJob], _OnJob]:
        """Returns a decorator that calls `consume()`, for the lifetime of the node."""

    def schedule(
        self, when: Whens, **options: Unpack[HandlerOptions]
    ) -> Callable[[_OnJob], _OnJob]:
        """Returns a decorator that runs a job handler on a schedule.

        The schedule has the function's name, unless you pass `name`, and its jobs have the topic
        `schedule.NAME`. The name is shared by the whole cluster. See `Schedules.set()` for `when`
        and `ScheduleOptions` for the options. It also takes the jobs' `params`, `parallel` and
        `timeout`.

        Raises `Invalid` for a lambda without `name`, and for a name that another function of this
        node uses.
        """

    @overload
    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: bool = False,
        durable: Literal[False] = False,
        require: Literal[0] | None = None,
        level: None = None,
        id: None = None,
    ) -> Published:
        """Publishes an event.

        By default the event is best effort, and the call returns `Published`. Events of one topic
        keep their order. With `durable=True`, the call returns `Stored` when the event is stored
        for each matching durable registration.

        Args:
            payload: Up to 64 MiB, or 16 MiB for a durable event.
            timeout: How long to wait for a slow subscriber before the event is dropped for it.
                `None` never drops, but can block indefinitely, so avoid it in callbacks. For a
                durable event, how long to wait for the store, 30 s by default.
            retain: Keeps the event as the last one of its topic, for `latest` registrations, in
                memory unless it is durable. An event without parameters and payload clears it.
            local: Delivers only to this program's registrations.
            require: The minimum number of durable registrations that get the event. By default,
                one must match the topic of an unretained event. With 0, the event may be lost.
            level: The durability level of a durable event, `"disk"` by default.
            id: The ID of a durable event. Publishing it again within ten minutes has no effect.

        Raises:
            NotFound: No durable registration matches, or fewer than `require`. Nothing was stored.
            Full: The disk, or the backlog of a matching durable registration, is full.
            OutcomeUnknown: The durable event may be stored. Publish it again with the error's `id`.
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
        local: bool = False,
        *,
        durable: Literal[True],
        require: int | None = None,
        level: Literal["disk", "os"] | None = None,
        id: str | None = None,
    ) -> Stored: ...

    def loan(self, size: int) -> Loan:
        """Returns a buffer of `size` bytes, up to 64 MiB, that `publish()` sends without a copy.

        The buffer is in ordinary memory if shared memory has no room, so the call never waits.
        """

    def transaction(self) -> Transaction:
        """Starts a `Transaction`, or raises `Invalid` inside another one."""

    def relay(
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
        """Starts and returns a `headrace.outbox.Relay`, which describes the arguments."""

    @property
    def outbox(self) -> Outbox:
        """The durable events that this node stores."""

    def try_publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: bool = False,
    ) -> Published:
        """Publishes a best-effort event like `publish()`, but drops it instead of waiting."""

    def request(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Publishes an event and returns the first answer from `Event.reply()`.

        A callback can send a request, but not to its own registration.

        Raises:
            NotFound: No registration matches, or all callbacks returned without a reply.
            RequestFailed: The callbacks that received the request failed.
            Full: Too many requests are open, or no receiver has room.
        """

    def request_all(
        self,
        topic: str,
        params: Params | None = None,
        payload: Payload = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> list[Reply]:
        """Publishes a request and returns all replies that arrive within `timeout`.

        Returns early when all receivers have answered. The reply of a failed callback has `error`.
        """

    # See Client for the contract of these methods.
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
    def match_count(self, topic: str) -> int:
        """Returns the number of nodes that an event at `topic` may go to."""

    def _expects_listeners(self, topic: str, /) -> bool: ...
    def wait_listener(self, topic: str, timeout: Seconds = 5.0) -> None:
        """Waits until a listener at `topic` accepts events, and then up to 1 s for the others."""
