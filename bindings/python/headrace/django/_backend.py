# mypy: allow-subclassing-any, disable-error-code="import-untyped"
"""The backend, which writes jobs to the outbox table and looks up their results."""

from __future__ import annotations

import json
import re
import uuid
from collections.abc import Iterator, Mapping
from contextlib import suppress
from datetime import datetime, timezone
from functools import cache, cached_property, partial
from typing import Any

from django.db import DEFAULT_DB_ALIAS, connections

from .. import outbox
from .._connect import endpoint_list
from .._headrace import Error, JobInfo, NotFound
from .._sql.connections import run
from .._sql.steps import insert
from .._task_options import only_job_options, options_to_send, with_defaults
from .._tasks.app import App
from .._tasks.outbox import timed_job_row
from .._tasks.packing import pack
from .._tasks.templates import Templates
from . import _calls, _checks, _results
from ._declarations import (
    BackendTask,
    declaration,
    declared_tasks,
    default_options,
    import_tasks,
    options_of,
    templates_of,
)
from ._framework import BaseTaskBackend, exceptions, signals

_ATTEMPTS_WITH_RETRY_ON = 10  # With the usual single attempt, `retry_on` would have no effect.

# A row that waits is a second try, and says more than the row that failed.
_FIND_ROW = f"""
    SELECT state, error, topic, params, CASE kind WHEN 'job' THEN payload END FROM {outbox.TABLE}
    WHERE state IN ('PENDING', 'DEAD', 'DUPLICATE') AND kind IN ('job', 'workflow') AND id = %s
    ORDER BY state <> 'PENDING'
"""


class Backend(BaseTaskBackend):
    """Enqueues a task by writing to the outbox table, so that the job commits with your data.

    Enqueueing needs no running node. docs/reference/django.md describes the `OPTIONS`.
    """

    task_class = BackendTask
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.database: str = self.options.get("DATABASE", DEFAULT_DB_ALIAS)
        self.prefix: str = self.options.get(
            "PREFIX", "django" if alias == "default" else f"django-{alias}"
        )

    @property
    def app(self) -> App:
        """The app that holds the connection to the node."""
        node = endpoint_list(self.options.get("NODE"))
        credential = self.options.get("SECRET_CREDENTIAL") or self.options.get("CREDENTIAL")
        return _shared_app(self.prefix, node, credential, self.options.get("OWNER"))

    def topic(self, task: Any) -> str:
        """Returns the topic of a task's jobs."""
        return f"{self.prefix}.{task.module_path}"

    def task_options(self, task: Any) -> dict[str, Any]:
        """Returns the options of a task, from the settings and from the task's decorators."""
        given = with_defaults(self._default_options, options_of(task))
        usual = _ATTEMPTS_WITH_RETRY_ON if given.get("retry_on") else 1
        attempts = {"max_attempts": self.options.get("MAX_ATTEMPTS") or usual}
        return attempts | given | _calls.job_options(task)

    @cached_property
    def _default_options(self) -> dict[str, Any]:
        return default_options(self.options)

    def _enqueue_options(
        self, task: Any
    ) -> tuple[dict[str, Any], dict[str, Any], Templates | None]:
        """Returns the options that the task declares, and this copy's job options and templates."""
        declared = self.task_options(declaration(task.module_path) or task)
        return declared, only_job_options(self.task_options(task)), templates_of(task)

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Writes the job in the current transaction, if there is one, and returns its result."""
        self.validate_task(task)
        call = {"args": args, "kwargs": kwargs}
        result = _calls.new_result(task, self.alias, uuid.uuid4().hex, call, _now())
        declared, options, templates = self._enqueue_options(task)
        if templates is not None:
            options |= templates.fill(result.args, result.kwargs)
        topic = self.topic(task)
        params, sent = pack(topic, _calls.job_params(result), options_to_send(declared, options))

        def add(final: Mapping[str, Any]) -> str:
            row = timed_job_row(topic, params, {**final, "id": result.id}, _now())
            return run(connections[self.database], partial(insert, outbox.TABLE, row))

        if hooks := self.app._enqueue_hooks:
            hooks.run(topic, 1, lambda added: add(added.to_options(sent)))
        else:
            add(sent)
        signals.task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        """Returns the state of a job, whether or not the relay has moved its row.

        Raises `headrace.Unreachable` if the job has left the table and no node answers.
        """
        id = str(result_id).replace("-", "").lower()
        if not re.fullmatch("[0-9a-f]{32}", id):
            raise exceptions.TaskResultDoesNotExist(result_id)
        # The table comes first, because a relay stores the job before it deletes the row.
        with connections[self.database].cursor() as cursor:
            cursor.execute(_FIND_ROW, [id])
            row = cursor.fetchone()
        try:
            return self._from_job(id, id) if row is None else self._from_row(id, *row)
        except NotFound:
            raise exceptions.TaskResultDoesNotExist(result_id) from None

    def check(self, **kwargs: Any) -> Iterator[Any]:
        """Yields the messages of Django's system checks."""
        return _checks.check(self.alias, self.options, self.prefix, self.database)

    def _from_row(
        self, id: str, state: str, error: str, topic: str, params: str | None, payload: Any
    ) -> Any:
        if state == "DUPLICATE":  # The error is the ID of the job that held the `unique` key.
            return self._from_job(id, error)
        with suppress(Error):  # A relayed row can stay visible for a while.
            return self._from_job(id, id)
        call = _calls.with_large_arguments(json.loads(params or "{}"), lambda: payload or b"")
        result = self._new_result(id, topic, call, _now())
        if state == "DEAD":
            result.errors.append(_results.failure_without_exception(error))
            _results.update(result, status=_results.Status.FAILED)
        return result

    def _from_job(self, result_id: str, job_id: str) -> Any:
        info: JobInfo = self.app.client.jobs.get(job_id, timeout=None)
        payload = partial(self.app.client.jobs.payload, job_id)
        call = _calls.with_large_arguments(info.params or {}, payload)
        result = self._new_result(result_id, info.topic, call, info.added)
        _results.apply_info(result, info)
        return result

    def _new_result(self, id: str, topic: str, params: dict[str, Any], added: datetime) -> Any:
        path = topic.removeprefix(f"{self.prefix}.")
        task = self._find_task(path) if path != topic else None
        if task is None:
            raise exceptions.TaskResultDoesNotExist(f"job {id} at {topic} belongs to no known task")
        return _calls.new_result(task, self.alias, id, params, added)

    def _find_task(self, path: str) -> Any:
        """Imports only what a worker imports, because anybody who adds a job chooses `path`."""
        if task := declaration(path):
            return task
        import_tasks(self.options)
        return declared_tasks().get(path)


@cache
def _shared_app(name: str, node: str | None, credential: str | None, owner: str | None) -> App:
    """Django creates a backend for each thread, but a process needs only one connection."""
    return App(name, node=node, credential=credential, owner=owner)


def _now() -> datetime:
    return datetime.now(timezone.utc)
