"""Waits for the result of a job without a thread."""

from __future__ import annotations

import asyncio
from concurrent.futures import Future
from typing import Any

from .. import _failing_jobs
from .._headrace import Error, JobHandle, JobInfo, Timeout
from .._types import Seconds
from ._attempt import Attempt
from ._calls import Deadline, blocking, blocking_within, settled, when_done, without_thread

_UNFINISHED = ("QUEUED", "DELAYED", "ACTIVE")
_SHORTEST_WAIT = 1.0  # A shorter wait is usually a poll, and causes no search for a failing part.


async def job_info(handle: JobHandle, timeout: Seconds = 5.0) -> JobInfo:
    return await without_thread(handle._info_later, handle.info, timeout)


async def failing_job(handle: JobHandle) -> JobInfo | None:
    """Returns a failing part of the job's workflow, or else the job, or `None` after an error."""
    try:
        info = await job_info(handle, 1.0)
        return (info.parts and await blocking(handle._failing_part, info)) or info
    except Error:
        return None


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

    async def log_first_failure() -> None:
        pause = _failing_jobs.LOOK_EVERY
        while not (
            _failing_jobs.may_look() and _failing_jobs.report(handle, await failing_job(handle))
        ):
            await asyncio.sleep(pause)
            pause = _failing_jobs.next_pause(pause)

    def observe() -> None:
        observers.append(asyncio.ensure_future(log_first_failure()))

    deadline = Deadline(timeout)
    future = future or handle.future()
    done = when_done(future)
    observers: list[asyncio.TimerHandle | asyncio.Future[None]] = []
    if timeout is None:
        observers.append(asyncio.get_running_loop().call_later(_failing_jobs.LOOK_EVERY, observe))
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
        state = "" if info is None else f" and is still {info._describe_unfinished()}"
        if info is not None and info.parts and deadline.seconds >= _SHORTEST_WAIT:
            state += _failing_jobs.name(await blocking(handle._failing_part, info))
        raise Timeout(f"job {handle.id} did not finish in time{state}")
    finally:
        for observer in observers:
            observer.cancel()
        done.cancel()
        future.cancel()
