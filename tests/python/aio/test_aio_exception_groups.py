"""`Cancel`, `GiveUp`, `HandBack` and `Retry` keep their meaning inside an exception group."""

from __future__ import annotations

import asyncio
import gc
import logging
from builtins import BaseExceptionGroup
from datetime import timedelta

import anyio
import headrace
import pytest
from aio_support import eventually, forever, on_loop
from headrace import Cancel, GiveUp, HandBack, Retry, aio

HOUR = 3600


async def throw(exception):
    raise exception


async def in_task_group(exception):
    async with asyncio.TaskGroup() as group:
        group.create_task(forever())
        group.create_task(throw(exception))


async def in_nested_anyio_groups(exception):
    async with anyio.create_task_group(), anyio.create_task_group() as inner:
        inner.start_soon(throw, exception)


def async_handler(run, exception):
    async def handle(job):
        await run(exception)

    return handle


def plain_handler(run, exception):
    return lambda job: asyncio.run(run(exception))


async def outcome_of(node, topic, handler):
    """Returns the job's state and errors after one attempt. The queue's backoff is an hour."""
    await node.queues["default"].set(backoff=HOUR, max_backoff=HOUR)
    node.consume(topic, handler)
    job = await node.jobs.add(topic)

    async def has_run():
        return (await job.info()).state not in ("QUEUED", "ACTIVE")

    await eventually(has_run)
    return await job.info()


def delay_in_hours(info):
    return round((info.not_before - info.added) / timedelta(hours=1))


@pytest.mark.parametrize("run", [in_task_group, in_nested_anyio_groups])
@pytest.mark.parametrize("handler", [async_handler, plain_handler])
@on_loop
async def test_each_outcome_passes_through_a_group(tmp_path, caplog, handler, run):
    caplog.set_level(logging.INFO, "headrace")
    async with aio.Node(data=tmp_path) as node:
        info = await outcome_of(node, "a", handler(run, Cancel("never")))
        assert (info.state, info.error) == ("ERROR", "never")
        assert "in throw" in info.traceback
        info = await outcome_of(node, "b", handler(run, GiveUp("enough")))
        assert (info.state, info.error) == ("GIVEN_UP", "enough")
        info = await outcome_of(node, "c", handler(run, Retry("busy", after=5 * HOUR)))
        assert (info.state, info.errors, delay_in_hours(info)) == ("DELAYED", ["busy"], 5)
        info = await outcome_of(node, "d", handler(run, HandBack(after=7 * HOUR)))
        assert (info.state, info.errors, delay_in_hours(info)) == ("DELAYED", [], 7)
    assert f"job {info.id} at d was handed back" in caplog.text
    assert "job.handler_failed" not in [
        getattr(each, "headrace_code", "") for each in caplog.records
    ]


@on_loop
async def test_the_most_final_exception_of_a_group_decides(tmp_path, caplog):
    async def of(topic, *exceptions):
        group = BaseExceptionGroup("several", exceptions)
        return await outcome_of(node, topic, async_handler(throw, group))

    async with aio.Node(data=tmp_path) as node:
        info = await of("a", HandBack(), OSError("a side effect"), GiveUp(), Cancel("never"))
        assert (info.state, info.error) == ("ERROR", "never")
        assert "a side effect" in info.traceback
        assert "a side effect" in caplog.text
        assert (await of("b", Retry(), GiveUp())).state == "GIVEN_UP"
        hours = timedelta(hours=5)
        info = await of("c", Retry(), HandBack(), Retry("long", hours), Retry(after=1), OSError())
        assert (info.errors, delay_in_hours(info)) == (["long"], 5)
        info = await of("d", HandBack(after=9 * HOUR), OSError())
        assert (len(info.errors), delay_in_hours(info)) == (1, 1)
        info = await of("e", HandBack(), asyncio.CancelledError(), HandBack(after="7h"))
        assert (info.errors, delay_in_hours(info)) == ([], 7)
        assert len((await of("f", asyncio.CancelledError())).errors) == 1


@on_loop
async def test_a_cancellation_inside_a_group_counts_no_attempt_at_close(tmp_path):
    started = asyncio.Event()

    async def collect_errors(job):
        started.set()
        try:
            await forever()
        except BaseException as error:
            raise BaseExceptionGroup("parts", [error]) from None

    async with aio.Node(data=tmp_path) as node:
        node.consume("parts", collect_errors)
        job = await node.jobs.add("parts", max_attempts=1)
        await started.wait()
        await node.close(drain=0)
    async with aio.Node(data=tmp_path) as node:
        assert (await node.jobs.get(job.id)).state == "QUEUED"


def test_ctrl_c_inside_an_anyio_group_ends_the_program_and_counts_no_attempt(tmp_path, caplog):
    async def interrupted(job):
        async with anyio.create_task_group():
            raise KeyboardInterrupt

    async def main():
        async with aio.Node(data=tmp_path) as node:
            job = await node.jobs.add("work", max_attempts=1, id="1" * 32)
            node.consume("work", interrupted)
            await job.result(10)

    with pytest.raises(KeyboardInterrupt):
        asyncio.run(main())
    gc.collect()
    assert "never retrieved" not in caplog.text
    with headrace.Node(data=tmp_path) as node:
        assert node.jobs.get("1" * 32).state in ("QUEUED", "DELAYED")


def test_a_task_in_a_test_has_the_same_outcome(headrace_app):
    app = headrace.App("groups")
    calls = []

    @app.task
    async def refuse():
        calls.append(1)
        await in_task_group(Cancel("never"))

    job = refuse.enqueue()
    with pytest.raises(BaseExceptionGroup):
        headrace_app.run_all()
    assert (job.info().state, len(calls)) == ("ERROR", 1)


@pytest.mark.parametrize("run", [throw, in_task_group])
def test_a_durable_event_is_delivered_again_after_any_exception(tmp_path, run):
    async def main():
        asyncio.get_running_loop().set_exception_handler(lambda *_: None)
        failures = [Cancel("never"), GiveUp(), HandBack(), Retry()]
        handled = asyncio.Event()

        async def handle(event):
            if failures:
                await run(failures.pop())
            handled.set()

        async with aio.Node(data=tmp_path) as node:
            await node.register("paid", handle, durable=headrace.Durable("billing", backoff=0.001))
            await node.publish_durable("paid")
            await asyncio.wait_for(handled.wait(), 30)

    asyncio.run(main())
