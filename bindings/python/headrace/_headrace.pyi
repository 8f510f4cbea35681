import os
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from types import TracebackType
from typing import Any, Literal, TypeVar, final, overload

from typing_extensions import Buffer, Self, Unpack

from ._durable import Durable, Stored, Transaction
from ._evaluator import Evaluator
from ._jobs import JobHandle as JobHandle
from ._jobs import Jobs as Jobs
from ._jobs import Queue as Queue
from ._jobs import Queues as Queues
from ._jobs import RunningJob as RunningJob
from ._outbox import Outbox as Outbox
from ._records import JobInfo as JobInfo
from ._records import Member as Member
from ._records import Published as Published
from ._records import RegistrationInfo as RegistrationInfo
from ._schedule_spec import HandlerOptions, Whens
from ._schedules import Schedules
from ._sources import Source
from ._types import JobState, Overflow, Params, Seconds
from .outbox import Relay

__version__: str

_Evaluates = TypeVar("_Evaluates", bound=Callable[..., object])
_OnEvent = TypeVar("_OnEvent", bound=Callable[[Event], object])
_OnJob = TypeVar("_OnJob", bound=Callable[[RunningJob], object])

class Error(Exception):
    """What Headrace could not do: one sentence, and `code`, a stable number."""

    code: int

class Invalid(Error, ValueError): ...
class Timeout(Error, TimeoutError): ...
class NotFound(Error, LookupError): ...
class Full(Error): ...
class Unreachable(Error): ...

class OutcomeUnknown(Error):
    """Stored or not, nobody knows: add it again with `id`, and it is the same job."""

    id: str | None

class Closed(Error): ...
class InUse(Error): ...
class NoStore(Error): ...
class Store(Error): ...
class Forbidden(Error): ...
class Protocol(Error): ...
class JobFailed(Error):
    """The job ended, but not in success."""

    id: str | None
    state: JobState | None
    attempts: int | None
    traceback: str | None
    """Of the last attempt; empty if its handler gave none."""

class Internal(Error): ...
class RequestFailed(Error): ...

class Ext:
    """An application's own msgpack extension, carried unread. Immutable."""

    def __init__(self, type: int, data: Buffer) -> None: ...
    @property
    def type(self) -> int: ...
    @property
    def data(self) -> bytes: ...
    def __eq__(self, other: object) -> bool: ...
    def __hash__(self) -> int: ...

@final
class Event:
    """What a callback gets. It may be kept: everything in it is its own."""

    @property
    def topic(self) -> str: ...
    @property
    def params(self) -> dict[str, Any]: ...
    @property
    def payload(self) -> bytes:
        """A copy: the memory that the event came in goes back when the callback returns."""

    @property
    def headers(self) -> dict[str, str]:
        """What the publisher set beside the parameters."""

    @property
    def node(self) -> str:
        """The publisher's id."""

    @property
    def id(self) -> str: ...
    @property
    def time(self) -> datetime:
        """By the publisher's clock, UTC."""

    @property
    def seq(self) -> int:
        """Counts the publisher's events."""

    @property
    def durable(self) -> bool: ...
    @property
    def attempt(self) -> int:
        """At a durable registration, from 1."""

    @property
    def is_request(self) -> bool:
        """Somebody waits for reply()."""

    def reply(self, params: Params | None = None, payload: Buffer = b"") -> None:
        """Answers a request, once, while its callback runs. What the callback raises instead is the
        answer too. Waits for room at a node that is moving. Invalid: the event is no request;
        Closed: too late; Unreachable, Full."""

    def reply_later(self) -> None:
        """reply() may follow when the callback has returned, from any thread or event loop, as long
        as whoever asks has the patience. He is told that nobody answers when the event is let go of
        without one. Invalid: the event is no request."""

class Reply:
    """An answer to a request."""

    @property
    def params(self) -> dict[str, Any]: ...
    @property
    def payload(self) -> bytes: ...
    @property
    def node(self) -> str:
        """Who answered."""

    @property
    def error(self) -> str | None:
        """Why the callback failed to answer; then there is nothing else."""

class Registration:
    """An interest in a topic. Lasts as long as the node, unless ended."""

    @property
    def id(self) -> int: ...
    def unregister(self) -> bool:
        """True once. None of its callbacks starts afterwards; waits for one that runs, unless
        called inside it."""

class Subscription:
    """Events to take one by one: `for event in subscription`. Ends with close(), or its node."""

    def next(self, timeout: Seconds | None = None) -> Event | None:
        """The next event, in each publisher's order; None when the time is over. Closed once no
        more will come and all is taken."""

    @property
    def dropped(self) -> int:
        """Events that were lost because they were not taken soon enough."""

    def close(self) -> None:
        """No more come. What is there can be taken still."""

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

class Consumer:
    """A handler of jobs. Lasts as long as the node, unless ended."""

    def stop(self) -> None:
        """Takes no more jobs and hands back what has not started; what runs goes on."""

class Settings:
    """Settings that all nodes share, as a mapping of names to values. Calls from any thread.

    Kept by every node with a store; of changes of one name the highest version wins. Names: 1 to
    255 bytes without white space. `settings[name]` and `del` raise KeyError where there is none.
    Invalid; Full; NoStore; OutcomeUnknown: nobody knows whether it was changed, and changing it
    again does no harm.
    """

    def get(self, name: str, default: Any = None, timeout: Seconds = 5.0) -> Any:
        """The value, or `default` where there is none."""

    def set(self, name: str, value: Any, timeout: Seconds = 30.0) -> None:
        """Returns when it is on disk."""

    def remove(self, name: str, timeout: Seconds = 30.0) -> None:
        """NotFound if there is none."""

    def items(self, prefix: str = "", timeout: Seconds = 5.0) -> list[tuple[str, Any]]:
        """(name, value) of each whose name begins with `prefix`, by name."""

    def __iter__(self) -> Iterator[str]: ...
    def __getitem__(self, name: str) -> Any: ...
    def __setitem__(self, name: str, value: Any) -> None: ...
    def __delitem__(self, name: str) -> None: ...
    def __contains__(self, name: str) -> bool: ...

class Node:
    """A program's membership in a cluster: events, durable jobs, members. Open at once.

    Calls from any thread, callbacks included, unless they say otherwise; none blocks other Python
    threads while it waits, and Ctrl-C ends every wait. `with` closes it as close() does; so does the
    interpreter's end. In a child made by fork it raises Closed. What it has to say, as that there are
    two of its name or that its store has failed, is a warning of logging.getLogger("headrace"); whom
    it has met is told there at INFO.

    name: for people; None: two words made from its id. data: the directory of its store, `~` or
    `$HOME` at its beginning the user's home; None: no store, durable calls go to `owner`. listen: an
    endpoint; None: loopback, a free port. join: endpoints of nodes to join through. owner: an
    endpoint; None: the first of `join` that has a store. cluster: nodes of another one are not heard.
    insecure: needed to listen off loopback. lan: listens on all interfaces. beacon: finds and is
    found by its user's nodes on this machine, with `lan` on the network. keep_results,
    keep_results_count: for so long, and of so many, the store keeps jobs that succeeded, with their
    results; others it keeps for a week at least. parallel: handlers of jobs that run at once, of all
    its consumers together.
    Invalid, InUse, Store, Forbidden.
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
        keep_results_count: int = 250_000,
        parallel: int | None = None,
        moved: bool = False,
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
        """Tells handlers to stop, lets callbacks end within `drain` seconds, hands back the jobs of
        the rest, flushes, leaves. A RuntimeWarning names the callbacks that still run then; what
        they return is lost. Not inside a callback of this node. With `hand_over` or `retire` it
        calls hand_over() first, and is closed also if that raises."""

    def hand_over(
        self,
        to: str | None = None,
        *,
        retire: bool = False,
        drain: Seconds = 5.0,
        timeout: Seconds = 40.0,
    ) -> int:
        """Before close(): gives its unfinished jobs to another node, and tells how many have left.
        Unreachable, Timeout: the rest is still here. See docs/guides/cluster-queues.md."""

    def stop(self) -> None:
        """Ends run(), now or when it is called. Never waits."""

    def run(self) -> None:
        """Returns after Ctrl-C, SIGTERM, stop() or close(). Not inside a callback of this node."""

    def wait_ready(self, timeout: Seconds = 5.0) -> None:
        """Waits until it knows every member that the nodes it joined through know, with what they
        registered. Timeout."""

    @property
    def id(self) -> str: ...
    @property
    def name(self) -> str: ...
    @property
    def endpoint(self) -> str: ...
    @property
    def jobs(self) -> Jobs: ...
    @property
    def queues(self) -> Queues: ...
    @property
    def schedules(self) -> Schedules: ...
    @property
    def settings(self) -> Settings: ...
    def members(self) -> list[Member]:
        """This node and those it knows of."""

    def registrations(self) -> list[RegistrationInfo]:
        """This node's own, with what became of their events."""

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
        """Calls fn(event) for every event at `topic` or below that no more specific topic took; a
        sink gets those too. One at a time and in order, on a thread of Headrace's. What it raises
        goes to sys.unraisablehook. durable: a name under which durable events are kept for it, also
        while this node is away; if fn raises, it gets the event again.

        Each event is evaluated first. where: a condition, as "celsius > 40 AND room = 'attic'"; what
        it does not select is not even sent. every: seconds between two events that pass. evaluate:
        a function of the event, asked last, or an evaluator by name. phase: False calls fn for the others instead. count:
        evaluations, then the registration ends. group: of all in the cluster with this name, one
        gets each event; takes `where` beside it. latest: gets first, once, the last event of each
        topic from each publisher that retains it. Invalid names what is wrong.

        Events wait for fn: `queue` of them, or 8 MiB. overflow: what is dropped when one more comes.
        "newest": that one, but publishers wait first if fn can be done in time with all that waits.
        "oldest": what has waited longest. "latest": of each topic only its latest event waits."""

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
        """Decorator: register(), for as long as the node lasts."""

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
    ) -> Subscription: ...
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
    ) -> Registration:
        """Every event at `topic` and below, whoever else gets it; nothing is taken from anybody:
        what register() divides up, this only looks at. Without `fn` the events are taken from the
        Subscription that it returns, in which up to 16 MiB of them wait. The rest is as for
        register()."""

    def offer_evaluator(self, name: str, fn: Callable[..., object]) -> None:
        """fn(event, **params) decides for the registrations anywhere that name it. It runs in
        publish() and request(), so that what it refuses is not sent. See docs/reference/selectors.md."""

    def evaluator(self, name: str) -> Callable[[_Evaluates], _Evaluates]:
        """Decorator: offer_evaluator()."""

    def consume(
        self,
        topics: str,
        fn: Callable[[RunningJob], object],
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Consumer:
        """Calls fn(job) for each job at a topic or pattern, up to `parallel` at once, each on a
        thread of Headrace's. What it returns is the job's result, of 16 MiB at most; what it raises
        fails the attempt: Cancel for good, Retry after its time, all else after the backoff and with
        a warning of the logger "headrace". hwm, lwm: how many jobs it holds; None: automatic."""

    def consumer(
        self, topics: str, parallel: int = 1, hwm: int | None = None, lwm: int | None = None
    ) -> Callable[[_OnJob], _OnJob]:
        """Decorator: consume(), for as long as the node lasts."""

    def schedule(
        self, when: Whens, **options: Unpack[HandlerOptions]
    ) -> Callable[[_OnJob], _OnJob]:
        """Decorator: sets the schedule NAME, whose jobs have the topic `schedule.NAME`, and
        consumes these with the function. NAME is `name`, else the function's; it holds for the
        whole cluster. The rest is as for schedules.set(). Invalid: a lambda without `name`, or a
        name that a function of this node has already. What is refused leaves no consumer."""

    @overload
    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        timeout: Seconds | None = 1.0,
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: bool = False,
        durable: Literal[False] = False,
        require: Literal[0] = 0,
        level: None = None,
        id: None = None,
    ) -> Published:
        """Waits up to `timeout` for destinations without room that can be expected to have some by
        then; one that can't is dropped and counted. None: drops nothing, however slow a member is,
        or how long it stands still; what else there is for that member waits meanwhile, so not in
        callbacks, nor for one that asks back. The payload has at most 64 MiB. Events of one topic
        keep their order; others may pass one of more than 256 KiB. retain: keeps the event in memory
        as the last one of its topic, for who registers with `latest`; one with neither params nor
        payload takes that away. local: for this program's registrations alone.
        Invalid, Forbidden, Closed."""

    @overload
    def publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        timeout: Seconds | None = ...,
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: bool = False,
        *,
        durable: Literal[True],
        require: int = 0,
        level: Literal["disk", "os"] | None = None,
        id: str | None = None,
    ) -> Stored:
        """Returns when the event is stored for each durable registration that it is for; `timeout`
        is 30 s then. NotFound: they are fewer than `require`. OutcomeUnknown: publish it again with
        the error's `id`, and it is the same event. Full, NoStore."""

    def transaction(self) -> Transaction:
        """For `with`: durable events and jobs, all or none. Invalid inside another."""

    def relay(
        self,
        connect: Source,
        *,
        table: str = "headrace_outbox",
        batch: int = 1000,
        lease: Seconds = 10,
        keep_sent: Seconds = 0,
        no_destination: Literal["drop", "wait", "dead"] = "drop",
    ) -> Relay:
        """Starts a headrace.outbox.Relay.

        `connect` is a URL, a SQLAlchemy engine, or a function that makes a new connection."""

    @property
    def outbox(self) -> Outbox: ...
    def try_publish(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        headers: dict[str, str] | None = None,
        retain: bool = False,
        local: bool = False,
    ) -> Published:
        """As publish, but never waits."""

    def request(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> Reply:
        """Publishes an event and waits for the first answer that a callback gives with
        event.reply(). NotFound, at once: nobody is registered there, or nobody replies;
        RequestFailed: those who got it failed; Timeout; Full. Inside callbacks too, but not to the
        callback's own registration."""

    def request_all(
        self,
        topic: str,
        params: Params | None = None,
        payload: Buffer = b"",
        timeout: Seconds = 5.0,
        headers: dict[str, str] | None = None,
    ) -> list[Reply]:
        """All answers, until everybody has answered or the time is over, which is no error.
        Those of callbacks that failed have an `error`."""

    def match_count(self, topic: str) -> int:
        """Nodes that an event there may go to."""

    def wait_listener(self, topic: str, timeout: Seconds = 5.0) -> None:
        """Waits until an event there would go to somebody: registrations need a moment to be known
        to others. Timeout."""
