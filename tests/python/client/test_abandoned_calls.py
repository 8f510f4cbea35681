"""A node drops the reads of a caller that has given up or gone."""

import asyncio
import sys

import headrace
import headrace.aio
import pytest
from processes import DEADLINE, Daemon, Process
from waiting import wait_for


def other_calls(node):
    return node.metrics()["headrace_calls_pending"].value - 1


def test_the_waits_of_a_killed_client_end(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        code = f"import headrace; c = headrace.connect({node.endpoint!r})"
        code += "; job = c.jobs.add('waits'); print(flush=True); job.future().result()"
        with Process([sys.executable, "-c", code]) as client:
            client.line()
            wait_for(lambda: other_calls(node) == 1)
            client.kill()
            wait_for(lambda: other_calls(node) == 0)


@pytest.mark.parametrize("call", ["count", "payload"])
def test_a_cancelled_read_ends_at_the_node(tmp_path, call):
    async def cancel_read(daemon):
        async with headrace.aio.Node(join=daemon.endpoint) as node:
            job = await node.jobs.add("waits")
            daemon.pause()
            arguments = [job.id] if call == "payload" else []
            read = asyncio.create_task(getattr(node.jobs, call)(*arguments, timeout=10 * DEADLINE))
            await asyncio.to_thread(wait_for, lambda: other_calls(node._sync) == 1)
            read.cancel()
            await asyncio.to_thread(wait_for, lambda: other_calls(node._sync) == 0)
            daemon.resume()

    with Daemon("--data", str(tmp_path)) as daemon:
        asyncio.run(cancel_read(daemon))
