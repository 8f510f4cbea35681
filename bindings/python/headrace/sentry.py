"""Reports each job that has failed permanently to Sentry, once.

Install `headrace[sentry]`, and pass `HeadraceIntegration()` to `sentry_sdk.init()` in the worker's
module. See docs/guides/tracing.md.
"""

from __future__ import annotations

import re
import sys
from collections import OrderedDict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

try:
    import sentry_sdk
    from sentry_sdk.integrations import Integration
    from sentry_sdk.scope import Scope, global_event_processors, use_isolation_scope, use_scope
except ModuleNotFoundError:
    raise ModuleNotFoundError(
        "headrace.sentry needs the package sentry-sdk; install headrace[sentry]"
    ) from None

from . import _failure
from ._headrace import RunningJob
from ._tasks.hooks import Hook, shared_job_hooks

__all__ = ["HeadraceIntegration"]

_CODES_OF_FAILURES = ("job.handler_failed", "job.failed_permanently")
_DJANGO_LOGGERS = ("django.tasks", "django_tasks")
# A report follows its attempt at once, so only the attempts that fail together need their scopes.
_KEPT_ATTEMPTS = 1000


class HeadraceIntegration(Integration):
    """Gives each job of a task its own scope, and reports the jobs that have failed permanently.

    Each event has the tags `headrace.task` and `headrace.job_id`. A failed attempt that is retried
    makes no event, and Sentry's logging integration does not report the failure again.
    """

    identifier = "headrace"

    @staticmethod
    def setup_once() -> None:
        """Installs the hooks. `sentry_sdk.init()` calls this method."""
        reporter = _Reporter(sentry_sdk.get_isolation_scope())
        shared_job_hooks.append(Hook("around_job", reporter.around_job, "job"))
        _failure.reporters.append(reporter.report)
        # Sentry's own processor would remember the exception of a log record, and then drop the
        # report as a duplicate. So this processor must come first.
        global_event_processors.insert(0, _drop_logged_failure)


def _is_enabled() -> bool:
    return sentry_sdk.get_client().get_integration(HeadraceIntegration) is not None


class _Reporter:
    """The failure of a job is known to be final only after the job has left its hooks."""

    def __init__(self, base: Scope) -> None:
        self._base = base  # Has the tags that the application sets when it is imported.
        self._failed: OrderedDict[str, tuple[Scope, Scope]] = OrderedDict()

    @contextmanager
    def around_job(self, job: RunningJob) -> Iterator[None]:
        if not _is_enabled():
            yield
            return
        scope = self._new_scope(job.id, job.topic)
        scope.set_tag("headrace.attempt", str(job.attempt))
        with use_isolation_scope(scope):
            try:
                yield
            except BaseException:
                self._failed[job.id] = scope, sentry_sdk.get_current_scope()
                if len(self._failed) > _KEPT_ATTEMPTS:
                    self._failed.popitem(last=False)
                raise

    def report(self, id: str, topic: str, why: str, exception: BaseException | None) -> None:
        if not _is_enabled():
            return
        attempt = self._failed.pop(id, None)
        scope, current = attempt or (self._new_scope(id, topic), Scope())
        scope.set_context("headrace", {"task": topic, "job_id": id, "error": why})
        with use_isolation_scope(scope), use_scope(current):
            if exception is not None:
                scope.add_event_processor(_mark_unhandled)
                sentry_sdk.capture_exception(exception)
            else:
                # The stack in the later lines, and the names and numbers, differ between jobs.
                cause = why.partition("\n")[0]
                kind = re.sub(r"\S*\d\S*", "", cause)
                scope.fingerprint = ["headrace", topic, kind]
                sentry_sdk.capture_message(f"{topic} has failed permanently: {cause}", "error")

    def _new_scope(self, id: str, topic: str) -> Scope:
        scope = self._base.fork()
        scope.clear_breadcrumbs()
        scope.set_new_propagation_context()
        scope.set_transaction_name(topic, "task")
        scope.set_tags({"headrace.task": topic, "headrace.job_id": id})
        return scope


def _mark_unhandled(event: Any, _: Any) -> Any:
    for value in event.get("exception", {}).get("values", [])[-1:]:
        value["mechanism"] = (value.get("mechanism") or {}) | {"type": "headrace", "handled": False}
    return event


def _drop_logged_failure(event: Any, hint: Any) -> Any:
    record = (hint or {}).get("log_record")
    if record is None or not _is_enabled():
        return event
    # Django logs each failed task too. Outside a worker, that task belongs to another backend.
    is_from_django = record.name in _DJANGO_LOGGERS and "headrace._worker" in sys.modules
    is_ours = getattr(record, "headrace_code", None) in _CODES_OF_FAILURES
    return None if is_ours or is_from_django else event
