"""Headrace for asyncio, with awaitable calls and `async def` handlers.

    import asyncio
    from headrace import aio

    async def main() -> None:
        async with aio.Node(join=["tcp://127.0.0.1:7420"]) as node:

            @node.consumer("text.upper", parallel=100)
            async def upper(job: aio.RunningJob) -> str:
                return job.params["text"].upper()

            await node.run()

    asyncio.run(main())

The classes have the names, arguments and errors of those in `headrace`, which describe them. See
docs/guides/asyncio.md.
"""

from ._client import Client, connect
from ._jobs import JobHandle, Jobs, RunningJob, current_job
from ._node import Node, NodeOptions
from ._outbox import Outbox, Relay, Transaction
from ._queues import Queue, Queues
from ._registration import Registration
from ._replicas import Replicas
from ._schedules import Schedule, Schedules
from ._settings import Settings
from ._subscription import Subscription

__all__ = [
    "Client",
    "JobHandle",
    "Jobs",
    "Node",
    "NodeOptions",
    "Outbox",
    "Queue",
    "Queues",
    "Registration",
    "Relay",
    "Replicas",
    "RunningJob",
    "Schedule",
    "Schedules",
    "Settings",
    "Subscription",
    "Transaction",
    "connect",
    "current_job",
]
