"""Runs the tasks of an app on a real node, as a worker does."""

from __future__ import annotations

import asyncio
import dataclasses
import threading
from collections import OrderedDict, deque
from contextlib import ExitStack, contextmanager

from headrace._values import Signature
from headrace.aio._consumers import AsyncConsumers
from headrace.testing._job import as_stored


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


def as_argument(annotation, value):
    """Returns what a task receives. As in a worker, the receiver builds its own converters."""
    params = as_stored(Signature(echo_function(annotation)).encode_arguments((value,), {}))
    return Signature(echo_function(annotation)).decode_arguments(params)[1]["value"]


def as_result(annotation, value):
    plain = as_stored(Signature(echo_function(annotation)).encode_result(value), list)
    return Signature(echo_function(annotation)).decode_result(plain)


def exact(value, loosely=False, set_fields=True):
    """Returns a form in which two values are equal only if their types are, at every level.

    With `loosely`, single values are compared with ==, so that Decimal("1.0") equals 1.
    """

    def inner(part):
        return exact(part, loosely, set_fields)

    if hasattr(value, "model_fields_set"):
        hidden = value.__pydantic_extra__, value.__pydantic_private__
        given = frozenset(value.model_fields_set) if set_fields else None
        return type(value), inner(vars(value)), inner(hidden), given
    if dataclasses.is_dataclass(value):
        return type(value), inner(vars(value))
    if isinstance(value, OrderedDict):
        return OrderedDict, inner(list(value.items()))
    if isinstance(value, dict):
        return dict, {inner(key): inner(item) for key, item in value.items()}
    if isinstance(value, set | frozenset):
        return type(value), frozenset(map(inner, value))
    if isinstance(value, list | tuple | deque):
        return type(value), tuple(map(inner, value))
    if hasattr(value, "tobytes"):
        return type(value), value.dtype, value.shape, value.tobytes()
    return value if loosely else (type(value), repr(value))
