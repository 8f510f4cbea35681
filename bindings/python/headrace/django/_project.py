# mypy: disable-error-code="import-untyped"
"""Presents all tasks of a Django project to the worker as one app.

Each process of the worker imports `headrace.django._project:ALIAS`, for the alias of a backend.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from functools import cache
from typing import Any

import django
from asgiref.sync import sync_to_async
from django.apps import apps
from django.conf import settings
from django.db import close_old_connections
from django.db.backends.signals import connection_created

from .. import _log, outbox
from .._headrace import Invalid, JobInfo, Node, RunningJob
from .._job_context import current_job
from .._task_options import checked_queues
from .._tasks.app import App, Task
from .._tasks.queues import create_missing
from .._threads import threads_are_greenlets
from .._worker.outcomes import RunWatcher
from . import _database, _running
from ._backend import Backend
from ._declarations import declared_tasks, import_tasks, instances
from ._framework import backends

_WAIT_FOR_RECEIVERS = 10.0  # At a shutdown, for the receivers of one `task_finished`.


class _Connections:
    """Looks after the database connections of the jobs of one process."""

    def __init__(self, database: str) -> None:
        self._probe = _database.Probe(database)
        self._pooled = _database.pooled_databases()
        self._async_jobs = 0
        # By topic. A topic is missing until one of its jobs has made a query or has returned.
        self._uses_database: dict[str, bool] = {}
        connection_created.connect(self._observe)

    @contextmanager
    def of_job(self, topic: str) -> Iterator[None]:
        _database.prepare_for_job(self._probe, self._uses_database.get(topic, True))
        try:
            yield
            self._uses_database.setdefault(topic, False)
        finally:
            close_old_connections()

    @asynccontextmanager
    async def of_async_job(self, topic: str) -> AsyncIterator[None]:
        """The async jobs share one thread's connections, so only the last job may return them."""
        self._async_jobs += 1
        try:
            may_use_database = self._uses_database.get(topic, True)
            await sync_to_async(_database.prepare_for_job)(self._probe, may_use_database)
            yield
            self._uses_database.setdefault(topic, False)
        finally:
            self._async_jobs -= 1
            if self._pooled and not self._async_jobs:
                await sync_to_async(_database.return_to_pools)(self._pooled)

    def _observe(self, connection: Any, **_: object) -> None:
        if self._note_query not in connection.execute_wrappers:
            # The application's execute_wrapper() removes the last entry when its block ends.
            connection.execute_wrappers.insert(0, self._note_query)

    def _note_query(self, execute: Callable[..., Any], *arguments: object) -> Any:
        if (job := current_job(default=None)) is not None:
            self._uses_database[job.topic] = True
        return execute(*arguments)


class _ManagedTask:
    """Runs the jobs of a task with healthy database connections."""

    def __init__(self, task: Task[..., Any], connections: _Connections) -> None:
        self._task = task
        self._connections = connections

    def __getattr__(self, name: str) -> Any:
        return getattr(self._task, name)

    def run_job(self, job: RunningJob) -> Any:
        with self._connections.of_job(job.topic):
            return self._task.run_job(job)

    async def arun_job(self, job: RunningJob) -> Any:
        async with self._connections.of_async_job(job.topic):
            return await self._task.arun_job(job)


class Project(App):
    """The Django tasks of one backend, together with the project's own apps."""

    def __init__(self, backend: Backend) -> None:
        super().__init__(backend.prefix, node=backend.app.endpoint, **backend.app.connect_options)
        self._backend = backend
        self._watcher = RunWatcher()
        modules = import_tasks(backend.options)
        for task in declared_tasks().values():
            _running.define(backend, task, self._watcher)
        found = (app for module in modules for app in instances(App, module))
        self._apps: list[App] = list(dict.fromkeys([backend.app, *found]))
        connections = _Connections(backend.database)
        tasks: dict[str, Any] = {}
        for app in self._apps:
            for topic, task in app.tasks.items():
                if topic in tasks:
                    raise Invalid(f"two apps have a task with the topic {topic!r}; rename one")
                tasks[topic] = _ManagedTask(task, connections)
        self.tasks = tasks
        queues = checked_queues(backend.options.get("QUEUE_OPTIONS", {}), "QUEUE_OPTIONS")
        for app in self._apps:
            for name, options in app.queues.items():
                if queues.setdefault(name, dict(options)) != options:
                    raise Invalid(f"the project declares the queue {name} twice; remove one")
        self.queues = queues

    def prepare(self, node: Node) -> None:
        """Creates the backend's queues and starts the relay, on the node of the parent process."""
        self._warn_of_async_tasks_under_gevent()
        backend = self._backend
        source = _database.relay_source(backend.database)
        create_missing(backend.queues - {"default"}, node)
        _database.retry_dead_rows(backend.database, f"{backend.prefix}.")
        for table in sorted({app.table for app in self._apps}):
            if table == outbox.TABLE and _takes_any_queue(backend.database):
                _database.QueueCreatingRelay(node, source).start()
            else:
                node.relay(source, table=table)

    def declare_schedules(self, node: Node) -> None:
        for app in self._apps:
            app.declare_schedules(node)

    def _warn_of_async_tasks_under_gevent(self) -> None:
        """The patched queue of asgiref's executor works only on the thread that has created it."""
        topics = sorted(topic for topic, task in self.tasks.items() if task.is_async)
        if topics and threads_are_greenlets():
            _log.warning(
                "django.async_under_gevent",
                "the jobs of these async tasks can hang, because sync_to_async does not work in a "
                "worker that gevent has patched: %s; run the worker without patch_all(), or make "
                "the tasks plain functions",
                ", ".join(topics),
            )

    def _report_killed(self, info: JobInfo, why: str, is_final: bool) -> None:
        for task in declared_tasks().values():
            if self._backend.topic(task) == info.topic:
                try:
                    _running.report_failure(self._backend, task, info, why, is_final)
                finally:
                    django.db.connections.close_all()  # A receiver may have opened one.

    @property
    def needs_loop(self) -> bool:
        return any(app.needs_loop for app in self._apps)

    @contextmanager
    def running_on(self, node: Node) -> Iterator[None]:
        with ExitStack() as stack:
            for app in self._apps:
                stack.enter_context(app.running_on(node))
            stack.callback(self._watcher.close, _WAIT_FOR_RECEIVERS)
            yield

    @asynccontextmanager
    async def running_on_loop(self) -> AsyncIterator[None]:
        async with AsyncExitStack() as stack:
            for app in self._apps:
                await stack.enter_async_context(app.running_on_loop())
            yield


def _takes_any_queue(database: str) -> bool:
    """Whether a backend with empty `QUEUES` writes to this outbox, which has one active relay."""
    ours = (backend for backend in backends.all() if isinstance(backend, Backend))
    return any(backend.database == database and not backend.queues for backend in ours)


@cache
def load(alias: str) -> Project:
    if not apps.ready:
        django.setup()
    return Project(backends[alias])


def __getattr__(alias: str) -> Project:
    if alias.startswith("_") or alias not in settings.TASKS:
        raise AttributeError(alias)
    try:
        return load(alias)
    except AttributeError as error:  # The caller would take the error for a missing attribute.
        raise ImportError("cannot import the project's tasks") from error
