# mypy: disable-error-code="import-untyped"
"""Presents all tasks of a Django project to the worker as one app.

Each process of the worker imports `headrace.django._project:ALIAS`, for the alias of a backend.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from functools import cache
from typing import Any

import django
from django import db
from django.apps import apps
from django.conf import settings

from .. import _log, outbox
from .._headrace import Invalid, JobInfo, Node
from .._task_options import checked_queues
from .._tasks.app import App
from .._tasks.queues import create_missing
from .._threads import threads_are_greenlets
from .._worker.loading import import_included
from .._worker.outcomes import Run, RunWatcher
from . import _database, _running
from ._backend import Backend
from ._declarations import declared_tasks, import_tasks, instances
from ._framework import backends
from ._job_lock import sharing_locks
from ._sender import Sender

_WAIT_FOR_RECEIVERS = 10.0  # At a shutdown, for the receivers of one `task_finished`.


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
        self._django_database = backend.database
        tasks: dict[str, Any] = {}
        for app in self._apps:
            import_included(app)
            for topic, task in app.tasks.items():
                if topic in tasks:
                    raise Invalid(f"two apps have a task with the topic {topic!r}; rename one")
                tasks[topic] = task
        self.tasks = tasks
        queues = checked_queues(backend.options.get("QUEUE_OPTIONS", {}), "QUEUE_OPTIONS")
        for app in self._apps:
            for name, options in app.queues.items():
                if queues.setdefault(name, dict(options)) != options:
                    raise Invalid(f"the project declares the queue {name} twice; remove one")
        self.queues = queues

    def declare_tasks(self, node: Node) -> None:
        """Also creates the backend's queues."""
        super().declare_tasks(node)
        create_missing(self._backend.queues - {"default"}, node)

    def prepare(self, node: Node, **relay_options: Any) -> None:
        """Starts the relay, on the node of the parent process."""
        self._warn_of_async_tasks_under_gevent()
        backend = self._backend
        source = _database.relay_source(backend.database)
        for table in sorted({app.table for app in self._apps}):
            if table == outbox.TABLE and _takes_any_queue(backend.database):
                _database.QueueCreatingRelay(node, source, **relay_options).start()
            else:
                node.relay(source, table=table, **relay_options)

    def declare_schedules(self, node: Node) -> None:
        for app in self._apps:
            app.declare_schedules(node)

    def _all_schedules(self) -> dict[str, dict[str, Any]]:
        return {topic: one for app in self._apps for topic, one in app._schedules.items()}

    def _named_queues(self) -> set[str]:
        of_tasks = (task.queue_name for task in declared_tasks().values())
        return {*super()._named_queues(), *of_tasks, *self._backend.queues}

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

    def _report_killed(self, node: Node, run: Run, info: JobInfo, why: str, is_final: bool) -> None:
        for task in declared_tasks().values():
            if self._backend.topic(task) == info.topic:
                try:
                    Sender(self._backend, task, node, run).send_failure(info, why, is_final)
                finally:
                    db.connections.close_all()  # A receiver may have opened one.

    @property
    def needs_loop(self) -> bool:
        return any(app.needs_loop for app in self._apps)

    @contextmanager
    def running_on(self, node: Node) -> Iterator[None]:
        with ExitStack() as stack:
            for app in self._apps:
                stack.enter_context(app.running_on(node))
            stack.enter_context(sharing_locks(node.id))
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
