"""The async form of the client."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from .. import _connect, _headrace
from .._types import Seconds
from ._calls import Deadline, blocking, settled, start_thread
from ._common import Common
from ._events import ClientEvents

if TYPE_CHECKING:
    from typing_extensions import Self


class Client(Common, ClientEvents):
    """The async form of `headrace.Client`, which `connect()` returns.

    A client belongs to no loop, so you can create it at import time.
    """

    _sync: _headrace.Client

    def __init__(self, sync: _headrace.Client) -> None:
        self._sync = sync

    def __repr__(self) -> str:
        return f"<headrace.aio.Client {self.endpoint}>"

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self, drain: Seconds = 5.0) -> None:
        """Closes the connection like `headrace.Client.close()`, without blocking the loop."""
        deadline = Deadline(drain, "drain")
        try:
            await self._close_events(deadline.left())
        finally:
            closed = start_thread(self._sync.close, deadline.left())
        await settled(closed)

    async def members(self, timeout: Seconds = 5.0) -> list[_headrace.Member]:
        """Returns the members of the cluster that the node knows."""
        return await blocking(self._sync.members, timeout)


def connect(
    node: str | Sequence[str] | None = None,
    *,
    cluster: str | None = None,
    credential: str | os.PathLike[str] | None = None,
    migrate: bool = False,
    insecure: bool = False,
    timeout: Seconds | None = None,
    owner: str | None = None,
) -> Client:
    """Returns an async client, with the arguments of `headrace.connect()`.

    The client connects at its first use, so this call is not awaited.
    """
    return Client(
        _connect.connect(
            node,
            cluster=cluster,
            credential=credential,
            migrate=migrate,
            insecure=insecure,
            timeout=timeout,
            owner=owner,
        )
    )
