"""Runs the `around_enqueue` hooks and the tracer around an enqueue, and adds their headers."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any, ClassVar, Protocol, TypeVar

from .. import _headrace
from .._headrace import Full, Invalid
from .._reasons import BATCH_TOO_LARGE, COMMIT_TOO_LARGE, reason_of
from .._types import Params
from .._workflow_spec import WorkflowSpec
from .hooks import Hook
from .jobs import JobRef
from .routes import Call, Options, Route

T = TypeVar("T")

_native: Any = _headrace

# The limits of a durable event's headers, which are slightly lower than those of a job's.
_MOST_HEADERS = 62
_MOST_HEADER_BYTES = 16 * 1024 - 128
_FRAMING_BYTES = 6  # The most that the encoding adds to one header.


class EnqueueSpan(Protocol):
    """The span of one enqueue."""

    headers: dict[str, str]

    def set_job_id(self, id: str) -> None: ...


def with_trace(headers: dict[str, str], trace: Mapping[str, str]) -> dict[str, str]:
    """Adds as much of a trace context as fits, unless `headers` has a context of its own."""
    if not trace or "traceparent" in headers:
        return headers
    for dropped in (), ("baggage",), ("baggage", "sentry-baggage", "tracestate"):
        merged = {name: text for name, text in trace.items() if name not in dropped} | headers
        size = sum(len(f"{name}{text}".encode(errors="replace")) for name, text in merged.items())
        size += _FRAMING_BYTES * len(merged)
        if len(merged) <= _MOST_HEADERS and size <= _MOST_HEADER_BYTES:
            return merged
    return headers


class AddedHeaders:
    """The headers that the hooks and the tracer give to the jobs of one enqueue."""

    def __init__(self, of_hooks: dict[str, str], trace: Mapping[str, str]) -> None:
        self._of_hooks = of_hooks
        self._trace = trace
        self._usual = with_trace(of_hooks, trace)  # For a job without headers of its own.

    def to_options(self, options: Options) -> dict[str, Any]:
        headers = self._usual
        if own := options.get("headers"):
            own = _native._row_options({"headers": own})["headers"]
            headers = with_trace(self._of_hooks | own, self._trace)
        return {**options, "headers": headers} if headers else dict(options)

    def to_calls(self, calls: list[Call]) -> list[Call]:
        return [(params, self.to_options(options)) for params, options in calls]

    def to_workflow(self, root: WorkflowSpec) -> WorkflowSpec:
        """Returns a copy. A workflow may be deeper than Python's limit for recursion."""
        copies: dict[int, WorkflowSpec] = {}
        for spec in _parts_first(root):
            copies[id(spec)] = WorkflowSpec(
                self.to_options(spec.job),
                [copies[id(part)] for part in spec.parts],
                on_failure=spec.on_failure,
                on_error=None if spec.on_error is None else self.to_options(spec.on_error),
                delay=spec.delay,
                not_before=spec.not_before,
            )
        return copies[id(root)]


def _parts_first(root: WorkflowSpec) -> Iterator[WorkflowSpec]:
    """Yields each object once, after its parts, although it may appear many times in the tree."""
    seen: set[int] = set()
    pending = [(root, False)]
    while pending:
        spec, is_ready = pending.pop()
        if is_ready:
            yield spec
        elif id(spec) not in seen:
            seen.add(id(spec))
            pending += [(spec, True), *((part, False) for part in spec.parts)]


def _count_jobs(root: WorkflowSpec) -> int:
    counts: dict[int, int] = {}
    for spec in _parts_first(root):
        own = 1 + (spec.on_error is not None)
        counts[id(spec)] = own + sum(counts[id(part)] for part in spec.parts)
    return counts[id(root)]


class EnqueueHooks:
    """The `around_enqueue` hooks of one app. The object is false if an enqueue needs no hook."""

    start_span: ClassVar[Callable[[str, int], AbstractContextManager[EnqueueSpan]] | None] = None
    """Set by `headrace.otel`, for all apps."""
    sentry_trace: ClassVar[Callable[[], dict[str, str]] | None] = None
    """Set by `headrace.sentry`, for all apps. Returns the headers of the current trace."""

    def __init__(self) -> None:
        self._hooks: list[Hook] = []

    def __bool__(self) -> bool:
        return bool(self._hooks or EnqueueHooks.start_span or EnqueueHooks.sentry_trace)

    def add(self, function: Callable[..., Any]) -> None:
        hook = Hook("around_enqueue", function, "topic", "count", "headers")
        if hook.is_async:
            raise TypeError("an around_enqueue hook cannot be async, because enqueue() runs it too")
        self._hooks.append(hook)

    def around(self, route: Route) -> Route:
        is_hooked = self._hooks or EnqueueHooks.start_span or EnqueueHooks.sentry_trace
        return _HookedRoute(route, self) if is_hooked else route

    def run(self, topic: str, count: int, add: Callable[[AddedHeaders], T]) -> T:
        """Calls `add`, which stores all of its jobs or none, inside the hooks."""
        with self._entered(topic, count) as call:
            try:
                return call.finish(add(call.headers()))
            except (Invalid, Full) as error:
                if not call.drop_trace(error):
                    raise
            return call.finish(add(call.headers()))

    async def arun(self, topic: str, count: int, add: Callable[[AddedHeaders], Awaitable[T]]) -> T:
        with self._entered(topic, count) as call:
            try:
                return call.finish(await add(call.headers()))
            except (Invalid, Full) as error:
                if not call.drop_trace(error):
                    raise
            return call.finish(await add(call.headers()))

    def for_result(self, workflow: WorkflowSpec) -> WorkflowSpec:
        """Adds the headers to a workflow that a task has returned."""

        def checked(added: AddedHeaders) -> WorkflowSpec:
            copy = added.to_workflow(workflow)
            _native._check_workflow(copy, True)
            return copy

        return self.run(workflow.job["topic"], _count_jobs(workflow), checked) if self else workflow

    @contextmanager
    def _entered(self, topic: str, count: int) -> Iterator[_Call]:
        failure: BaseException | None = None
        with ExitStack() as stack:
            start_span = EnqueueHooks.start_span
            span = None if start_span is None else stack.enter_context(start_span(topic, count))
            headers: dict[str, str] = {}
            for hook in self._hooks:
                hook.enter(stack, topic, count, headers)
            try:
                yield _Call(topic, headers, span)
            except BaseException as error:
                failure = error
                raise
        if failure is not None:  # A hook has swallowed the error, but the caller has no job.
            raise failure


class _Call:
    """One enqueue, after its hooks have been entered."""

    def __init__(self, topic: str, of_hooks: dict[str, str], span: EnqueueSpan | None) -> None:
        self._topic = topic
        self._of_hooks = of_hooks
        self._span = span
        self._trace = {} if span is None else span.headers
        if EnqueueHooks.sentry_trace is not None:
            self._trace = self._trace | EnqueueHooks.sentry_trace()
        self._has_dropped_trace = False

    def headers(self) -> AddedHeaders:
        trace = {} if self._has_dropped_trace else self._trace
        return AddedHeaders(dict(self._of_hooks), trace)

    def drop_trace(self, error: Exception) -> bool:
        """Returns whether the jobs have a trace context, and might fit without that context."""
        is_about_size = reason_of(error) in (BATCH_TOO_LARGE, COMMIT_TOO_LARGE)
        self._has_dropped_trace = is_about_size and bool(self._trace)
        return self._has_dropped_trace

    def finish(self, added: T) -> T:
        """`added` is a job, a list of jobs, an ID or a workflow that has no ID yet."""
        if self._has_dropped_trace:
            from .. import _log  # noqa: PLC0415 - logging is slow to import

            message = "the jobs at %s fit into one commit only without their trace context, so "
            _log.warning("task.trace_dropped", message + "they begin new traces", self._topic)
        job = added[0] if isinstance(added, list) and len(added) == 1 else added
        if self._span is not None and isinstance(id := getattr(job, "id", job), str):
            self._span.set_job_id(id)
        return added


class _HookedRoute(Route):
    """Runs each call of another route inside the hooks."""

    def __init__(self, route: Route, hooks: EnqueueHooks) -> None:
        self._route = route
        self._hooks = hooks

    def add(self, topic: str, params: Params, options: Options) -> JobRef:
        return self._hooks.run(
            topic, 1, lambda added: self._route.add(topic, params, added.to_options(options))
        )

    async def aadd(self, topic: str, params: Params, options: Options) -> JobRef:
        return await self._hooks.arun(
            topic, 1, lambda added: self._route.aadd(topic, params, added.to_options(options))
        )

    def add_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return self._hooks.run(
            topic, len(calls), lambda added: self._route.add_many(topic, added.to_calls(calls))
        )

    async def aadd_many(self, topic: str, calls: list[Call]) -> list[JobRef]:
        return await self._hooks.arun(
            topic, len(calls), lambda added: self._route.aadd_many(topic, added.to_calls(calls))
        )

    def add_workflow(self, workflow: WorkflowSpec) -> JobRef:
        return self._hooks.run(
            workflow.job["topic"],
            _count_jobs(workflow),
            lambda added: self._route.add_workflow(added.to_workflow(workflow)),
        )

    async def aadd_workflow(self, workflow: WorkflowSpec) -> JobRef:
        return await self._hooks.arun(
            workflow.job["topic"],
            _count_jobs(workflow),
            lambda added: self._route.aadd_workflow(added.to_workflow(workflow)),
        )
