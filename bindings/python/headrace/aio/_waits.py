"""Waits for the result of a job without a thread."""

from __future__ import annotations

from concurrent.futures import Future
from typing import Any

from .._headrace import Error, JobHandle, JobInfo, Timeout
from .._types import Seconds
from ._attempt import Attempt
from ._calls import Deadline, blocking_within, settled, when_done, without_thread

_UNFINISHED = ("QUEUED", "DELAYED", "ACTIVE")


async def job_info(handle: JobHandle, timeout: Seconds = 5.0) -> JobInfo:
    return await without_thread(handle._info_later, handle.info, timeout)


async def job_outcomes(
    handles: list[JobHandle], seconds: float, poll: object = None
) -> dict[int, Any]:
    """The async form of `JobHandle._outcomes()`."""
    read = handles[0]._outcomes
    return await blocking_within(2 * seconds, lambda: read(handles, seconds, poll)) or {}


async def job_result(
    handle: JobHandle, timeout: Seconds | None = None, future: Future[Any] | None = None
) -> Any:
    """Waits like `JobHandle.result()`. In a job handler, the wait lends the handler's slot.

    `future` replaces `handle.future()`.
    """

    async def info_if_known() -> JobInfo | None:
        try:
            return await job_info(handle, 0)
        except Error:
            return None

    deadline = Deadline(timeout)
    future = future or handle.future()
    done = when_done(future)
    try:
        if attempt := Attempt.current():
            await attempt.lend_slot(handle.id, done, deadline, info_if_known)
        elif timeout is None:
            await done
        else:
            await deadline.wait(done)
        if done.done():
            done.result()  # Raises if the owner node has refused the wait.
            return future.result()
        # A short timeout may have passed before the first answer, although the job has finished.
        info = await info_if_known()
        if info is not None and info.state not in _UNFINISHED:
            return await settled(future)
        why = f": {info.why}" if info is not None and info.why else ""
        raise Timeout(f"job {handle.id} did not finish in time{why}")
    finally:
        done.cancel()
        future.cancel()
