"""Tells the user where eager mode differs from a worker."""

from __future__ import annotations

import threading
from collections.abc import Iterable
from typing import Any

from .. import _headrace, _log
from .._task_options import _OWN_OPTIONS_TAG
from ._job import QueuedJob

_native: Any = _headrace

_APPLIED_OPTIONS = ("id", "max_attempts", "headers")
_IGNORED_OPTIONS = [
    name
    for name in _native._JOB_OPTIONS
    if name not in _APPLIED_OPTIONS and not name.startswith("unique")
]


def _is_given(value: object) -> bool:
    """`using()` adds a tag of its own if it removes an option."""
    return value is not None and value != [_OWN_OPTIONS_TAG]


class EagerWarnings:
    """Logs each subject once for each name of an app. Any thread may call the methods."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._logged: set[tuple[str, str]] = set()

    def before_job(self, job: QueuedJob) -> None:
        app = job.task.app
        names = [name for name in _IGNORED_OPTIONS if _is_given(job.options.get(name))]
        others = {
            "external": job.task.is_external,
            "schedule": app._schedules,
            "App(queues=...)": app.queues,
            "around_worker hooks": app._worker_hooks,
        }
        self._ignore(job, [*names, *job.task._backoff, *(name for name in others if others[name])])

    def after_job(self, job: QueuedJob) -> None:
        if job.events:
            self._ignore(job, ["the events of current_job().publish()"])

    def _ignore(self, job: QueuedJob, subjects: Iterable[str]) -> None:
        if new := self._new(job.task.app.name, subjects):
            _log.warning(
                "task.eager_ignores",
                "eager mode ignores %s (first noticed at a job of %s); for the full behaviour, "
                "turn off eager and run `headrace worker`",
                ", ".join(new),
                job.topic,
            )

    def _new(self, scope: str, subjects: Iterable[str]) -> list[str]:
        with self._lock:
            new = [subject for subject in subjects if (scope, subject) not in self._logged]
            self._logged.update((scope, subject) for subject in new)
        return new
