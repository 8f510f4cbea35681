# mypy: disable-error-code="import-untyped"
"""Django's database connections in a worker. This module does not need Django's tasks framework."""

from __future__ import annotations

import queue
import time
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Any

from asgiref.sync import sync_to_async
from django import db
from django.db.backends.signals import connection_created

from .. import _log
from .._headrace import RunningJob
from .._job_context import current_job
from .._outcome import HandBack
from .._tasks.app import App, Task
from .._threads import NativeThread, threads_are_greenlets, unpatched

_RETRY_AFTER = 1.0
_CONNECT_WITHIN = 10
_KEEP_PROBE = 1.0
_BRIEF_WAIT = 1.0
_NO_ANSWER = "it does not answer"


class _Check:
    """One check of the database, whose result all jobs that start in the meantime share."""

    def __init__(self) -> None:
        self.began = time.monotonic()
        self.failure: str | None = _NO_ANSWER
        self.running = unpatched("_thread", "allocate_lock")()
        self.running.acquire()


class Probe:
    """Tells the jobs of a process whether the database `alias` is reachable.

    The probe has one connection outside any pool, and keeps it only while jobs start in quick
    succession. A thread of its own uses the connection, because a check can hang without limit.
    """

    def __init__(self, alias: str) -> None:
        self.alias = alias
        self.is_needed = True
        self._lock = unpatched("_thread", "allocate_lock")()
        self._new: queue.SimpleQueue[_Check] = unpatched("queue", "SimpleQueue")()
        self._thread: NativeThread | None = None
        self._check: _Check | None = None
        self._has_failed = False
        self._has_open_file = False  # An open SQLite database needs no further check.

    def note_errors(self) -> None:
        """Makes the probe needed if a job on the calling thread has failed to connect."""
        if not self.is_needed:
            used = db.connections.all(initialized_only=True)
            if any(one.alias == self.alias and one.errors_occurred for one in used):
                self.is_needed = True

    def failure(self, *, briefly: bool) -> str | None:
        """Returns the reason that the database is unreachable, or `None`. Any thread may ask."""
        if self._has_open_file:
            return None
        with self._lock:
            self._thread = self._thread or NativeThread(self._serve, "hr-db-probe")
            if (check := self._check) is None:
                check = self._check = _Check()
                self._new.put(check)
        # Long waits during an outage would occupy the threads that other jobs need.
        until = check.began + (_BRIEF_WAIT if briefly or self._has_failed else _CONNECT_WITHIN)
        if check.running.acquire(timeout=max(0.0, until - time.monotonic())):
            check.running.release()
        return check.failure

    def _serve(self) -> None:
        """No error may end this thread, because every later check would then go unanswered."""
        database: Any = None
        while True:
            is_open = database is not None and database.connection is not None
            self._has_open_file = is_open and database.vendor == "sqlite"
            try:
                check = self._new.get(timeout=_KEEP_PROBE if is_open else None)
            except queue.Empty:
                with suppress(Exception):  # The next check opens another connection.
                    database.close()
                database = None
                continue
            try:
                database = database or outside_pool(self.alias)
                _close_if_broken(database)
                database.ensure_connection()
                check.failure = None
            except Exception as error:
                check.failure = str(error)
            self._has_failed, self._check = check.failure is not None, None
            check.running.release()


def prepare_for_job(probe: Probe, may_use_database: bool) -> None:
    """Closes the calling thread's broken connections. Django opens one when the job needs it.

    Raises `HandBack` while the probe's database is unreachable, so that the job loses no attempt.
    A database that hangs does not hold up a job that is not expected to use a database.
    """
    db.reset_queries()
    probe.note_errors()
    for connection in db.connections.all(initialized_only=True):
        if may_use_database:
            _close_if_broken(connection)
        # Django checks a connection that has not been checked here before its first query.
        connection.health_check_enabled, connection.health_check_done = True, may_use_database
    alias = probe.alias
    if not probe.is_needed or (may_use_database and db.connections[alias].connection is not None):
        return
    failure = probe.failure(briefly=not may_use_database)
    if failure is not None and (may_use_database or failure != _NO_ANSWER):
        _log.warning(
            "django.database_unreachable",
            "a job waits, because the database %s is unreachable: %s",
            alias,
            failure,
        )
        raise HandBack(f"the database {alias} is unreachable", after=_RETRY_AFTER)


def pooled_databases() -> list[str]:
    """Returns the aliases of the databases that have a connection pool."""
    return [
        alias for alias, given in db.connections.settings.items() if given["OPTIONS"].get("pool")
    ]


def return_to_pools(aliases: list[str]) -> None:
    """Gives the calling thread's connections to these databases back to their pools."""
    for alias in aliases:
        db.connections[alias].close()


def _close_if_broken(database: Any) -> None:
    if database.connection is not None and not database.is_usable():
        database.close()


def outside_pool(alias: str) -> Any:
    """Returns a new Django connection to the database `alias`, which no job will use."""
    shared = db.connections[alias]
    options = dict(shared.settings_dict["OPTIONS"])
    if shared.vendor == "postgresql":
        options.pop("pool", None)
        options.setdefault("connect_timeout", _CONNECT_WITHIN)
    return type(shared)(shared.settings_dict | {"OPTIONS": options}, alias)


class _Connections:
    """Looks after the database connections of the jobs of one process."""

    def __init__(self, database: str | None) -> None:
        self._probe = Probe(database or db.DEFAULT_DB_ALIAS)
        # Without a backend, the project may have a database that this worker never uses.
        self._probe.is_needed = database is not None
        self._pooled = pooled_databases()
        self._async_jobs = 0
        # By topic. A topic is missing until one of its jobs has made a query or has returned.
        self._uses_database: dict[str, bool] = {}
        connection_created.connect(self._observe)

    @contextmanager
    def of_job(self, topic: str) -> Iterator[None]:
        prepare_for_job(self._probe, self._uses_database.get(topic, True))
        try:
            yield
            self._uses_database.setdefault(topic, False)
        finally:
            self._probe.note_errors()  # The next job may run on another thread.
            db.close_old_connections()

    @asynccontextmanager
    async def of_async_job(self, topic: str) -> AsyncIterator[None]:
        """The async jobs share one thread's connections, so only the last job may return them."""
        self._async_jobs += 1
        try:
            may_use_database = self._uses_database.get(topic, True)
            await sync_to_async(prepare_for_job)(self._probe, may_use_database)
            yield
            self._uses_database.setdefault(topic, False)
        finally:
            self._async_jobs -= 1
            if self._pooled and not self._async_jobs:
                await sync_to_async(return_to_pools)(self._pooled)

    def _observe(self, connection: Any, **_: object) -> None:
        if connection.alias == self._probe.alias:
            self._probe.is_needed = True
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


def managed_tasks(app: App) -> Mapping[str, Any]:
    """Returns the app's tasks in a form that looks after the connections."""
    connections = _Connections(app._django_database)
    # sync_to_async can hang under gevent, and only the tasks of a Django backend need it anyway.
    skips_async = app._django_database is None and threads_are_greenlets()
    return {
        topic: task if task.is_async and skips_async else _ManagedTask(task, connections)
        for topic, task in app._consumed_tasks.items()
    }
