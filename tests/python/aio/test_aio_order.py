"""Calls that run at once keep their order, also when the node or client has no room for them."""

from __future__ import annotations

import asyncio
import sys
import time
from contextlib import asynccontextmanager

import headrace
import pytest
from aio_support import eventually, on_loop
from headrace import aio
from processes import Process

LARGE = bytes(8 << 20)  # A client has room for eight of these, and a node for 32.
NODE = """
import sys, headrace
with headrace.Node(data=sys.argv[1]) as node:
    print(node.endpoint, flush=True)
    node.run()
"""


def payload(n):
    """A small call would still find room when a large call before it does not."""
    return LARGE if n % 2 else b""


@asynccontextmanager
async def opened(kind, folder):
    async with aio.Node(data=folder) as node, aio.connect(node.endpoint) as client:
        yield node, node if kind == "node" else client


@pytest.mark.parametrize(
    ("kind", "calls"), [("client", 24), pytest.param("node", 80, marks=pytest.mark.long)]
)
@on_loop
async def test_gathered_adds_run_in_the_order_of_the_calls(tmp_path, kind, calls):
    ran = []
    async with opened(kind, tmp_path) as (node, api):

        def add(n):
            job = {"topic": "append", "params": {"n": n}, "payload": payload(n), "key": "file"}
            return api.jobs.add(**job) if n % 3 else api.jobs.add_many([job])

        await asyncio.gather(*map(add, range(calls)))
        node.consume("append", lambda job: ran.append(job.params["n"]))
        await eventually(lambda: len(ran) == calls)
    assert ran == list(range(calls))


@pytest.mark.parametrize(
    ("kind", "durable"),
    [("node", False), ("client", False), pytest.param("client", True, marks=pytest.mark.ci)],
)
@on_loop
async def test_gathered_events_arrive_in_the_order_of_the_calls(tmp_path, kind, durable):
    calls, seen = 24, []
    async with opened(kind, tmp_path) as (node, api):
        options = {"durable": "log"} if durable else {}
        await node.register("line", lambda event: seen.append(event.params["n"]), **options)
        publish = api.publish_durable if durable else api.publish
        await asyncio.gather(*(publish("line", {"n": n}, payload(n), 30) for n in range(calls)))
        await eventually(lambda: len(seen) == calls)
    assert seen == list(range(calls))


@pytest.mark.slow
@on_loop
async def test_gathered_tasks_wait_behind_earlier_calls(tmp_path):
    ran = []
    async with aio.Node(data=tmp_path) as node:
        app = headrace.App("order", node=node.endpoint)

        @app.task(key="file")
        def append(n: int, text: bytes) -> None:
            ran.append(n)

        with app.client:
            calls = range(200)
            await asyncio.gather(*(append.aenqueue(n, bytes(n % 2 * 900_000)) for n in calls))
        node.consume(append.topic, append.run_job)
        await eventually(lambda: len(ran) == len(calls))
    assert ran == list(calls)


@pytest.mark.slow
@on_loop
async def test_a_call_that_waits_for_room_can_be_cancelled_be_refused_and_time_out(
    tmp_path, monkeypatch
):
    monkeypatch.setattr("headrace.aio._order._AFTER_PROGRESS", 0)
    with Process([sys.executable, "-c", NODE, tmp_path]) as daemon:
        async with aio.connect(daemon.line()) as client, aio.Node(data=tmp_path / "own") as other:
            await client.jobs.add("connect")
            daemon.pause()
            try:
                large = asyncio.gather(*(client.jobs.add("large", {}, LARGE) for _ in range(10)))
                cancelled = asyncio.ensure_future(client.jobs.add("cancelled"))
                invalid = asyncio.ensure_future(client.jobs.add("no topic"))
                last = asyncio.ensure_future(client.jobs.add("last"))
                await asyncio.sleep(0)
                await other.jobs.add("elsewhere", timeout=0)
                with pytest.raises(headrace.Full, match="nothing was done"):
                    await client.jobs.add("late", timeout=0)
                with pytest.raises(headrace.Full, match="nothing was done"):
                    await client.jobs.add("late", timeout=None)
                cancelled.cancel()
            finally:
                daemon.resume()
            await asyncio.gather(large, last)
            with pytest.raises(headrace.Invalid):
                await invalid
            assert {job.topic for job in await client.jobs.find()} == {"connect", "large", "last"}


@pytest.mark.slow
@on_loop
async def test_a_batch_that_waits_for_room_leaves_most_of_the_time_to_the_loop(tmp_path):
    calls_at = []  # Each try makes two calls.

    class SlowTags:
        """Takes as long to convert as a batch of many jobs does."""

        def __iter__(self):
            calls_at.append(time.monotonic())
            time.sleep(0.03)
            return iter(["slow"])

    batch = [{"topic": "batch", "tags": SlowTags()}, *[{"topic": "batch", "payload": LARGE}] * 5]
    with Process([sys.executable, "-c", NODE, tmp_path]) as daemon:
        async with aio.connect(daemon.line()) as client:
            await client.jobs.add("connect")
            daemon.pause()
            try:
                large = [client.jobs.add("large", {}, LARGE) for _ in range(7)]
                calls = asyncio.gather(*large, client.jobs.add_many(batch))
                await eventually(lambda: len(calls_at) > 6)
            finally:
                daemon.resume()
            await calls
    assert calls_at[6] - calls_at[2] >= 2 * 0.23
