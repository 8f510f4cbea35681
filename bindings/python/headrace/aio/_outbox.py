"""The async forms of `Outbox`, `Transaction` and `Relay`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .. import _durable, _headrace
from ._calls import forwarded, pooled, settled, start_thread

if TYPE_CHECKING:
    from typing_extensions import Self

    from .. import _relay


class Outbox:
    """The async form of `headrace.Outbox`."""

    def __init__(self, sync: _headrace.Outbox) -> None:
        self._sync = sync

    info = pooled(_headrace.Outbox.info)
    rows = pooled(_headrace.Outbox.rows)
    retry = pooled(_headrace.Outbox.retry)
    discard = pooled(_headrace.Outbox.discard)
    drop = pooled(_headrace.Outbox.drop)
    forward = pooled(_headrace.Outbox.forward)
    replay = pooled(_headrace.Outbox.replay)
    pause = pooled(_headrace.Outbox.pause)
    resume = pooled(_headrace.Outbox.resume)
    remove = pooled(_headrace.Outbox.remove)
    relay_once = pooled(_headrace.Outbox.relay_once)
    purge_once = pooled(_headrace.Outbox.purge_once)
    nudge = pooled(_headrace.Outbox.nudge)
    stop = pooled(_headrace.Outbox.stop)
    start = pooled(_headrace.Outbox.start)
    is_running = pooled(_headrace.Outbox.is_running)


class Transaction:
    """A `headrace.Transaction` for `async with`. Only `commit()` is awaited."""

    def __init__(self, sync: _durable.Transaction) -> None:
        self._sync = sync

    async def __aenter__(self) -> Self:
        self._sync.__enter__()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        try:
            if kind is None and self._sync._open:
                await self.commit()
        except BaseException as error:
            kind = type(error)
            raise
        finally:
            self._sync.__exit__(kind)

    @property
    def jobs(self) -> Self:
        """The transaction itself, so that `tx.jobs.add()` reads like `node.jobs.add()`."""
        return self

    publish = forwarded(_durable.Transaction.publish)
    add = forwarded(_durable.Transaction.add)
    add_workflow = forwarded(_durable.Transaction.add_workflow)
    commit = pooled(_durable.Transaction.commit)


class Relay:
    """The async form of `headrace.outbox.Relay`. The relay runs on a thread of its own."""

    def __init__(self, sync: _relay.Relay) -> None:
        self._sync = sync

    async def __aenter__(self) -> Self:
        return await self.start()

    async def __aexit__(self, *_: object) -> None:
        await self.stop()

    @property
    def is_running(self) -> bool:
        return self._sync.is_running

    async def start(self) -> Self:
        """Starts the relay unless it is running, and returns the relay."""
        await settled(start_thread(self._sync.start))
        return self

    async def stop(self) -> None:
        """Stops the relay so that another can take over, waiting up to 5 s for its batch."""
        await settled(start_thread(self._sync.stop))

    async def once(self) -> int:
        """Relays the pending rows like `headrace.outbox.Relay.once()`."""
        return await settled(start_thread(self._sync.once))
