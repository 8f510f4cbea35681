"""`async def` job handlers: outcomes, slots, cancellation and waits for other jobs."""

from __future__ import annotations

import asyncio
import contextvars
import threading

import headrace
import pytest
from aio_support import LONG, Hanging, count_threads, eventually, forever, on_loop
from headrace import aio
from headrace.aio._consumers import AsyncConsumers


@on_loop
async def test_a_handler_runs_on_the_loop_in_its_own_task_and_an_empty_context(tmp_path):
    variable = contextvars.ContextVar("variable", default="unset")
    variable.set("of the program")
    tasks = set()
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("look")
        async def look(job):
            tasks.add(asyncio.current_task())
            seen = variable.get()
            variable.set("of an earlier job")
            assert aio.current_job().id == job.id
            return [seen, threading.get_ident(), job.params["n"], job.json()]

        for n in range(3):
            job = await node.jobs.add("look", {"n": n}, b"[1]")
            assert await job == ["unset", threading.get_ident(), n, [1]]
    assert len(tasks) == 3
    with pytest.raises(headrace.Invalid, match="no current job"):
        aio.current_job()


@on_loop
async def test_500_slots_run_at_once_without_500_threads(tmp_path):
    running, most = 0, 0
    full = asyncio.Event()
    async with aio.Node(data=tmp_path) as node:
        before = count_threads()

        @node.consumer("wait", parallel=500)
        async def wait(job):
            nonlocal running, most
            running += 1
            most = max(most, running)
            await full.wait()
            running -= 1

        jobs = await node.jobs.add_many({"topic": "wait"} for _ in range(700))
        results = asyncio.gather(*(job.result() for job in jobs))
        await eventually(lambda: running == 500)
        assert count_threads() - before < 100
        full.set()
        await results
    assert most == 500


@on_loop
async def test_quick_jobs_finish_although_the_jobs_behind_them_never_do(tmp_path):
    """The node collects the results of quick jobs while further jobs wait for a slot."""
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("work", parallel=4)
        async def work(job):
            if job.params["hangs"]:
                await forever()

        for _ in range(5):
            kinds = [False] * 300 + [True] * 50
            jobs = await node.jobs.add_many(
                {"topic": "work", "params": {"hangs": hangs}, "tags": ["all"]} for hangs in kinds
            )
            await asyncio.gather(*(job.result(10) for job in jobs[:300]))
            await node.jobs.stop(tag="all")
            await node.queues["default"].drain(LONG)
            await node.queues["default"].resume()


@pytest.mark.parametrize(
    ("error", "state", "text"),
    [
        (ValueError("jam"), "GIVEN_UP", "ValueError: jam"),
        (headrace.Cancel("never"), "ERROR", "never"),
        (SystemExit(3), "GIVEN_UP", "SystemExit"),
        (asyncio.CancelledError(), "GIVEN_UP", "CancelledError"),
    ],
)
@on_loop
async def test_an_exception_decides_the_outcome(tmp_path, error, state, text):
    async def fail(job):
        await asyncio.sleep(0)
        raise error

    async with aio.Node(data=tmp_path) as node:
        node.consume("fail", fail)
        job = await node.jobs.add("fail", max_attempts=1)
        with pytest.raises(headrace.JobFailed, match=text) as raised:
            await job
        assert raised.value.state == state
        assert "in fail" in raised.value.traceback


@on_loop
async def test_checkpoints_reach_the_next_attempt_and_follow_ups_commit_with_the_job(tmp_path):
    attempts = []
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("pages")
        async def pages(job):
            attempts.append(job)
            if job.attempt == 1:
                assert await asyncio.gather(job.keep("a", 1, LONG), job.keep("b", 2, LONG)) == [
                    True,
                    True,
                ]
                raise headrace.Retry(after=0)
            job.log("resumed")
            return [job.kept, job.add("mail")]

        job = await node.jobs.add("pages")
        kept, mail = await job
        assert kept == {"a": 1, "b": 2}
        assert (await job.info()).log == ["resumed"]
        assert (await node.jobs.get(mail)).state == "QUEUED"
        with pytest.raises(headrace.Closed):
            await attempts[0].keep("late", 1)


@on_loop
async def test_a_stop_cancels_the_handler(tmp_path):
    handler = Hanging()
    async with aio.Node(data=tmp_path) as owner, aio.Node(join=owner.endpoint) as worker:
        worker.consume("hang", handler)
        job = await owner.jobs.add("hang")
        await handler.started.get()
        await owner.jobs.stop(job.id)
        assert await handler.cancelled.get() == "stopped"
        with pytest.raises(headrace.JobFailed) as raised:
            await job
        assert raised.value.state == "STOPPED"


@pytest.mark.parametrize("key", [None, "ordered"])
@on_loop
async def test_a_time_limit_cancels_the_handler_and_frees_its_slot(tmp_path, key):
    tasks = []
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("work")
        async def work(job):
            if job.params:
                tasks.append(asyncio.current_task())
                await forever()

        job = await node.jobs.add("work", {"hangs": True}, time_limit=0.2, max_attempts=1, key=key)
        with pytest.raises(headrace.JobFailed, match="time limit"):
            await job
        await (await node.jobs.add("work", key=key))
        assert all(task.done() for task in tasks)


@on_loop
async def test_a_soft_time_limit_only_sets_stopping(tmp_path):
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("work")
        async def work(job):
            await eventually(lambda: job.stopping)
            await job.keep("round trip", 1, LONG)
            return job.stop_reason

        assert await (await node.jobs.add("work", soft_time_limit=0.01)) == "soft_time_limit"


@pytest.mark.slow
@on_loop
async def test_an_ordered_job_is_cancelled_when_its_owner_stays_away(tmp_path):
    handler = Hanging()
    async with aio.Node(data=tmp_path) as owner, aio.Node(join=owner.endpoint) as worker:
        await owner.queues["default"].set(type="ordered", lease="2s", soft_time_limit="100ms")
        worker.consume("hang", handler)
        await owner.jobs.add("hang")
        running = await handler.started.get()
        await eventually(lambda: running.stopping)
        await owner.close(drain=0)
        assert await handler.cancelled.get() == "lost"


@on_loop
async def test_a_regular_handler_runs_on_a_thread_and_hears_of_the_close(tmp_path):
    started, closing = threading.Event(), threading.Event()
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("work")
        def work(job):
            job._on_stop(lambda reason: closing.set())
            started.set()
            closing.wait(LONG)
            job.mark_complete()
            return job.stop_reason

        job = await node.jobs.add("work")
        await eventually(started.is_set)
        await node.close(LONG)
    async with aio.Node(data=tmp_path) as node:
        assert await (await node.jobs.handle(job.id)) == "closing"


@on_loop
async def test_a_handler_with_the_wrong_signature_is_refused(tmp_path):
    async def resize(file, width): ...

    async with aio.Node(data=tmp_path) as node:
        with pytest.raises(headrace.Invalid, match=r"resize\(job\)"):
            node.consume("resize", resize)


@on_loop
async def test_waiting_handlers_lend_their_slot_and_take_turns_afterwards(tmp_path):
    running, most = 0, 0
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("fib", parallel=1)
        async def fib(job):
            nonlocal running, most
            n = job.params["n"]
            if n < 2:
                return n
            parts = await node.jobs.add_many(
                {"topic": "fib", "params": {"n": n - less}} for less in (1, 2)
            )
            results = await asyncio.gather(*parts)
            running += 1
            most = max(most, running)
            await job.keep("round trip", 1, LONG)
            running -= 1
            return sum(results)

        assert await (await node.jobs.add("fib", {"n": 6})) == 8
    assert most == 1


@on_loop
async def test_a_waiting_handler_lends_its_place_under_a_concurrency_limit(tmp_path):
    async with aio.Node(data=tmp_path) as node:
        await node.queues["default"].set(concurrency=1)

        @node.consumer("nest")
        async def nest(job):
            return 1 + await (await node.jobs.add("nest")) if job.params else 1

        assert await (await node.jobs.add("nest", {"outer": True})) == 2


@on_loop
async def test_waiting_for_a_job_later_in_the_same_order_raises(tmp_path):
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("step")
        async def step(job):
            if job.params:
                with pytest.raises(headrace.Invalid, match="could never start"):
                    await (await node.jobs.add("step", key="k"))
            return "refused" if job.params else None

        job = await node.jobs.add("step", {"first": True}, key="k", max_attempts=1)
        assert await job == "refused"


@on_loop
async def test_a_handler_that_cannot_lend_its_slot_gets_full(tmp_path):
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("nest", hwm=1)
        async def nest(job):
            if job.params:
                await (await node.jobs.add("nest"))

        with pytest.raises(headrace.JobFailed, match="cannot free its slot"):
            await (await node.jobs.add("nest", {"outer": True}, max_attempts=1))


@on_loop
async def test_a_stop_during_a_wait_leaves_the_consumer_its_one_slot(tmp_path):
    waits = asyncio.Event()
    running, most = 0, 0
    async with aio.Node(data=tmp_path) as node:
        never = await node.jobs.add("nobody")

        @node.consumer("work")
        async def work(job):
            nonlocal running, most
            if job.params:
                waits.set()
                await never
            running += 1
            most = max(most, running)
            await job.keep("round trip", 1, LONG)
            running -= 1

        waiting = await node.jobs.add("work", {"waits": True})
        await waits.wait()
        while not (await node.metrics())["headrace_consumer_jobs_waiting"].value:
            await asyncio.sleep(0.005)
        await node.jobs.stop(waiting.id)
        with pytest.raises(headrace.JobFailed):
            await waiting
        await asyncio.gather(*await node.jobs.add_many([{"topic": "work"}] * 5))
    assert most == 1


@on_loop
async def test_a_task_of_an_app_lends_its_slot(tmp_path):
    app = headrace.App("sums")

    @app.task
    async def total(n: int) -> int:
        await aio.current_job().keep("n", n, LONG)
        return n and n + await (await total.using(now=True).aenqueue(n - 1))

    with headrace.Node(data=tmp_path) as node, app.running_on(node):
        consumers = AsyncConsumers(node, asyncio.get_running_loop())
        consumers.consume(total.topic, total.arun_job, 1)
        assert await (await total.aenqueue(3)) == 6
        consumers.close()
