"""Copies the contents of an event at the call.

A coroutine runs only when it is awaited. By then, the program may have reused its buffer or dict.
"""

from __future__ import annotations

import asyncio
import inspect
import sys
from collections.abc import Callable
from functools import wraps
from typing import Any, TypeVar, cast

from .. import _headrace
from .._headrace import Error, Loan

_Method = TypeVar("_Method", bound=Callable[..., Any])
_snapshot_params = vars(_headrace)["_snapshot_params"]
_snapshot_payload = vars(_headrace)["_snapshot_payload"]


def snapshots_contents(*, uses_loans: bool = False) -> Callable[[_Method], _Method]:
    """Decorates an `async def` method whose arguments begin like those of `publish()`."""

    def decorate(method: _Method) -> _Method:
        timeout = inspect.signature(method).parameters["timeout"].default

        @wraps(method)
        def call(
            self: Any,
            topic: Any,
            params: Any = None,
            payload: Any = b"",
            timeout: Any = timeout,
            headers: Any = None,
            **options: Any,
        ) -> Any:
            if params is None and headers is None and type(payload) is bytes and not options:
                return method(self, topic, None, payload, timeout)
            try:
                if params is not None:
                    params = _snapshot_params(params)
                if isinstance(headers, dict):
                    headers = headers.copy()
                if type(payload) is not bytes and not (uses_loans and type(payload) is Loan):
                    # Such events would keep memory of the pool that no other node reads.
                    stays = options.get("local") or options.get("retain")
                    payload = _snapshot_payload(
                        payload, self._sync if uses_loans and not stays else None
                    )
            except Error:
                pass  # The method raises the error when it is awaited.
            return method(self, topic, params, payload, timeout, headers, **options)

        if sys.version_info >= (3, 12):
            inspect.markcoroutinefunction(call)
        else:
            vars(call)["_is_coroutine"] = vars(asyncio.coroutines)["_is_coroutine"]
        return cast(_Method, call)

    return decorate
