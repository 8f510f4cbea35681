"""An application and its tasks.

`App` and `Task` share this module, because each class appears in the public interface of the other.
"""

from __future__ import annotations

import functools
import os
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from contextvars import Context
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Protocol, TypeVar, overload

from .._connect import connect, endpoint_list
from .._headrace import Invalid, JobInfo, Node, RunningJob, _to_seconds
from .._job_context import has_failed, running, start_threads_outside_jobs
from .._task_options import (
    FAILURE_HOOK_KEYWORDS,
    SCHEDULE_KEYWORDS,
    TASK_KEYWORDS,
    FailureHookOptions,
    TaskOptions,
    backoff_options,
    check_external,
    check_keywords,
    checked_defaults,
    checked_queues,
    with_defaults,
)
from .._types import Seconds
from .._values import Signature
from . import interception
from .celery_names import missing_attribute
from .enqueue_hooks import EnqueueHooks
from .handle import TaskHandle
from .hooks import Hook, shared_job_hooks
from .interception import Interceptor
from .jobs import JobRef, StoredJob
from .names import check_topic, checked_modules, choose_topic
from .producer import P, R_co, TaskProducer
from .routes import DirectRoute, FollowUpRoute, Route
from .runner import TaskRunner, retry_filter
from .workflow import Step, Workflow

if TYPE_CHECKING:
    from uuid import UUID

    from typing_extensions import Unpack

    from .._headrace import Client
    from .._task_failure import TaskFailure

R = TypeVar("R")
_JobHook = TypeVar("_JobHook", bound=Callable[[RunningJob], object])
"""A hook around each job, which the decorator returns unchanged."""
_EnqueueHook = TypeVar("_EnqueueHook", bound=Callable[[str, int, dict[str, str]], object])
"""A hook around each enqueue, which the decorator returns unchanged."""
_WorkerHook = TypeVar("_WorkerHook", bound=Callable[[], object])
"""A hook around each worker process, which the decorator returns unchanged."""
_FailureHook = TypeVar("_FailureHook", bound=Callable[["TaskFailure"], object])
"""A hook for failed jobs, which the decorator returns unchanged."""

_Async = Callable[P, Coroutine[Any, Any, R]]
"""An `async def` function with the parameters `P` and the result `R`."""


_eager_by_process: dict[int, Interceptor] = {}


class Task(TaskProducer[P, R_co]):
    """A function that `App.task()` has decorated. Calling the task calls the function directly.

    The type parameters are the function's parameters and its result. See docs/guides/tasks.md.
    """

    app: App
    """The app that the task belongs to."""
    function: Callable[P, Any]
    """The undecorated function."""
    topic: str
    """The topic of the task's jobs."""
    is_async: bool
    """Whether the function is defined with `async def`."""
    is_external: bool
    """Whether another program runs the task, so that no Python worker consumes its jobs."""
    options: Mapping[str, Any]
    """The `JobOptions` of the task's jobs."""

    def __init__(
        self, app: App, signature: Signature, topic: str, options: Mapping[str, Any]
    ) -> None:
        functools.update_wrapper(self, signature.function, updated=())
        super().__init__(signature, topic, options, app._route)
        self.app = app
        self.function = signature.function
        self.is_async = signature.is_async
        self.is_external = bool(options.get("external"))
        self._backoff = backoff_options(options)
        self._retry_filter = retry_filter(options.get("retry_on"))
        self._read_arguments: Callable[[Any], Any] = signature.decode_by_name
        self._runner = TaskRunner(app, topic, signature, app._job_hooks, app._enqueue_hooks)

    def __repr__(self) -> str:
        return f"<headrace.Task {self.topic}>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "Task", name)

    def __reduce__(self) -> str:
        """Pickles the task by name, as a function is, so that `multiprocessing` accepts it."""
        return self.function.__qualname__

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R_co:
        result: R_co = self.function(*args, **kwargs)
        return result

    def run_job(self, job: RunningJob) -> Any:
        """Runs a job of a task that is not async, and returns the result in its stored form.

        Workers call this method. It is a handler that you can also pass to `Node.consume()`.
        """
        has_hooks = self.app._job_hooks or shared_job_hooks or TaskRunner.tracer
        call = self._runner.call_in_hooks if has_hooks else self._runner.call
        if self._retry_filter is not None:
            return Context().run(self._retry_filter.call, call, self.function, job)
        return Context().run(call, self.function, job)

    async def arun_job(self, job: RunningJob) -> Any:
        """The form of `run_job()` for an async task, and a handler for `aio.Node.consume()`.

        It uses the caller's context, because an async consumer starts each job in an empty one.
        """
        has_hooks = self.app._job_hooks or shared_job_hooks or TaskRunner.tracer
        call = self._runner.acall_in_hooks if has_hooks else self._runner.acall
        if self._retry_filter is not None:
            return await self._retry_filter.acall(call, self.function, job)
        return await call(self.function, job)

    def _step(self) -> Step:
        step = super()._step()
        if stand_in := self.app._stand_in():  # The workflow's last task may belong to another app.
            stand_in.include(self.app)
        return step


class AsyncTask(Task[P, R_co]):
    """The `Task` of an `async def` function. Calling the task returns a coroutine."""

    def __call__(  # type: ignore[override]
        self, /, *args: P.args, **kwargs: P.kwargs
    ) -> Coroutine[Any, Any, R_co]:
        coroutine: Coroutine[Any, Any, R_co] = self.function(*args, **kwargs)
        return coroutine


class _TaskDecorator(Protocol):
    """A decorator that makes a function a `Task`."""

    @overload
    def __call__(self, function: _Async[P, Workflow[R]], /) -> AsyncTask[P, R]: ...
    @overload
    def __call__(self, function: _Async[P, R], /) -> AsyncTask[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, Workflow[R]], /) -> Task[P, R]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R]: ...


class App:
    """A set of tasks, which `headrace worker` runs and any process can enqueue.

    The constructor opens nothing. The app connects as a client at its first use, and again after a
    fork. You can use an app from any thread. See docs/guides/tasks.md.

    Args:
        name: The prefix of the tasks' topics.
        node: The endpoint of the daemon or worker that stores the jobs, or a list of endpoints
            for failover. By default, `HEADRACE_NODE`, or else the endpoints that `headrace pair`
            has saved, or else `tcp://127.0.0.1:7420`.
        include: The modules with tasks that a worker imports. A package stands for all modules in
            it, at any depth.
        eager: Runs each job inside `enqueue()`, in the calling process and without a node.
        table: The outbox table that `db=` uses.
        cluster: The cluster name, as for `connect()`.
        credential: The path or the text of a credential, as for `connect()`.
        migrate: Also connects to a node that listens in plain text, as for `connect()`.
        insecure: Connects in plain text to any address, as for `connect()`.
        timeout: How long to wait for the connection, as for `connect()`.
        owner: The replica set or node that must store the jobs, as for `connect()`. It is also
            the default of `headrace worker --owner`.
        defaults: The `TaskOptions` of each task that does not set them. They cannot have `name`,
            `schedule`, `key` or the options of `unique`.
        queues: The options of queues by name, as for `Queue.set()`. Workers apply them.
    """

    name: str
    """The prefix of the tasks' topics."""
    endpoint: str | None
    """The `node` that was passed to the constructor. A list becomes a comma-separated string."""
    eager: bool
    """Whether `enqueue()` runs the job itself. You can change this attribute at any time."""
    table: str
    """The outbox table that `db=` uses."""
    connect_options: Mapping[str, Any]
    """The keywords for `connect()` that were passed to the constructor."""
    tasks: Mapping[str, Task[..., Any]]
    """The tasks by their topics, including the tasks that run the failure hooks."""
    queues: Mapping[str, Mapping[str, Any]]
    """The declared options of queues."""

    def __init__(
        self,
        name: str,
        *,
        node: str | Sequence[str] | None = None,
        include: Sequence[str] = (),
        eager: bool = False,
        table: str = "headrace_outbox",
        cluster: str | None = None,
        credential: str | os.PathLike[str] | None = None,
        migrate: bool | None = None,
        insecure: bool | None = None,
        timeout: Seconds | None = None,
        owner: str | None = None,
        defaults: TaskOptions | None = None,
        queues: Mapping[str, Mapping[str, Any]] | None = None,
    ) -> None:
        check_topic(name, "the app's name")
        if timeout is not None:
            _to_seconds(timeout, "timeout")
        self.name = name
        self.endpoint = endpoint_list(node)
        self._include = checked_modules(include)
        self._django_database: str | None = None  # The alias that a Django backend uses.
        self.eager = eager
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
        self._defaults = {} if defaults is None else checked_defaults(defaults, "defaults")
        self.queues = {} if queues is None else checked_queues(queues, "queues")
        self._tasks: dict[str, Task[..., Any]] = {}
        self.tasks = MappingProxyType(self._tasks)
        self._schedules: dict[str, dict[str, Any]] = {}
        self._job_hooks: list[Hook] = []
        self._enqueue_hooks = EnqueueHooks()
        self._worker_hooks: list[Hook] = []
        self._failure_hooks: set[str] = set()  # The topics of their tasks.
        self._clients: dict[object, Client] = {}
        self._worker: tuple[int, Node] | None = None  # The process ID and its node.

    def __repr__(self) -> str:
        return f"<headrace.App {self.name}>"

    if not TYPE_CHECKING:  # A type checker must go on reporting unknown attributes.

        def __getattr__(self, name: str) -> Any:
            return missing_attribute(self, "App", name)

        def __setattr__(self, name: str, value: Any) -> None:
            if name == "eager" and not isinstance(value, int):  # The text "false" would be true.
                raise Invalid(f"eager: expected True or False, found {value!r}")
            super().__setattr__(name, value)

    @overload
    def task(
        self, function: _Async[P, Workflow[R]], /, **options: Unpack[TaskOptions]
    ) -> AsyncTask[P, R]: ...
    @overload
    def task(
        self, function: _Async[P, R], /, **options: Unpack[TaskOptions]
    ) -> AsyncTask[P, R]: ...
    @overload
    def task(
        self, function: Callable[P, Workflow[R]], /, **options: Unpack[TaskOptions]
    ) -> Task[P, R]: ...
    @overload
    def task(self, function: Callable[P, R], /, **options: Unpack[TaskOptions]) -> Task[P, R]: ...
    @overload
    def task(self, function: None = None, /, **options: Unpack[TaskOptions]) -> _TaskDecorator: ...
    def task(self, function: Any = None, /, **options: Any) -> Any:
        """Makes a function a `Task`, as `@app.task` or as `@app.task(...)` with `TaskOptions`.

        The annotations of the function decide how its arguments and its result are stored. If the
        function returns a `Workflow`, the job waits for that workflow and takes over its outcome.
        """
        check_keywords("task", options, TASK_KEYWORDS)
        check_external(options)
        options = with_defaults(self._defaults, options)
        if function is None:
            return lambda function: self._define(function, options)
        return self._define(function, options)

    def around_job(self, hook: _JobHook) -> _JobHook:
        """Registers a context manager that each job runs in, and that sees the job's exception.

        `hook(job)` yields once, or returns a context manager. The first hook is the outermost. An
        `async def` hook applies only to `async def` tasks. A hook cannot swallow `Retry`,
        `HandBack`, `GiveUp` or `Cancel`.
        """
        self._job_hooks.append(Hook("around_job", hook, "job"))
        return hook

    def around_enqueue(self, hook: _EnqueueHook) -> _EnqueueHook:
        """Registers a context manager that each enqueue runs in, and that can add headers.

        `hook(topic, count, headers)` yields once, or returns a context manager, and is not async.
        All `count` jobs get the entries that the hook has put into `headers` before it yields.
        """
        self._enqueue_hooks.add(hook)
        return hook

    def around_worker(self, hook: _WorkerHook) -> _WorkerHook:
        """Registers a context manager that each worker process runs its jobs in.

        `hook()` yields once, or returns a context manager. An `async def` hook runs on the loop of
        the `async def` tasks, inside the other hooks.
        """
        self._worker_hooks.append(Hook("around_worker", hook))
        return hook

    @overload
    def on_failure(
        self, hook: _FailureHook, /, **options: Unpack[FailureHookOptions]
    ) -> _FailureHook: ...
    @overload
    def on_failure(
        self, hook: None = None, /, **options: Unpack[FailureHookOptions]
    ) -> Callable[[_FailureHook], _FailureHook]: ...
    def on_failure(self, hook: Any = None, /, **options: Any) -> Any:
        """Registers a function that gets a `TaskFailure` for each job that fails permanently.

        The hook runs at least once as a job of its own, even if no worker is up at the failure.
        """
        from .failure_hooks import task_function  # noqa: PLC0415 - inspect is slow to import

        check_keywords("on_failure", options, FAILURE_HOOK_KEYWORDS)
        if hook is None:
            return lambda hook: self.on_failure(hook, **options)
        options = with_defaults({"queue": self._defaults.get("queue")}, options)
        self._failure_hooks.add(self._define(task_function(hook, self), options).topic)
        return hook

    def job(self, id: str | UUID, *, db: object = None) -> TaskHandle[Any]:
        """Returns the handle of a job, without checking that the job exists.

        With `db`, the handle also finds a job that is still in the outbox table.
        """
        plain_id = str(id).replace("-", "").lower()
        if len(plain_id) != 32 or plain_id.strip("0123456789abcdef"):
            raise Invalid(f"invalid job ID {id!r}: expected 32 hex digits or a UUID")
        return TaskHandle(self._find_job(plain_id, db), self._signature_of)

    @property
    def client(self) -> Client | Node:
        """The app's client or, in a worker, the worker's node. Use it for events and queues."""
        if self._worker is not None and self._worker[0] == os.getpid():
            return self._worker[1]
        if interception.of_test is not None:
            return interception.of_test.node()
        test = interception.Redirection.current
        clients, key = (self._clients, None) if test is None else (test.clients, self)
        if (client := clients.get(key)) is None:
            # If threads race, setdefault() picks one client. A lock is no alternative, because a
            # fork could copy the lock while another thread holds it.
            if test is None:
                created = connect(self.endpoint, **self.connect_options)
            else:
                created = connect(test.endpoint)
            client = clients.setdefault(key, created)
            if client is not created:
                created.close()
        return client

    def close(self) -> None:
        """Closes the app's client, which is optional. The next use connects again."""
        test = interception.Redirection.current
        if test is not None and (client := test.clients.pop(self, None)) is not None:
            client.close()
        if (client := self._clients.pop(None, None)) is not None:
            client.close()

    def _report_killed(self, node: Node, run: Any, info: JobInfo, why: str, is_final: bool) -> None:
        """Receives, in a worker's parent process, an outcome that the job's handler cannot know."""

    @contextmanager
    def running_on(self, node: Node) -> Iterator[None]:
        """Makes the app use `node` instead of a client, inside the worker hooks that are not async.

        Workers call this method. It raises `Invalid` if a task has an unusable annotation.
        """
        for task in self._tasks.values():
            task._signature.resolve()
        start_threads_outside_jobs()  # A library can make threads inherit in any Python.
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
        return any(task.is_async for task in self._consumed_tasks.values()) or any(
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
        """Tells the cluster the options of the queues and of the tasks, and the failure hooks.

        Workers call this method before they take jobs. See docs/reference/tasks.md.
        """
        from .declarations import declare  # noqa: PLC0415 - only workers need it

        declare(self.name, self.tasks, self.queues, node)

    def declare_schedules(self, node: Node) -> None:
        """Defines the schedules of the tasks, and removes those that the app no longer has.

        Workers call this method. A schedule that an older worker still defines is removed when that
        worker has stopped.
        """
        from .schedules import declare  # noqa: PLC0415 - only workers need it

        declare(self.name, self._schedules, node)

    def _define(self, function: Any, options: Mapping[str, Any]) -> Task[..., Any]:
        if not callable(function):
            raise TypeError(
                f"task() expected a function, found {type(function).__name__}; pass options as "
                'keywords, as in @app.task(name="invoice.make")'
            )
        topic = choose_topic(self.name, function, options.get("name"), self._tasks)
        timing = {key: options[key] for key in SCHEDULE_KEYWORDS if key in options}
        signature = Signature(function)
        kind = AsyncTask if signature.is_async else Task
        own = {key: value for key, value in options.items() if key != "name"}
        task: Task[..., Any] = kind(self, signature, topic, own)
        if timing:
            from .schedules import definition  # noqa: PLC0415 - few tasks have a schedule

            self._schedules[topic] = definition(
                self.name, topic, signature, task.options, task._encoder.templates, timing
            )
        else:
            self._schedules.pop(topic, None)
        self._tasks[topic] = task
        self._failure_hooks.discard(topic)
        return task

    @property
    def _consumed_tasks(self) -> dict[str, Task[..., Any]]:
        return {topic: task for topic, task in self.tasks.items() if not task.is_external}

    def _named_queues(self) -> set[str]:
        of_tasks = (task.options.get("queue") or "default" for task in self.tasks.values())
        return {"default", *of_tasks, *self.queues}

    def _all_schedules(self) -> dict[str, dict[str, Any]]:
        return self._schedules

    def _failure_hooks_of(self, topic: str) -> list[str]:
        """A hook has no hooks, so that its own failure cannot cause a loop."""
        return [] if topic in self._failure_hooks else sorted(self._failure_hooks)

    def _signature_of(self, topic: str) -> Signature | None:
        task = self.tasks.get(topic)
        return None if task is None else task._signature

    def _stand_in(self) -> Interceptor | None:
        """Returns the replacement for the node. A test and a worker both override `eager`."""
        if not self.eager or interception.of_test is not None or self._worker is not None:
            return interception.of_test
        if (found := _eager_by_process.get(os.getpid())) is None:
            from ..testing._eager import EagerInterceptor  # noqa: PLC0415 - it is slow to import

            found = _eager_by_process.setdefault(os.getpid(), EagerInterceptor())
        return found

    def _find_job(self, id: str, db: object = None) -> JobRef:
        if stand_in := self._stand_in():
            return stand_in.find(id)
        if db is None:
            return StoredJob(self, id)
        from .outbox import OutboxJob  # noqa: PLC0415 - the outbox is slow to import

        return OutboxJob(self, self.table, id, db)

    def _route(self, db: object, now: bool) -> Route:
        """Chooses where a job goes: to the outbox table, to the running job, or to the node."""
        parent, stand_in = None, self._stand_in() if self.eager else interception.of_test
        if db is None and not now and (current := running.get()) is not None:
            job, app = current
            # An app with an endpoint of its own may belong to another cluster.
            is_same_place = self.endpoint in (None, app.endpoint) and app._stand_in() is stand_in
            if is_same_place and not has_failed.get():
                parent = job
        if stand_in is not None:
            route = stand_in.route(self, db, parent)
        elif db is not None:
            from .outbox import OutboxRoute  # noqa: PLC0415 - the outbox is slow to import

            route = OutboxRoute(self, self.table, db)
        else:
            route = DirectRoute(self) if parent is None else FollowUpRoute(parent, self._find_job)
        return self._enqueue_hooks.around(route)
