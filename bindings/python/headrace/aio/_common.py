"""The parts that an async node and an async client share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .._reports import Metric
from .._types import Seconds
from ._calls import blocking
from ._jobs import Jobs
from ._outbox import Outbox, Transaction
from ._queues import Queues
from ._replicas import Replicas
from ._schedules import Schedules
from ._settings import Settings

if TYPE_CHECKING:
    from .. import _headrace


class Common:
    """Wraps the parts of a synchronous node or client."""

    _sync: _headrace.Node | _headrace.Client

    @property
    def endpoint(self) -> str:
        """The endpoint of the node."""
        return self._sync.endpoint

    @property
    def jobs(self) -> Jobs:
        """Adds, finds and changes jobs."""
        return Jobs(self._sync)

    @property
    def queues(self) -> Queues:
        """The job queues of the cluster."""
        return Queues(self._sync.queues)

    @property
    def replicas(self) -> Replicas:
        """The replica sets of the cluster."""
        return Replicas(self._sync.replicas)

    @property
    def schedules(self) -> Schedules:
        """The schedules of the cluster."""
        return Schedules(self._sync.schedules)

    @property
    def settings(self) -> Settings:
        """The cluster settings."""
        return Settings(self._sync.settings)

    @property
    def outbox(self) -> Outbox:
        """The durable events that the node stores."""
        return Outbox(self._sync.outbox)

    def transaction(self) -> Transaction:
        """Starts a transaction for `async with`, or raises `Invalid` inside another one."""
        return Transaction(self._sync.transaction())

    async def metrics(self, node: str | None = None, timeout: Seconds = 5.0) -> dict[str, Metric]:
        """Returns counters and gauges like `headrace.Node.metrics()`."""
        return await blocking(self._sync.metrics, node, timeout)
