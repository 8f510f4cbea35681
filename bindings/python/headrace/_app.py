"""An application's tasks and hooks, and its connection to a node."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, ClassVar, ParamSpec, Protocol, TypeVar, overload

from . import _headrace
from ._celery_names import missing_attribute
from ._connect import connect, endpoint_list
from ._headrace import Invalid, JobInfo, Node, RunningJob, _to_seconds
from ._hooks import Hook
from ._job_context import has_failed, running
from ._task import AsyncTask, Task
from ._task_handle import TaskHandle
from ._task_jobs import JobRef, StoredJob
from ._task_options import SCHEDULE_KEYWORDS, TASK_KEYWORDS, TaskOptions, check_keywords
from ._task_routes import DirectRoute, FollowUpRoute, Route
from ._types import Seconds
from ._values import Signature

if TYPE_CHECKING:
    from uuid import UUID

    from typing_extensions import Unpack

    from ._headrace import Client

P = ParamSpec("P")
R = TypeVar("R")
_JobHook = TypeVar("_JobHook", bound=Callable[[RunningJob], object])
"""A hook around each job, which the decorator returns unchanged."""
_WorkerHook = TypeVar("_WorkerHook", bound=Callable[[], object])
"""A hook around each worker process, which the decorator returns unchanged."""

_native: Any = _headrace


class Interceptor(Protocol):
    """Replaces the node and the outbox table of every app during a test."""

    def route(self, app: App, db: object, parent: RunningJob | None) -> Route: ...
    def find(self, id: str) -> JobRef: ...
    def node(self) -> Node: ...


class _TaskDecorator(Protocol):
    """A decorator that makes a function a `Task`."""

    @overload
    def __call__(self, function: Callable[P, Coroutine[Any, Any, R]], /) -> AsyncTask[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R]: ...


class App:
    """A set of tasks, which `headrace worker` runs and any process can enqueue.

    The constructor opens nothing. The app connects as a client at its first use, and again after a
    fork. You can use an app from any thread. See docs/guides/tasks.md.

    Args:
        name: The prefix of the tasks' topics.
        node: The endpoint of the daemon or worker that stores the jobs, or a list of endpoints
            for failover. By default, `HEADRACE_NODE`, or else `tcp://127.0.0.1:7420`.
        table: The outbox table that `db=` uses.
        cluster: The cluster name, as for `connect()`.
        credential: The path or the text of a credential, as for `connect()`.
        migrate: Also connects to a node that listens in plain text, as for `connect()`.
        insecure: Connects in plain text to any address, as for `connect()`.
        timeout: How long to wait for the connection, as for `connect()`.
        owner: The replica set or node that must store the jobs, as for `connect()`. It is also
            the default of `headrace worker --owner`.
    """

    _interceptor: ClassVar[Interceptor | None] = None

    name: str
    """The prefix of the tasks' topics."""
    endpoint: str | None
    """The `node` that was passed to the constructor. A list becomes a comma-separated string."""
    table: str
    """The outbox table that `db=` uses."""
    connect_options: Mapping[str, Any]
    """The keywords for `connect()` that were passed to the constructor."""
    tasks: Mapping[str, Task[..., Any]]
    """The tasks by their topics."""

    def __init__(
        self,
        name: str,
        *,
        node: str | Sequence[str] | None = None,
        table: str = "headrace_outbox",
        cluster: str | None = None,
        credential: str | os.PathLike[str] | None = None,
        migrate: bool | None = None,
        insecure: bool | None = None,
        timeout: Seconds | None = None,
        owner: str | None = None,
    ) -> None:
        _check_topic(name, "the app's name")
        if timeout is not None:
            _to_seconds(timeout, "timeout")
        self.name = name
        self.endpoint = endpoint_list(node)
        self.table = table
        options = {
            "cluster": cluster,
            "credential": credential,
            "migrate": migrate,
            "insecure": insecure,
            "timeout": timeout,
            "owner": owner,
        }
        self.connect_options = {key: value for key, value in options.items() if value is not None}
        self._tasks: dict[str, Task[..., Any]] = {}
        self.tasks = MappingProxyType(self._tasks)
        self._schedules: dict[str, dict[str, Any]] = {}
        self._job_hooks: list[Hook] = []
        self._worker_hooks: list[Hook] = []
        self._clients: dict[None, Client] = {}
        self._worker: tuple[int, Node] | None = None  # The process ID and its node.

    def __repr__(self) -> str:
        return f"<headrace.App {self.name}>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "App", name)

    @overload
    def task(
        self, function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[TaskOptions]
    ) -> AsyncTask[P, R]: ...
    @overload
    def task(self, function: Callable[P, R], /, **options: Unpack[TaskOptions]) -> Task[P, R]: ...
    @overload
    def task(self, function: None = None, /, **options: Unpack[TaskOptions]) -> _TaskDecorator: ...
    def task(self, function: Any = None, /, **options: Any) -> Any:
        """Makes a function a `Task`, as `@app.task` or as `@app.task(...)` with `TaskOptions`.

        The annotations of the function decide how its arguments and its result are stored.
        """
        check_keywords("task", options, TASK_KEYWORDS)
        if function is None:
            return lambda function: self._define(function, dict(options))
        return self._define(function, options)

    def around_job(self, hook: _JobHook) -> _JobHook:
        """Registers a context manager that each job runs in, and that sees the job's exception.

        `hook(job)` yields once, or returns a context manager. The first hook is the outermost. An
        `async def` hook applies only to `async def` tasks.
        """
        self._job_hooks.append(Hook("around_job", hook, "job"))
        return hook

    def around_worker(self, hook: _WorkerHook) -> _WorkerHook:
        """Registers a context manager that each worker process runs its jobs in.

        `hook()` yields once, or returns a context manager. An `async def` hook runs on the loop of
        the `async def` tasks, inside the other hooks.
        """
        self._worker_hooks.append(Hook("around_worker", hook))
        return hook

    def job(self, id: str | UUID, *, db: object = None) -> TaskHandle[Any]:
        """Returns the handle of a job, without checking that the job exists.

        With `db`, the handle also finds a job that is still in the outbox table.
        """
        plain_id = str(id).replace("-", "").lower()
        if len(plain_id) != 32 or plain_id.strip("0123456789abcdef"):
            raise Invalid(f"invalid job ID {id!r}: expected 32 hex digits or a UUID")
        if App._interceptor is not None:
            return TaskHandle(self, App._interceptor.find(plain_id))
        if db is None:
            return TaskHandle(self, StoredJob(self, plain_id))
        from ._task_outbox import OutboxJob  # noqa: PLC0415 - the outbox is slow to import

        return TaskHandle(self, OutboxJob(self, plain_id, db))

    @property
    def client(self) -> Client | Node:
        """The app's client or, in a worker, the worker's node. Use it for events and queues."""
        if self._worker is not None and self._worker[0] == os.getpid():
            return self._worker[1]
        if App._interceptor is not None:
            return App._interceptor.node()
        if (client := self._clients.get(None)) is None:
            # setdefault() picks one client if threads race. A lock could be held during a fork.
            created = connect(self.endpoint, **self.connect_options)
            client = self._clients.setdefault(None, created)
            if client is not created:
                created.close()
        return client

    def close(self) -> None:
        """Closes the app's client, which is optional. The next use connects again."""
        if (client := self._clients.pop(None, None)) is not None:
            client.close()

    def _report_killed(self, info: JobInfo, why: str, is_final: bool) -> None:
        """A worker's parent process calls this if a handler cannot know its job's outcome."""

    @contextmanager
    def running_on(self, node: Node) -> Iterator[None]:
        """Makes the app use `node` instead of a client, inside the worker hooks that are not async.

        Workers call this method. It raises `Invalid` if a task has an unusable annotation.
        """
        for task in self._tasks.values():
            task._signature.resolve()
        before, self._worker = self._worker, (os.getpid(), node)
        try:
            with ExitStack() as stack:
                for hook in self._worker_hooks:
                    if not hook.is_async:
                        hook.enter(stack)
                yield
        finally:
            self._worker = before

    @property
    def needs_loop(self) -> bool:
        """Whether a task or a worker hook is async, so that a worker needs an event loop."""
        return any(task.is_async for task in self._tasks.values()) or any(
            hook.is_async for hook in self._worker_hooks
        )

    @asynccontextmanager
    async def running_on_loop(self) -> AsyncIterator[None]:
        """Runs the async worker hooks. Workers call this method inside `running_on()`."""
        async with AsyncExitStack() as stack:
            for hook in self._worker_hooks:
                if hook.is_async:
                    await hook.aenter(stack)
            yield

    def declare_tasks(self, node: Node) -> None:
        """Makes the options of the tasks apply to jobs that are added by their topics.

        Workers call this method before they take jobs. See docs/reference/tasks.md.
        """
        from ._task_records import declare  # noqa: PLC0415 - only workers need it

        declare(self.tasks, node)

    def declare_schedules(self, node: Node) -> None:
        """Defines the schedules of the tasks, and removes those that the app no longer has.

        Workers call this method. A schedule that an older worker still defines is removed when that
        worker has stopped.
        """
        from ._task_schedules import declare  # noqa: PLC0415 - only workers need it

        declare(self, node)

    def _define(self, function: Any, options: dict[str, Any]) -> Task[..., Any]:
        if not callable(function):
            raise TypeError(
                f"task() expected a function, found {type(function).__name__}; pass options as "
                'keywords, as in @app.task(name="invoice.make")'
            )
        topic = options.pop("name", None)
        if topic is None:
            name = getattr(function, "__name__", "")
            if not name.isidentifier():
                raise Invalid(f"cannot name the task after {function!r}; pass name=")
            topic = f"{self.name}.{name}"
        _check_topic(topic, "the task's name")
        if (other := self._tasks.get(topic)) and not _is_redefinition(other.function, function):
            raise Invalid(
                f"the topic {topic!r} already belongs to {_origin(other.function)}; pass another "
                "name= for one of the two tasks"
            )

        timing = {key: options.pop(key, None) for key in SCHEDULE_KEYWORDS}
        timing = {key: value for key, value in timing.items() if value is not None}
        signature = Signature(function)
        kind = AsyncTask if signature.is_async else Task
        task: Task[..., Any] = kind(self, signature, topic, options)
        if timing:
            from ._task_schedules import definition  # noqa: PLC0415 - few tasks have a schedule

            self._schedules[topic] = definition(task, timing)
        else:
            self._schedules.pop(topic, None)
        self._tasks[topic] = task
        return task

    def _route(self, db: object, now: bool) -> Route:
        """Chooses where a job goes: to the outbox table, to the running job, or to the node."""
        parent = None
        if db is None and not now and (current := running.get()) is not None:
            job, app = current
            # An app with an endpoint of its own may belong to another cluster.
            if self.endpoint in (None, app.endpoint) and not has_failed.get():
                parent = job
        if App._interceptor is not None:
            return App._interceptor.route(self, db, parent)
        if db is not None:
            from ._task_outbox import OutboxRoute  # noqa: PLC0415 - the outbox is slow to import

            return OutboxRoute(self, db)
        return DirectRoute(self) if parent is None else FollowUpRoute(parent, self.job)


def _check_topic(topic: str, what: str) -> None:
    try:
        _native._check_row("1" * 32, "job", topic, None, None, b"")
    except Invalid as error:
        raise Invalid(f"{what} must be a valid topic: {error}") from None


def _origin(function: object) -> str:
    return f"{getattr(function, '__module__', '')}.{getattr(function, '__qualname__', function)}"


def _is_redefinition(old: object, new: object) -> bool:
    """Whether a notebook cell or a module has run again, and has defined its function anew."""
    return _origin(old) == _origin(new) and "<" not in _origin(new)
