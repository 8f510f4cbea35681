"""Runs one attempt at a job as an asyncio task."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from .._headrace import Closed, Full, JobInfo, RunningJob
from .._job_context import running
from .._outcome import deciding
from .._types import Seconds
from ._calls import Deadline, release, start_task

if TYPE_CHECKING:
    from .._headrace import _JobInbox

Handler = Callable[[RunningJob], Awaitable[object]]

_CANCELLING_REASONS = ("stopped", "lost", "time_limit")
_BEFORE_LENDING = 0.01  # A quick job finishes before the slot is worth lending.
_BEFORE_LENDING_AGAIN = 0.001  # The handler's next job may be waiting for the slot, too.
_LEND_AGAIN = 1.0
_FIRST_PAUSE, _LONGEST_PAUSE = 0.005, 0.2  # While a cancelled handler's work goes on.

work_checks: list[Callable[[RunningJob], bool]] = []
"""In a worker's child, each function tells whether work that a job has started still runs."""

_handled: ContextVar[RunningJob | None] = ContextVar("headrace_async_job", default=None)
_unfinished: dict[RunningJob, Attempt] = {}


class Slots:
    """Counts the handlers of one consumer that run, without those that wait for another job.

    The node starts only as many jobs as there are slots. But it cannot hold back a handler whose
    wait has ended, so that handler queues here.
    """

    def __init__(self, parallel: int) -> None:
        self.free = parallel
        self._waiters: deque[asyncio.Future[None]] = deque()

    async def until_free(self) -> None:
        while self.free <= 0:
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.append(waiter)
            try:
                await waiter
            except asyncio.CancelledError:
                self.wake()  # The free slot may have been meant for this waiter.
                raise

    def wake(self) -> None:
        while self._waiters and self.free > 0:
            waiter = self._waiters.popleft()
            if not waiter.done():
                waiter.set_result(None)
                return


class Runner:
    """The state that the attempts on one loop share."""

    def __init__(self, inbox: _JobInbox, loop: asyncio.AbstractEventLoop) -> None:
        self.inbox = inbox
        self.loop = loop
        self.attempts: dict[int, Attempt] = {}
        # Done when no attempt may go on. The end of asyncio.run() cancels it.
        self.ended: asyncio.Future[None] = loop.create_future()


class Attempt:
    """An attempt whose handler is a coroutine. Only the loop's thread uses it."""

    # Few attempts need the following members, so an instance creates them on demand.
    program_marks: list[range] | None = None  # See _worker/programs.py.
    _cancelled_for: str | None = None
    _finished = False
    _has_slot = False
    _lent = False
    _news: asyncio.Future[None] | None = None
    _waits: dict[asyncio.Future[None], str] | None = None  # The IDs of the awaited jobs.

    def __init__(
        self, runner: Runner, ticket: int, job: RunningJob, handler: Handler, slots: Slots
    ) -> None:
        self.runner = runner
        self.job = job
        self._ticket = ticket
        self._slots = slots
        runner.attempts[ticket] = _unfinished[job] = self
        self.task = start_task(runner.loop, self._run, handler)
        self.task.add_done_callback(self._never_started)

    @staticmethod
    def current() -> Attempt | None:
        """Returns the unfinished attempt that the calling code belongs to."""
        # A task of an App runs in a context of its own.
        of_task = running.get()
        job = _handled.get() if of_task is None else of_task[0]
        attempt = None if job is None else _unfinished.get(job)
        if attempt is None:
            return None
        # A handler's context also reaches threads, which may run loops of their own.
        return attempt if attempt.runner.loop is asyncio._get_running_loop() else None

    def cancel(self, reason: str) -> None:
        """Cancels the handler, once for each reason, so that its clean-up is not interrupted."""
        if reason != self._cancelled_for:
            self._cancelled_for = reason
            _ = self.job.stopping  # A handler that suppresses its cancellation has seen the stop.
            self.task.cancel(reason)

    def forget(self) -> None:
        """Drops the references to an attempt that has finished, or whose loop has closed."""
        self.runner.attempts.pop(self._ticket, None)
        _unfinished.pop(self.job, None)

    def on_news(self) -> None:
        """Acts on a new stop reason, a stored checkpoint or a refused wait."""
        if self._waits and (refused := self.runner.inbox.news(self._ticket)[3]):
            for waiter, id in self._waits.items():
                if id == refused[0] and not waiter.done():
                    waiter.set_exception(refused[1])
        self._wake_keepers()
        reason = self.job._stop_reason
        if reason in _CANCELLING_REASONS:
            self.cancel(reason)

    async def keep(self, name: str, value: Any, timeout: Seconds) -> bool:
        """Saves a checkpoint like `RunningJob.keep()`."""
        deadline = Deadline(timeout)
        if self.job.keep(name, value, 0):
            return True
        checkpoint, confirmed, over, _ = self.runner.inbox.news(self._ticket)
        while not self._finished:
            if confirmed >= checkpoint > 0:
                return True
            if over:
                break
            self._news = self._news or self.runner.loop.create_future()
            if not await deadline.wait(self._news):
                return False
            _, confirmed, over, _ = self.runner.inbox.news(self._ticket)
        raise Closed(f"this attempt at job {self.job.id} is over")

    async def lend_slot(
        self,
        id: str,
        done: asyncio.Future[None],
        deadline: Deadline,
        info: Callable[[], Awaitable[JobInfo | None]],
    ) -> None:
        """Waits for `done`, the end of the job `id`, while another job uses this handler's slot."""
        patience = _BEFORE_LENDING if self._waits is None else _BEFORE_LENDING_AGAIN
        if await deadline.wait(done, patience) or deadline.left() == 0:
            return
        if self._waits is None:
            self._waits = {}
        waits = self._waits
        waits[done] = id
        try:
            await self._wait_lending(done, deadline, info)
        finally:
            was_announced = next(iter(waits)) is done
            del waits[done]
            if not waits:
                self.runner.inbox.wait_for(self._ticket, None)
                self._lent = False
            elif was_announced:
                with suppress(Full):
                    self._announce()
            # A cancelled handler goes on at once, even if that exceeds `parallel` for a moment.
            if not done.done() and deadline.left() > 0:
                self._take_slot()
        try:
            if not self._lent and not self._has_slot:
                await self._slots.until_free()
        finally:
            self._take_slot()

    async def _wait_lending(
        self,
        done: asyncio.Future[None],
        deadline: Deadline,
        info: Callable[[], Awaitable[JobInfo | None]],
    ) -> None:
        first = True
        while not self._lent:
            try:
                self._announce()
                break
            except Full:
                # Other nodes get one round in which to take the awaited job.
                awaited = None if first else await info()
                if awaited is not None and self.runner.inbox.blocks(self._ticket, awaited):
                    raise
            first = False
            if await deadline.wait(done, _LEND_AGAIN) or deadline.left() == 0:
                return
        await deadline.wait(done)

    def _announce(self) -> None:
        """Lends the slot. The owner node follows one wait of a job, so it gets the oldest."""
        assert self._waits
        self.runner.inbox.wait_for(self._ticket, next(iter(self._waits.values())))
        self._lent = True
        self._give_slot()

    def _take_slot(self) -> None:
        if not (self._has_slot or self._lent or self._finished):
            self._has_slot = True
            self._slots.free -= 1
        self._slots.wake()

    def _give_slot(self) -> None:
        if self._has_slot:
            self._has_slot = False
            self._slots.free += 1
            self._slots.wake()

    def _wake_keepers(self) -> None:
        if self._news is not None:
            release(self._news)
            self._news = None

    async def _run(self, handler: Handler) -> None:
        self.task.remove_done_callback(self._never_started)
        _handled.set(self.job)
        inbox = self.runner.inbox
        try:
            if self._slots.free <= 0:
                await self._slots.until_free()
            self._take_slot()
            if not self.job._may_begin():
                inbox.fail(self._ticket, None)
                return
            result = await handler(self.job)
        except BaseException as error:
            cause = deciding(error)
            if isinstance(cause, KeyboardInterrupt | GeneratorExit):
                inbox.fail(self._ticket, None)
                # The loop raises it too, so asyncio need not log it as never retrieved.
                self.task.add_done_callback(lambda task: task.exception())
                raise cause from cause.__cause__
            # The node knows the stop reason, and turns a requeue into the matching outcome. Any
            # other cancellation is the handler's own failure.
            by_headrace = self._cancelled_for is not None or self.runner.ended.done()
            is_requeued = by_headrace and isinstance(cause, asyncio.CancelledError)
            await self.outlast_work()
            self._log_time_limit(error)
            inbox.fail(self._ticket, None if is_requeued else error)
        else:
            if self.job._stop_reason is not None:
                await self.outlast_work()
                self._log_time_limit(None)
            inbox.succeed(self._ticket, result)
        finally:
            self._finish()

    async def outlast_work(self) -> None:
        """Keeps a cancelled attempt open while its threads or programs run.

        The job thus keeps its slot and its ordering key, and the node can kill the work.
        """
        runner, job, pause = self.runner, self.job, _FIRST_PAUSE
        is_cancelled = job._stop_reason in _CANCELLING_REASONS
        if not is_cancelled and not runner.inbox.is_kill_ordered(self._ticket):
            return
        while not runner.ended.done() and any(runs(job) for runs in work_checks):
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(pause)
            pause = min(2 * pause, _LONGEST_PAUSE)

    def _log_time_limit(self, exception: BaseException | None) -> None:
        """The traceback of the cancellation shows where the handler was waiting."""
        job = self.job
        if job._stop_reason == "time_limit" and job.is_last_attempt:
            from .. import _failure  # noqa: PLC0415 - logging is slow to import

            if _failure.in_worker:
                _failure.log_final(
                    job.id, job.topic, "it ran longer than its time limit", exception, job.headers
                )

    def _never_started(self, _: object) -> None:
        self._log_time_limit(None)  # The limit can pass while another handler blocks the loop.
        self.runner.inbox.fail(self._ticket, None)
        self._finish()

    def _finish(self) -> None:
        self._finished = True
        self.forget()
        if not self.runner.loop.is_closed():
            self._give_slot()
            self._wake_keepers()
