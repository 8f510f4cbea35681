"""Finds the calls that async jobs have left behind in thread pools, as by `asyncio.to_thread()`.

Cancelling a coroutine does not end such a call. A call that hangs occupies its thread until the
process ends, and a pool has few threads.
"""

from __future__ import annotations

import dataclasses
import functools
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from .._headrace import RunningJob
from .._job_context import running
from ..aio._attempt import work_checks

_IN_FULL_POOL = 30.0  # A call that was cancelled before its time limit may only be slow.


@dataclasses.dataclass
class _Call:
    job: RunningJob
    pool: ThreadPoolExecutor
    is_cancelled: bool = False
    left_at: float | None = None


class PoolCalls:
    """Follows the calls that jobs submit to any `ThreadPoolExecutor` of this process."""

    def __init__(self) -> None:
        self._calls: dict[Future[Any], _Call] = {}
        submit: Callable[..., Future[Any]] = ThreadPoolExecutor.submit

        @functools.wraps(submit)
        def submit_and_follow(pool: ThreadPoolExecutor, /, *args: Any, **keywords: Any) -> Any:
            future = submit(pool, *args, **keywords)
            if (current := running.get()) is not None:
                self._follow(future, _Call(current[0], pool))
            return future

        ThreadPoolExecutor.submit = submit_and_follow  # type: ignore[method-assign, assignment]
        work_checks.append(lambda job: any(call.job is job for call in self._calls.copy().values()))

    def find_hung_job(self) -> RunningJob | None:
        """Returns a job because of whose call the process must be replaced. Call it regularly."""
        now = time.monotonic()
        left = [
            call
            for future, call in self._calls.copy().items()
            if call.is_cancelled and future.running()
        ]
        occupied: Counter[ThreadPoolExecutor] = Counter()
        for call in left:
            call.left_at = call.left_at or now
            if call.job._stop_reason == "time_limit" or now - call.left_at >= _IN_FULL_POOL:
                occupied[call.pool] += 1
                if occupied[call.pool] >= call.pool._max_workers:
                    return call.job
        return None

    def _follow(self, future: Future[Any], call: _Call) -> None:
        def cancel() -> bool:
            """A future that is running refuses its cancellation, and does not record it."""
            call.is_cancelled = True
            return Future.cancel(future)

        self._calls[future] = call
        vars(future)["cancel"] = cancel
        future.add_done_callback(self._forget)

    def _forget(self, future: Future[Any]) -> None:
        del self._calls[future], vars(future)["cancel"]
