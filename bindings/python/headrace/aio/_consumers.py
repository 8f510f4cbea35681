"""Runs `async def` job handlers on an asyncio loop, without a thread for each slot."""

from __future__ import annotations

import asyncio
import itertools
import threading
import weakref
from contextlib import suppress
from contextvars import Context

from .._headrace import Closed, Consumer, Node, _JobInbox
from ._attempt import Attempt, Handler, Runner, Slots
from ._calls import release, start_task

_CLEAN_UP_WITHIN = 3.0


class AsyncConsumers:
    """The consumers of a synchronous node whose handlers run on `loop`.

    Each attempt is a task with an empty `contextvars` context. The stop reasons `"stopped"`,
    `"lost"` and `"time_limit"` cancel the task. When `asyncio.run()` ends or the loop closes, the
    consumers stop and their jobs are requeued.

    Any thread may create the object and call `consume()`. The other methods run on the loop.
    """

    def __init__(self, node: Node, loop: asyncio.AbstractEventLoop) -> None:
        self._node = node
        self._loop = loop
        self._lock = threading.Lock()
        self._runner: Runner | None = None
        self._guard: asyncio.Task[None] | None = None
        # By the tag that their jobs carry. A stopped consumer stays until its last job has ended.
        self._consumers: dict[int, tuple[Consumer, Handler, Slots]] = {}
        self._tags = itertools.count()
        self._stopped = False

    def consume(
        self,
        topics: str | list[str],
        handler: Handler,
        parallel: int = 1,
        hwm: int | None = None,
        lwm: int | None = None,
    ) -> Consumer:
        """Awaits `handler(job)` for each job, with the arguments of `Node.consume()`."""
        with self._lock:
            if self._stopped or self._loop.is_closed():
                raise Closed("cannot consume jobs, because the node or its event loop has closed")
            if self._runner is None:
                self._runner = Runner(_JobInbox(), self._loop)
                self._loop.call_soon_threadsafe(self._attach, self._runner, context=Context())
            tag = next(self._tags)
            consumer = self._node._consume_into(self._runner.inbox, tag, topics, parallel, hwm, lwm)
            self._consumers[tag] = consumer, handler, Slots(parallel)
            return consumer

    def is_calling(self) -> bool:
        """Returns whether the calling code is a handler of these consumers."""
        attempt = Attempt.current()
        return attempt is not None and attempt.runner is self._runner

    async def drain(self, timeout: float) -> None:
        """Stops the consumers, sets `job.stopping`, and waits for the handlers.

        After `timeout` it cancels the handlers, whose jobs are requeued, and waits up to 3 s for
        their clean-up.
        """
        self._stop()
        runner = self._runner
        if runner is None or runner.ended.done():
            return
        end = self._loop.time() + timeout
        Context().run(self._deliver, runner)
        while runner.attempts and (left := end - self._loop.time()) > 0:
            await asyncio.wait([one.task for one in runner.attempts.values()], timeout=left)
        await self._cancel_handlers(runner)

    def close(self) -> None:
        """Stops the consumers, and requeues their jobs without waiting for the handlers."""
        self._stop()
        runner = self._runner
        if runner is None:
            return
        if not self._loop.is_closed():
            self._loop.remove_reader(runner.inbox.fileno())
            release(runner.ended)
        runner.inbox.close()
        self._consumers.clear()

    def _stop(self) -> None:
        with self._lock:
            self._stopped = True
        for consumer, _, _ in list(self._consumers.values()):
            with suppress(Closed):  # The process is a forked child.
                consumer._interrupt()

    def _attach(self, runner: Runner) -> None:
        if runner.ended.done():
            return

        def read() -> None:
            self._deliver(runner)

        # Tasks copy the reader's context, which is empty.
        self._loop.add_reader(runner.inbox.fileno(), read)
        # A loop does not report that it closes, but it then drops its readers.
        weakref.finalize(read, self._abandon, runner).atexit = False
        self._guard = start_task(self._loop, self._await_end, runner, name="headrace-consumers")

    def _abandon(self, runner: Runner) -> None:
        if self._loop.is_closed():
            self.close()
            for attempt in list(runner.attempts.values()):
                attempt.forget()

    def _deliver(self, runner: Runner) -> None:
        with self._lock:  # A job can arrive before consume() has recorded the job's consumer.
            jobs, news, ended = runner.inbox.take()
        for ticket, tag, job in jobs:
            if self._stopped or runner.ended.done():
                runner.inbox.fail(ticket, None)
            else:
                Attempt(runner, ticket, job, *self._consumers[tag][1:])
        for ticket in news:
            if attempt := runner.attempts.get(ticket):
                attempt.on_news()
        for tag in ended:
            self._consumers.pop(tag, None)  # The tag of a refused consume() has no entry.

    async def _await_end(self, runner: Runner) -> None:
        try:
            await runner.ended
        except asyncio.CancelledError:
            # The program is cancelling all tasks, so the handlers are already cleaning up.
            self._stop()
            if runner.attempts:
                tasks = [attempt.task for attempt in runner.attempts.values()]
                await asyncio.wait(tasks, timeout=_CLEAN_UP_WITHIN)
            self.close()
            raise

    async def _cancel_handlers(self, runner: Runner) -> None:
        attempts = list(runner.attempts.values())
        for attempt in attempts:
            attempt.cancel("closing")
        if attempts:
            await asyncio.wait([attempt.task for attempt in attempts], timeout=_CLEAN_UP_WITHIN)
