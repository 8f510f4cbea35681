"""The async form of `Replicas`."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from functools import wraps
from typing import Any, Concatenate, ParamSpec, TypeVar

from .. import _headrace
from ._calls import pooled, settled, start_thread

P = ParamSpec("P")
T = TypeVar("T")


def _threaded(
    method: Callable[Concatenate[Any, P], T],
) -> Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]:
    """Like `pooled()`, for a call that may take minutes and so gets a thread of its own."""

    @wraps(method, assigned=("__name__", "__doc__"))
    async def call(self: Any, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await settled(start_thread(method, self._sync, *args, **kwargs))

    return call


class Replicas:
    """The async form of `headrace.Replicas`. Cancelling a call does not stop its change."""

    def __init__(self, sync: _headrace.Replicas) -> None:
        self._sync = sync

    create = _threaded(_headrace.Replicas.create)
    list = pooled(_headrace.Replicas.list)
    add = _threaded(_headrace.Replicas.add)
    remove = _threaded(_headrace.Replicas.remove)
    promote = _threaded(_headrace.Replicas.promote)
    recover = _threaded(_headrace.Replicas.recover)
    dissolve = _threaded(_headrace.Replicas.dissolve)
