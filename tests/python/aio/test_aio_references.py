"""A node that stays open keeps nothing of the consumers, handlers and jobs that have ended."""

from __future__ import annotations

import asyncio
import gc
import threading
import weakref

import headrace
import pytest
from aio_support import Hanging, eventually, on_loop
from headrace import aio


class Async:
    async def __call__(self, argument):
        return None


class Plain:
    def __call__(self, argument):
        return None


async def until_freed(node, references):
    async def is_freed():
        await node.jobs.add("unused")  # The next call frees what a thread has let go of.
        gc.collect()
        return not any(reference() for reference in references)

    await eventually(is_freed)


@pytest.mark.parametrize("kind", [Async, Plain])
@on_loop
async def test_stopped_consumers_are_freed(tmp_path, kind):
    handlers = []
    async with aio.Node(data=tmp_path) as node:
        for _ in range(20):
            handler = kind()
            handlers.append(weakref.ref(handler))
            consumer = node.consume("work", handler)
            await (await node.jobs.add("work"))
            consumer.stop()
        del handler, consumer
        await until_freed(node, handlers)
        node.consume("work", kind())
        assert len(node._on_threads) + len(node._consumers._consumers) == 1


@on_loop
async def test_the_handler_of_a_refused_consumer_and_of_a_closed_node_is_freed(tmp_path):
    refused, accepted = Async(), Async()
    references = weakref.ref(refused), weakref.ref(accepted)
    async with aio.Node(data=tmp_path) as node:
        with pytest.raises(headrace.Invalid):
            node.consume("no topic", refused)
        node.consume("work", accepted)
        await node.register("event", accepted)
        del refused, accepted
        await until_freed(node, references[:1])
    await eventually(lambda: gc.collect() >= 0 and references[1]() is None)


@on_loop
async def test_ended_registrations_are_freed(tmp_path):
    handlers = [Async() for _ in range(3)]
    references = [weakref.ref(handler) for handler in handlers]
    async with aio.Node(data=tmp_path) as node:
        await (await node.register("a", handlers.pop())).unregister()
        await (await node.register("b", handlers.pop(), durable="b")).unregister()
        await node.register("c", handlers.pop(), count=1)
        await node.publish("c")
        await until_freed(node, references)


@on_loop
async def test_close_still_reaches_the_running_jobs_of_stopped_consumers(tmp_path):
    hanging, started, reasons = Hanging(), threading.Event(), []

    def plain(job):
        stopped = threading.Event()
        job._on_stop(lambda reason: stopped.set())
        started.set()
        stopped.wait(30)
        reasons.append(job.stop_reason)
        loop.call_soon_threadsafe(hanging.task.cancel)

    async def until_plain_has_stopped(job):
        hanging.task = asyncio.current_task()
        await hanging(job)

    loop = asyncio.get_running_loop()
    async with aio.Node(data=tmp_path) as node:
        consumers = node.consume("async", until_plain_has_stopped), node.consume("plain", plain)
        await node.jobs.add_many([{"topic": "async"}, {"topic": "plain"}])
        await hanging.started.get()
        await eventually(started.is_set)
        for consumer in consumers:
            consumer.stop()
        node.consume("other", Plain())
        await node.close(drain=50)
    assert [*reasons, hanging.cancelled.get_nowait()] == ["closing", "closing"]
