"""Makes one OpenTelemetry trace of a request, its tasks and their follow-up jobs.

Install `headrace[otel]`, set up the OpenTelemetry SDK as usual, and call `instrument()` in the
producer and in the worker's module. See docs/guides/tracing.md.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import Token
from types import TracebackType
from typing import Any, Literal

try:
    from opentelemetry import context, propagate, trace
except ModuleNotFoundError:
    raise ModuleNotFoundError(
        "headrace.otel needs the package opentelemetry-api; install headrace[otel]"
    ) from None

from . import __version__, _failure, _log
from ._headrace import Invalid, RunningJob
from ._outcome import Cancel, HandBack, deciding
from ._tasks.enqueue_hooks import EnqueueHooks, with_trace
from ._tasks.runner import TaskRunner

__all__ = ["headers", "instrument", "process", "uninstrument"]

# The conventions for messaging are not stable yet. These are the names of the schema below.
_SCHEMA = "https://opentelemetry.io/schemas/1.37.0"
_SYSTEM = "messaging.system"
_OPERATION_NAME = "messaging.operation.name"
_OPERATION_TYPE = "messaging.operation.type"
_DESTINATION = "messaging.destination.name"
_TEMPLATE = "messaging.destination.template"
_MESSAGE_ID = "messaging.message.id"
_MESSAGE_COUNT = "messaging.batch.message_count"
_ATTEMPT = "messaging.headrace.attempt"
_OUTCOME = "messaging.headrace.outcome"
_ERROR_TYPE = "error.type"

_PROMPT_SECONDS = 60.0  # A job that starts later would stretch the trace of its request.
_CONSUMER = trace.SpanKind.CONSUMER
_NO_CONTEXT = context.Context()  # A context is immutable.


class _Tracing:
    """Makes the spans, with the settings of one call of `instrument()`."""

    def __init__(self, provider: trace.TracerProvider | None, parent: str) -> None:
        self._tracer = trace.get_tracer("headrace", __version__, provider, _SCHEMA)
        self._parent = parent
        self._provider = provider

    def warn_of_other_settings(self, provider: trace.TracerProvider | None, parent: str) -> None:
        """A later call that leaves a setting at its default does not ask for a change."""
        in_use = self._provider or trace.get_tracer_provider()
        if provider not in (None, in_use) or parent not in ("prompt", self._parent):
            _log.warning(
                "task.trace_options_ignored",
                "otel.instrument() ignores its options, because an earlier call or the launcher "
                "opentelemetry-instrument has turned tracing on; call otel.uninstrument() first",
            )

    @contextmanager
    def enqueue(self, topic: str, count: int) -> Iterator[_EnqueueSpan]:
        attributes: dict[str, str | int] = {
            _SYSTEM: "headrace",
            _OPERATION_NAME: "enqueue",
            _OPERATION_TYPE: "send",
            _DESTINATION: topic,
        }
        if count != 1:
            attributes[_MESSAGE_COUNT] = count
        span = self._tracer.start_span(
            f"enqueue {topic}", kind=trace.SpanKind.PRODUCER, attributes=attributes
        )
        token = context.attach(trace.set_span_in_context(span))
        try:
            yield _EnqueueSpan(span)
        except Exception as error:
            _set_error(span, _type_name(error))
            raise
        finally:
            context.detach(token)
            span.end()

    def process(self, message: Any, template: str | None = None) -> _ProcessSpan:
        is_job = hasattr(message, "deliveries")
        return _ProcessSpan(*self._start(message, template, is_job), message if is_job else None)

    def run_in_span(
        self, call: Callable[..., Any], function: Callable[..., Any], job: RunningJob
    ) -> Any:
        span, received = self._start(job, None, True)
        token = context.attach(trace.set_span_in_context(span, received))
        try:
            result = call(function, job)
        except BaseException as error:
            _end(span, token, error, job._stop_reason)
            raise
        _end(span, token, None, job._stop_reason)
        return result

    def _start(
        self, message: Any, template: str | None, is_job: bool
    ) -> tuple[trace.Span, context.Context]:
        """Returns the span, and a context with the sender's baggage."""
        topic, attempt = message.topic, message.attempt
        attributes = {
            _SYSTEM: "headrace",
            _OPERATION_NAME: "process",
            _OPERATION_TYPE: "process",
            _DESTINATION: topic,
            _MESSAGE_ID: message.id,
            _ATTEMPT: attempt,
        }
        if template is not None:
            attributes[_TEMPLATE] = template

        received = propagate.extract(message.headers, _NO_CONTEXT)
        sender = trace.get_current_span(received).get_span_context()
        if sender.is_valid:
            links = (trace.Link(sender),)
            is_child = self._parent == "always"
            if self._parent == "prompt" and attempt == 1:
                sent = message.added if is_job else message.time
                is_child = time.time() - sent.timestamp() < _PROMPT_SECONDS
            if not is_child:
                received = trace.set_span_in_context(trace.INVALID_SPAN, received)
        else:
            links = None
        name = f"process {template or topic}"
        return self._tracer.start_span(name, received, _CONSUMER, attributes, links), received


class _EnqueueSpan:
    def __init__(self, span: trace.Span) -> None:
        self._span = span
        self.headers = headers()

    def set_job_id(self, id: str) -> None:
        self._span.set_attribute(_MESSAGE_ID, id)


class _ProcessSpan:
    """Makes a span and the sender's baggage current, and ends the span with the outcome."""

    def __init__(self, span: trace.Span, received: context.Context, job: RunningJob | None) -> None:
        self._span = span
        self._received = received
        self._job = job

    def __enter__(self) -> trace.Span:
        self._token = context.attach(trace.set_span_in_context(self._span, self._received))
        return self._span

    def __exit__(
        self, _: type[BaseException] | None, error: BaseException | None, __: TracebackType | None
    ) -> None:
        _end(self._span, self._token, error, self._job._stop_reason if self._job else None)


def _end(
    span: trace.Span,
    token: Token[context.Context],
    error: BaseException | None,
    stop_reason: str | None,
) -> None:
    context.detach(token)
    if error is None and stop_reason is None:
        span.set_attribute(_OUTCOME, "succeeded")
    elif span.is_recording():
        outcome, error_type = _outcome(error, stop_reason)
        span.set_attribute(_OUTCOME, outcome)
        if error_type is not None:
            _set_error(span, error_type)
    span.end()


def _outcome(error: BaseException | None, stop_reason: str | None) -> tuple[str, str | None]:
    """Returns the outcome, in the words of `JobDelivery.outcome`, and the type of the error."""
    if stop_reason == "time_limit":
        return "failed", "time_limit"
    if error is None:
        return "stopped" if stop_reason == "stopped" else "succeeded", None
    cause = deciding(error)
    is_cancellation = isinstance(cause, getattr(sys.modules.get("asyncio"), "CancelledError", ()))
    if (
        (isinstance(cause, HandBack) and stop_reason != "soft_time_limit")
        or (is_cancellation and stop_reason in ("stopped", "closing", "lost"))
        or _failure.is_interrupted_wait(cause, stop_reason)
    ):
        return "stopped" if stop_reason == "stopped" else "returned", None
    return "cancelled" if isinstance(cause, Cancel) else "failed", _type_name(cause)


def _type_name(error: BaseException) -> str:
    kind = type(error)
    module = "headrace" if kind.__module__.startswith("headrace._") else kind.__module__
    return kind.__qualname__ if module == "builtins" else f"{module}.{kind.__qualname__}"


def _set_error(span: trace.Span, error_type: str) -> None:
    """Leaves out the exception's message, which may quote the job's arguments."""
    span.set_attribute(_ERROR_TYPE, error_type)
    span.set_status(trace.StatusCode.ERROR, error_type)


_default = _Tracing(None, "prompt")
_current = _default


def instrument(
    *,
    tracer_provider: trace.TracerProvider | None = None,
    parent: Literal["prompt", "always", "never"] = "prompt",
) -> None:
    """Traces the enqueues and the jobs of all tasks in this process.

    A second call has no effect, and logs a warning if it asks for other options.

    Args:
        tracer_provider: The provider to use instead of the global one.
        parent: When a job's span is a child of the span that enqueued the job. With `"prompt"`,
            that is the first attempt at a job that is less than a minute old. Any other span begins
            a new trace. Every span also has a link to the enqueue.
    """
    global _current  # noqa: PLW0603 - tracing is a setting of the process
    if parent not in ("prompt", "always", "never"):
        raise Invalid(f'parent: expected "prompt", "always" or "never", found {parent!r}')
    if _current is _default:
        _current = _Tracing(tracer_provider, parent)
        TaskRunner.tracer = _current
        EnqueueHooks.start_span = _current.enqueue
    else:
        _current.warn_of_other_settings(tracer_provider, parent)


def uninstrument() -> None:
    """Undoes `instrument()`."""
    global _current  # noqa: PLW0603 - tracing is a setting of the process
    if _current is not _default:
        TaskRunner.tracer = None
        EnqueueHooks.start_span = None
        _current = _default


def headers() -> dict[str, str]:
    """Returns the current trace context and baggage, as the `headers` of an event or a job."""
    carrier: dict[str, str] = {}
    propagate.inject(carrier)
    return with_trace({}, carrier)


def process(message: object, *, template: str | None = None) -> AbstractContextManager[trace.Span]:
    """Returns a context manager with a span that continues the trace of an event or a job.

    Args:
        message: The event of a callback, or the running job of a handler that is not a task.
        template: Replaces the topic in the span's name, such as `"order.{id}.paid"`.
    """
    return _current.process(message, template)


class _Instrumentor:
    """The entry point that `opentelemetry-instrument` loads."""

    def instrument(self, **options: Any) -> None:
        instrument(tracer_provider=options.get("tracer_provider"))

    def uninstrument(self, **_: Any) -> None:
        uninstrument()
