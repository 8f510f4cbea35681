"""A loop whose task factory starts each coroutine at once, as `asyncio.eager_task_factory` does."""

from __future__ import annotations

import asyncio

import headrace
import pytest
from aio_support import Hanging, on_loop
from headrace import aio


def first_step_at_once(loop, coroutine, **options):
    """Does what `asyncio.eager_task_factory` does from Python 3.12 on."""
    task = asyncio.Task(coroutine, loop=loop, **options)
    # Another thread may have added a callback since.
    step = next(
        each for each in list(loop._ready) if getattr(each._callback, "__self__", None) is task
    )
    loop._ready.remove(step)
    if caller := asyncio.current_task(loop):
        asyncio._leave_task(loop, caller)
    try:
        step._run()
    finally:
        if caller:
            asyncio._enter_task(loop, caller)
    return task


def start_tasks_eagerly():
    factory = getattr(asyncio, "eager_task_factory", first_step_at_once)
    asyncio.get_running_loop().set_task_factory(factory)


@on_loop
async def test_job_handlers_run_wait_for_each_other_and_are_cancelled(tmp_path):
    start_tasks_eagerly()
    hanging = Hanging()
    async with aio.Node(data=tmp_path) as node:
        node.consume("hang", hanging)

        @node.consumer("count")
        async def count(job):
            if job.params["n"] == 0:
                return 0  # This attempt never suspends.
            return 1 + await (await node.jobs.add("count", {"n": job.params["n"] - 1}))

        assert await (await node.jobs.add("count", {"n": 2})).result(10) == 2
        job = await node.jobs.add("hang")
        await hanging.started.get()
        await node.jobs.stop(job.id)
        assert await hanging.cancelled.get() == "stopped"


@on_loop
async def test_an_event_handler_starts_after_its_registration_has_returned():
    start_tasks_eagerly()
    seen = asyncio.Queue()
    async with aio.Node() as node:
        await node.publish("sensor", {"n": 1}, retain=True)
        async with node.subscribe("sensor", latest=True) as events:
            await events.next()

        async def once(event):
            seen.put_nowait((event.params["n"], await registration.unregister()))

        registration = await node.subscribe("sensor", once, latest=True)
        assert await asyncio.wait_for(seen.get(), 10) == (1, True)


@on_loop
async def test_close_requeues_a_running_job_without_an_attempt(tmp_path):
    start_tasks_eagerly()
    hanging = Hanging()
    async with aio.Node(data=tmp_path) as node:
        node.consume("hang", hanging)
        job = await node.jobs.add("hang")
        await asyncio.wait_for(hanging.started.get(), 10)
        await asyncio.gather(node.close(drain=0), node.close(drain=0))
        assert hanging.cancelled.get_nowait() == "closing"
        with pytest.raises(headrace.Closed):
            node.consume("hang", hanging)
    async with aio.Node(data=tmp_path) as node:
        info = await node.jobs.get(job.id)
        assert (info.state, info.errors) == ("QUEUED", [])
