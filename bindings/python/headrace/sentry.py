"""Continues Sentry's traces in tasks, and reports each job that has failed permanently, once.

Install `headrace[sentry]`, and pass `HeadraceIntegration()` to `sentry_sdk.init()` in the producer
and in the worker's module. See docs/guides/tracing.md.
"""

from __future__ import annotations

import re
import sys
from collections import OrderedDict
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from typing import Any

try:
    import sentry_sdk
    from sentry_sdk import tracing_utils
    from sentry_sdk.integrations import Integration
    from sentry_sdk.scope import (
        Scope,
        ScopeType,
        global_event_processors,
        use_isolation_scope,
        use_scope,
    )
except ModuleNotFoundError:
    raise ModuleNotFoundError(
        "headrace.sentry needs the package sentry-sdk; install headrace[sentry]"
    ) from None

from . import _failure, _log
from ._headrace import RunningJob
from ._outcome import HandBack
from ._process_index import process_index
from ._tasks.enqueue_hooks import EnqueueHooks
from ._tasks.hooks import Hook, shared_job_hooks

__all__ = ["HeadraceIntegration"]

_CODES_OF_FAILURES = ("job.handler_failed", "job.failed_permanently")
_DJANGO_LOGGERS = ("django.tasks", "django_tasks")
# A report follows its attempt at once, so only the attempts that fail together need their scopes.
_KEPT_ATTEMPTS = 1000
# Sentry's names of headers, and their names in a job. OpenTelemetry has its own `baggage`.
_HEADERS = {"sentry-trace": "sentry-trace", "baggage": "sentry-baggage"}
_OPERATION, _ORIGIN = "queue.process", "auto.queue.headrace"

_sdk: Any = sentry_sdk  # The functions for spans differ between versions 2 and 3.


class HeadraceIntegration(Integration):
    """Gives each job of a task its own scope, and reports the jobs that have failed permanently.

    Each event has the tags `headrace.task` and `headrace.job_id`. A failed attempt that is retried
    makes no event, and Sentry's logging integration does not report the failure again.

    Args:
        propagate_traces: Whether an enqueue passes the current trace on in the job's headers.
    """

    identifier = "headrace"

    def __init__(self, *, propagate_traces: bool = True) -> None:
        self._propagates_traces = propagate_traces

    @staticmethod
    def setup_once() -> None:
        """Installs the hooks. `sentry_sdk.init()` calls this method."""
        if _failure.has_imported_app and process_index() == 0:
            _log.warning(
                "worker.sentry_too_late",
                "Sentry is set up in a worker hook or a task, which the worker's parent process "
                "does not run, so Sentry misses crashes and time limits; call sentry_sdk.init() "
                "when the app's module is imported",
            )
        reporter = _Reporter(sentry_sdk.get_isolation_scope())
        shared_job_hooks.append(Hook("around_job", reporter.around_job, "job"))
        EnqueueHooks.sentry_trace = _trace_headers
        _failure.reporters.append(reporter.report)
        # Sentry's own processor would remember the exception of a log record, and then drop the
        # report as a duplicate. So this processor must come first.
        global_event_processors.insert(0, _drop_logged_failure)


def _is_enabled() -> bool:
    return sentry_sdk.get_client().get_integration(HeadraceIntegration) is not None


def _records_spans() -> bool:
    return tracing_utils.has_tracing_enabled(sentry_sdk.get_client().options)


def _trace_headers() -> dict[str, str]:
    integration = sentry_sdk.get_client().get_integration(HeadraceIntegration)
    if integration is None or not integration._propagates_traces:
        return {}
    pairs = sentry_sdk.get_current_scope().iter_trace_propagation_headers()
    return {_HEADERS[name]: text for name, text in pairs if name in _HEADERS}


def _incoming(headers: Mapping[str, str]) -> dict[str, str]:
    return {name: headers[ours] for name, ours in _HEADERS.items() if ours in headers}


def _start_span(job: RunningJob) -> Any:
    attributes = {
        "messaging.system": "headrace",
        "messaging.destination.name": job.topic,
        "messaging.message.id": job.id,
        "messaging.message.retry.count": job.attempt - 1,
    }
    streams = getattr(tracing_utils, "has_span_streaming_enabled", lambda _: False)
    if not hasattr(_sdk, "start_transaction") or streams(_sdk.get_client().options):
        attributes |= {"sentry.op": _OPERATION, "sentry.origin": _ORIGIN}
        return _sdk.traces.start_span(job.topic, attributes, parent_span=None)
    span = _sdk.continue_trace(_incoming(job.headers), _OPERATION, job.topic, "task", _ORIGIN)
    for name, value in attributes.items():
        span.set_data(name, value)
    return _sdk.start_transaction(span)


def _trace_context(span: Any) -> Any:
    """Identifies the attempt's span, which ends before the failure is reported."""
    if hasattr(span, "get_trace_context"):
        return span.get_trace_context()
    if span is None and (otel := sys.modules.get("opentelemetry.trace")) is not None:
        ids = otel.get_current_span().get_span_context()
        if ids.is_valid:
            return {"trace_id": f"{ids.trace_id:032x}", "span_id": f"{ids.span_id:016x}"}
    return sentry_sdk.get_current_scope().get_trace_context()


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
        self._failed.pop(job.id, None)
        scope = self._new_scope(job.id, job.topic, job.headers)
        scope.set_tag("headrace.attempt", str(job.attempt))
        with use_isolation_scope(scope), ExitStack() as after_span, ExitStack() as spans:
            span = spans.enter_context(_start_span(job)) if _records_spans() else None
            try:
                yield
            except BaseException as error:
                # Set any earlier, this context would replace the status of the span itself.
                after_span.callback(scope.set_context, "trace", _trace_context(span))
                if isinstance(error, HandBack):
                    spans.close()  # The span does not count as failed.
                self._failed[job.id] = scope, sentry_sdk.get_current_scope()
                if len(self._failed) > _KEPT_ATTEMPTS:
                    self._failed.popitem(last=False)
                raise

    def report(
        self,
        id: str,
        topic: str,
        why: str,
        exception: BaseException | None,
        headers: Mapping[str, str],
    ) -> None:
        if not _is_enabled():
            return
        attempt = self._failed.pop(id, None)
        scope, current = attempt or (self._new_scope(id, topic, headers), Scope(ScopeType.CURRENT))
        sender = re.match(r"..-([0-9a-f]{32})-([0-9a-f]{16})", headers.get("traceparent", ""))
        if attempt is None and sender and not _records_spans():
            scope.set_context("trace", {"trace_id": sender[1], "span_id": sender[2]})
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

    def _new_scope(self, id: str, topic: str, headers: Mapping[str, str]) -> Scope:
        scope = self._base.fork()
        scope.clear_breadcrumbs()
        scope.set_new_propagation_context()
        scope.generate_propagation_context(_incoming(headers))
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
