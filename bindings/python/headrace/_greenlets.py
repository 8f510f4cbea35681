# mypy: disable-error-code="import-untyped, import-not-found"
"""Lets gevent's other greenlets run while a call of Headrace waits.

The extension module imports this module when a program that has imported gevent opens a node or a
client. The import wraps each method that waits.

A wrapped call runs on a thread of its own. It cannot switch greenlets inside C++ instead, because a
switch moves the greenlet's stack, to which Headrace's threads have pointers.
"""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any
from weakref import WeakKeyDictionary

from gevent import get_hub, getcurrent, monkey
from gevent._hub_local import get_hub_if_exists
from gevent.event import Event

from . import _headrace
from ._threads import unpatched

_native: Any = _headrace
_Method = Callable[..., Any]

_WAITING_METHODS = {
    "Client": "__exit__ close members metrics on publish request request_all subscribe",
    "JobHandle": "_failing_part _outcomes change info latest result retry stop workflow_counts",
    "Jobs": "add add_workflow change count find get handle parts payload remove retry stop",
    "Node": "__exit__ close hand_over metrics request request_all wait_listener wait_ready",
    "Outbox": "discard drop forward info is_running nudge pause purge_once relay_once remove "
    "replay resume retry rows start stop",
    "Queue": "cancel_move drain info move purge remove resume set suspend",
    "Queues": "__iter__ info resume_node suspend_node",
    "Registration": "unregister",
    "Replicas": "add create dissolve list promote recover remove",
    "RunningJob": "keep parts",
    "Settings": "__bool__ __contains__ __delitem__ __getitem__ __iter__ __len__ __setitem__ get "
    "items keys remove set values",
    "_Items": "commit",
    "_PartPages": "read",
    "_ScheduleCalls": "list move prune remove resume run set show suspend",
}

_start_thread = unpatched("_thread", "start_new_thread")
# The events that a subscription had already taken when their greenlet stopped waiting.
_unread: WeakKeyDictionary[object, deque[object]] = WeakKeyDictionary()


def _hub_to_yield_to() -> Any:
    """Returns the hub of the calling thread, or `None` if a call must stay on this thread.

    A handler stays, because the node recognizes a handler by its thread, as for lending its slot.
    """
    hub = get_hub_if_exists()
    return None if hub is getcurrent() or _native._on_callback_thread() else hub


class _Call:
    """A call on another thread."""

    def __init__(self, hub: Any, function: Callable[[], Any]) -> None:
        self.ended = Event()
        self.value: Any = None
        self._error: BaseException | None = None
        self._interruptible = _native._Interruptible()
        self._watcher = hub.loop.async_()
        self._watcher.start(self._note_end)
        try:
            _start_thread(self._run, (function,))
        except RuntimeError:
            self._watcher.close()
            raise

    def result(self) -> Any:
        try:
            self.ended.wait()
        except BaseException:  # The greenlet was killed, or a gevent.Timeout has expired.
            self._interruptible.interrupt()
            raise
        if self._error is None:
            return self.value
        try:
            raise self._error
        finally:
            self._error = None  # The traceback refers to this object.

    def _run(self, function: Callable[[], Any]) -> None:
        try:
            self.value = self._interruptible.run(function)
        except BaseException as error:
            self._error = error
        self._watcher.send()

    def _note_end(self) -> None:
        self._watcher.close()
        self.ended.set()


def _yielding(method: _Method) -> _Method:
    def call(*args: Any, **keywords: Any) -> Any:
        if (hub := _hub_to_yield_to()) is None:
            return method(*args, **keywords)
        return _Call(hub, functools.partial(method, *args, **keywords)).result()

    return call


def _add_many(method: _Method) -> _Method:
    """Reads the jobs in the caller's greenlet, because a generator may use its connections."""
    add = _yielding(method)

    def call(self: object, jobs: Any, *args: Any, **keywords: Any) -> Any:
        return add(self, list(jobs) if isinstance(jobs, Iterable) else jobs, *args, **keywords)

    return call


def _publish(method: _Method) -> _Method:
    """A node seldom waits for a best-effort event, which takes far less time than a new thread."""
    durable = _yielding(method)

    def call(*args: Any, **keywords: Any) -> Any:
        return (durable if keywords.get("durable") else method)(*args, **keywords)

    return call


def _run_node(method: _Method) -> _Method:
    run = _yielding(method)

    def call(self: object) -> None:
        with suppress(KeyboardInterrupt):
            run(self)

    return call


def _next_event(method: _Method, poll: _Method = _native.Subscription.next) -> _Method:
    """Loses no event if the greenlet stops waiting just when the event arrives."""

    def call(self: object, *args: Any, **keywords: Any) -> Any:
        if unread := _unread.get(self):
            return unread.popleft()
        if (hub := _hub_to_yield_to()) is None:
            return method(self, *args, **keywords)
        with suppress(_native.Closed):
            if (event := poll(self, 0)) is not None:
                return event
        waiting = _Call(hub, functools.partial(method, self, *args, **keywords))
        try:
            return waiting.result()
        except BaseException:
            waiting.ended.wait()
            if waiting.value is not None:
                _unread.setdefault(self, deque()).append(waiting.value)
            raise

    return call


def _future(method: _Method) -> _Method:
    """Keeps the hub alive until the future is done, because a wait would raise `LoopExit`."""

    def call(*args: Any, **keywords: Any) -> Any:
        future = method(*args, **keywords)
        if monkey.is_module_patched("threading"):
            watcher = get_hub().loop.async_()
            watcher.start(watcher.close)
            future.add_done_callback(lambda _: watcher.send())
        return future

    return call


def _wrap(class_name: str, names: str, wrapper: Callable[[_Method], _Method]) -> None:
    owner = getattr(_native, class_name)
    for name in names.split():
        method = getattr(owner, name)
        setattr(owner, name, functools.wraps(method)(wrapper(method)))


for _class_name, _names in _WAITING_METHODS.items():
    _wrap(_class_name, _names, _yielding)
_wrap("Jobs", "add_many", _add_many)
_wrap("Jobs", "submit", _future)
_wrap("JobHandle", "_outcome_future future", _future)
_wrap("Node", "publish", _publish)
_wrap("Node", "run", _run_node)
_wrap("Subscription", "__next__ next", _next_event)
