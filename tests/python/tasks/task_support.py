"""Runs the tasks of an app on a real node, as a worker does."""

from __future__ import annotations

import asyncio
import threading
from contextlib import ExitStack, contextmanager

from headrace._values import Signature
from headrace.aio._consumers import AsyncConsumers


@contextmanager
def working(app, node, parallel=1):
    """Consumes the jobs of all tasks. Plain tasks share one set of slots, async tasks another."""
    plain = [topic for topic, task in app.tasks.items() if not task.is_async]
    asynchronous = [topic for topic, task in app.tasks.items() if task.is_async]
    with app.running_on(node), ExitStack() as cleanup:
        if plain:
            consumer = node.consume(plain, lambda job: app.tasks[job.topic].run_job(job), parallel)
            cleanup.callback(consumer.stop)
        if asynchronous:
            loop = asyncio.new_event_loop()
            cleanup.callback(loop.close)
            thread = threading.Thread(target=loop.run_forever)
            thread.start()
            cleanup.callback(thread.join)
            cleanup.callback(loop.call_soon_threadsafe, loop.stop)
            consumers = AsyncConsumers(node, loop)
            consumers.consume(asynchronous, lambda j: app.tasks[j.topic].arun_job(j), parallel)
            cleanup.callback(
                lambda: asyncio.run_coroutine_threadsafe(stop(consumers), loop).result()
            )
        yield


async def stop(consumers):
    await consumers.drain(20)
    consumers.close()
    await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}))


def echo_function(annotation):
    def echo(value):
        return value

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return echo


def stored(annotation, value):
    """Returns the stored form of an argument."""
    return Signature(echo_function(annotation)).encode_arguments((value,), {})["value"]


def restored(annotation, plain):
    return Signature(echo_function(annotation)).decode_arguments({"value": plain})[1]["value"]
