"""The awaitable calls of an async node and an async client."""

from __future__ import annotations

import asyncio
import gc
import sqlite3
import uuid
import weakref
from contextlib import asynccontextmanager

import headrace
import pytest
from aio_support import LONG, eventually, on_loop
from headrace import aio, outbox
from processes import closed_port


@pytest.fixture(params=["node", "client"])
def opened(request, tmp_path):
    """Opens a node, and yields it together with the object under test."""

    @asynccontextmanager
    async def open_both():
        async with aio.Node(data=tmp_path, name="owner") as node:
            if request.param == "node":
                yield node, node
            else:
                async with aio.connect(node.endpoint) as client:
                    yield node, client

    return open_both


async def double(job):
    return 2 * job.params["n"]


@on_loop
async def test_jobs_are_added_found_changed_and_awaited(opened):
    async with opened() as (node, api):
        job = await api.jobs.add("double", {"n": 21}, b"bytes", unique="one")
        assert (await api.jobs.add("double", unique="one")).existed
        assert await api.jobs.payload(job.id) == b"bytes"
        assert [found.id for found in await api.jobs.find("QUEUED")] == [job.id]
        with pytest.raises(headrace.Timeout, match=job.id):
            await job.result(0.05)
        assert await api.jobs.stop(job.id)
        with pytest.raises(headrace.JobFailed):
            await job
        again = await api.jobs.retry(job.id)
        node.consume("double", double)
        assert await again == 42
        assert await again.result(0) == 42
        await api.jobs.remove(job.id)
        assert await api.jobs.count(topic="double") == 1
        with pytest.raises(headrace.NotFound):
            await api.jobs.handle(job.id)
        with pytest.raises(headrace.Invalid, match="timeout"):
            await again.result(-1)


@on_loop
async def test_many_adds_at_once_all_return(opened):
    async with opened() as (node, api):
        node.consume("double", double, parallel=10)
        jobs = await asyncio.gather(*(api.jobs.add("double", {"n": n}) for n in range(200)))
        assert await asyncio.gather(*jobs) == list(range(0, 400, 2))


@on_loop
async def test_queues_schedules_settings_and_reports_are_awaitable(opened):
    async with opened() as (_, api):
        await api.queues["mail"].set(concurrency=2)
        assert (await api.queues["mail"].info()).options["concurrency"] == 2
        assert "mail" in [name async for name in api.queues]
        await api.schedules.set("yearly", "0 0 1 1 *", job="report")
        assert [name async for name in api.schedules] == ["yearly"]
        assert (await (await api.schedules["yearly"].run()).info()).topic == "report"
        await api.settings.set("colour", "red")
        assert await api.settings.items("col") == [("colour", "red")]
        assert (await api.outbox.info()).running
        assert [member.name for member in await api.members()] == ["owner"]
        assert "headrace_consumers" in await api.metrics()


@on_loop
async def test_a_transaction_stores_all_or_nothing(opened):
    async with opened() as (_, api):
        async with api.transaction() as tx:
            kept = tx.jobs.add("kept")
        with pytest.raises(ZeroDivisionError):
            async with api.transaction() as spoilt:
                spoilt.add("dropped")
                raise ZeroDivisionError
        assert (await tx.commit()).jobs == [kept]
        assert [job.id for job in await api.jobs.find()] == [kept]


@on_loop
async def test_long_waits_leave_the_pool_free(opened):
    async with opened() as (node, api):
        late = uuid.uuid4().hex
        await api.queues["slow"].set(concurrency=1)
        await api.jobs.add("double", {"n": 1}, queue="slow")
        with pytest.raises(headrace.Timeout, match="still has 1 unfinished job"):
            await api.queues["slow"].drain(0)
        drains = asyncio.gather(*(api.queues["slow"].drain() for _ in range(10)))
        handles = asyncio.gather(*(api.jobs.handle(late, LONG) for _ in range(10)))
        await asyncio.sleep(0)
        await api.settings.set("pool", "free")
        await api.jobs.add("other", id=late)
        node.consume("double", double)
        assert await drains == [[]] * 10
        assert {handle.id for handle in await handles} == {late}


@on_loop
async def test_a_cancelled_wait_leaves_nothing_behind(opened):
    async def pending_calls():
        return (await node.metrics())["headrace_calls_pending"].value

    async with opened() as (node, api):
        job = await api.jobs.add("double", {"n": 2})
        idle = await pending_calls()
        tasks = asyncio.all_tasks()
        waits = [asyncio.create_task(job.result(timeout)) for timeout in [None, LONG] * 10]

        async def has_pending(count):
            return await pending_calls() == count

        await eventually(lambda: has_pending(idle + 20))
        for wait in waits:
            wait.cancel()
        await asyncio.wait(waits)
        references = [weakref.ref(wait) for wait in waits]
        del waits, wait
        await asyncio.sleep(0)
        gc.collect()
        assert not any(reference() for reference in references)
        assert asyncio.all_tasks() == tasks
        if api is node:  # A remote node keeps its side of a wait for up to 10 s.
            await eventually(lambda: has_pending(idle))
        node.consume("double", double)
        assert await job == 4


@on_loop
async def test_closing_ends_the_waits(opened):
    async with opened() as (_, api):
        wait = asyncio.create_task((await api.jobs.add("nobody")).result())
        await asyncio.sleep(0)
        await api.close()
        with pytest.raises(headrace.Closed):
            await wait


def test_one_client_serves_several_loops(node):
    client = aio.connect(node.endpoint)
    ids = {asyncio.run(client.jobs.add("work")).id for _ in range(2)}
    asyncio.run(client.close())
    assert {job.id for job in node.jobs.find()} == ids


@on_loop
async def test_missing_peers_are_reported():
    endpoint = f"tcp://127.0.0.1:{closed_port()}"
    async with aio.connect(endpoint) as client, aio.Node(join=endpoint) as node:
        with pytest.raises(headrace.Unreachable):
            await client.jobs.add("work")
        with pytest.raises(headrace.Timeout, match="not ready"):
            await node.wait_ready(0.02)


@on_loop
async def test_a_schedule_runs_an_async_handler(tmp_path):
    async def nightly(job):
        return job.topic

    async with aio.Node(data=tmp_path) as node:
        await node.schedule("0 0 1 1 *", nightly)
        assert await (await node.schedules["nightly"].run()) == "schedule.nightly"


@on_loop
async def test_a_cluster_queue_moves(tmp_path):
    async with (
        aio.Node(data=tmp_path / "a", name="a") as a,
        aio.Node(data=tmp_path / "b", name="b", join=a.endpoint) as b,
    ):
        await b.wait_ready(LONG)
        queue = a.queues["shared"]
        await queue.set(scope="cluster")
        target = "b" if (await queue.info()).home == "a" else "a"
        await queue.move(target, timeout=LONG)
        assert (await queue.info()).home == target
        assert not await queue.cancel_move(LONG)


@on_loop
async def test_a_relay_delivers_the_rows_of_a_database(tmp_path):
    path = tmp_path / "shop.db"
    database = sqlite3.connect(path)
    with database:
        outbox.create(database)
        id = outbox.add(database, "double", {"n": 4})
    database.close()
    async with aio.Node(data=tmp_path / "node") as node:
        node.consume("double", double)
        async with await node.relay(f"sqlite:///{path}") as relay:
            assert await (await node.jobs.handle(id, LONG)) == 8
        await eventually(lambda: not relay.is_running)
