"""Applies the option `retry_on` to the exception that ends an attempt."""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from .._failure import NotRetried, is_excluded, is_interrupted_wait
from .._headrace import RunningJob
from .._outcome import Cancel, GiveUp, HandBack, Retry, deciding, members

Function = Callable[..., Any]


class RetryFilter:
    """Runs an attempt with its hooks, and raises `NotRetried` for an exception that is not listed.

    The hooks therefore see the task's own exception, and their exceptions are filtered too. As
    for `TaskRunner`, every job needs a context of its own.
    """

    def __init__(self, classes: tuple[type[BaseException], ...]) -> None:
        self._classes = classes

    def call(
        self, attempt: Callable[[Function, RunningJob], Any], function: Function, job: RunningJob
    ) -> Any:
        is_excluded.set(partial(self._excludes, job))
        try:
            return attempt(function, job)
        except BaseException as exception:
            self._raise_if_excluded(job, exception)
            raise

    async def acall(
        self,
        attempt: Callable[[Function, RunningJob], Awaitable[Any]],
        function: Function,
        job: RunningJob,
    ) -> Any:
        is_excluded.set(partial(self._excludes, job))
        try:
            return await attempt(function, job)
        except BaseException as exception:
            self._raise_if_excluded(job, exception)
            raise

    def _raise_if_excluded(self, job: RunningJob, exception: BaseException) -> None:
        if self._excludes(job, deciding(exception)):
            raise NotRetried(exception) from exception

    def _excludes(self, job: RunningJob, cause: BaseException) -> bool:
        """A group is excluded if one of its members is."""
        reason = job._stop_reason
        if reason == "time_limit" or is_interrupted_wait(cause, reason):
            return False
        cancelled = getattr(sys.modules.get("asyncio"), "CancelledError", ())
        # These exceptions choose an outcome themselves, or do not come from the task.
        others = Cancel, GiveUp, HandBack, Retry, KeyboardInterrupt, GeneratorExit, cancelled
        return not isinstance(cause, self._classes) and not all(
            isinstance(member, (self._classes, others)) for member in members(cause)
        )
