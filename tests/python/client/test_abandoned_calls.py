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


def test_the_search_of_a_killed_client_ends(tmp_path):
    with Daemon("--data", str(tmp_path)) as owner, headrace.Node(join=owner.endpoint) as node:
        node.jobs.add("waits")
        code = f"import headrace; client = headrace.connect({node.endpoint!r})"
        code += "; print(flush=True); input(); client.jobs.count()"
        with Process([sys.executable, "-c", code]) as client:
            client.line()
            owner.pause()
            client.tell("search")
            wait_for(lambda: other_calls(node) == 1)
            client.kill()
            wait_for(lambda: other_calls(node) == 0, timeout=25)  # Any call ends after 30 s.
            owner.resume()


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
