"""Opening and closing an async node, and loops that end without closing it."""

from __future__ import annotations

import asyncio
import inspect
import signal
import threading
from concurrent.futures import Future

import headrace
import pytest
from aio_support import LONG, Hanging, eventually, forever, on_loop
from headrace import aio
from headrace.aio import _consumers
from processes import run_script
from waiting import wait_for


def test_the_options_are_those_of_the_synchronous_node():
    assert set(aio.NodeOptions.__annotations__) == set(inspect.signature(headrace.Node).parameters)


@pytest.mark.parametrize(
    ("name", "missing"),
    [
        ("Node", set()),
        ("Client", set()),
        ("Jobs", {"submit"}),
        ("JobHandle", {"future"}),
        ("RunningJob", set()),
        ("Queue", set()),
        ("Queues", set()),
        ("Schedule", {"next"}),
        ("Schedules", set()),
        ("Settings", {"keys", "values"}),
        ("Outbox", set()),
        ("Transaction", set()),
    ],
)
def test_each_class_has_the_names_of_its_synchronous_form(name, missing):
    public = {member for member in dir(getattr(headrace, name)) if not member.startswith("_")}
    assert public - set(dir(getattr(aio, name))) == missing


@on_loop
async def test_a_node_can_be_awaited_and_says_so_if_it_was_not(tmp_path):
    node = aio.Node(data=tmp_path, name="awaited")
    with pytest.raises(headrace.Closed, match="await headrace.aio.Node"):
        node.jobs  # noqa: B018
    assert await node is node
    assert [member.name for member in await node.members()] == ["awaited"]
    with pytest.raises(headrace.InUse):
        await aio.Node(data=tmp_path)
    await asyncio.gather(node.close(), node.close())
    with pytest.raises(headrace.Closed):
        await node.jobs.add("late")


async def reopen(data) -> aio.Node:
    """Opens the directory as soon as the last node has released it."""
    while True:
        try:
            return await aio.Node(data=data)
        except headrace.InUse:
            await asyncio.sleep(0.01)


@on_loop
async def test_a_cancelled_open_closes_the_node(tmp_path, monkeypatch):
    opened, go_on = Future(), threading.Event()

    def open_slowly(**options):
        monkeypatch.undo()
        opened.set_result(headrace.Node(**options))
        go_on.wait(LONG)
        return opened.result()

    monkeypatch.setattr(headrace._headrace, "Node", open_slowly)
    opening = asyncio.ensure_future(aio.Node(data=tmp_path))
    await eventually(opened.done)
    opening.cancel()
    await asyncio.wait([opening])
    go_on.set()
    await (await reopen(tmp_path)).close()


@on_loop
async def test_handlers_finish_during_the_drain_even_if_the_close_is_cancelled(tmp_path):
    started, go_on = asyncio.Future(), asyncio.Event()
    node = await aio.Node(data=tmp_path)

    @node.consumer("work")
    async def work(job):
        started.set_result(job)
        await go_on.wait()
        await node.jobs.add("added_during_the_drain")
        job.mark_complete()
        return job.stop_reason

    job = await node.jobs.add("work")
    running = await started
    closing = asyncio.create_task(node.close(LONG))
    await eventually(lambda: running.stopping)
    closing.cancel()
    go_on.set()
    async with await reopen(tmp_path) as again:
        assert (await again.jobs.get(job.id)).result == "closing"
    await node.close()


@pytest.mark.parametrize("key", [None, "ordered"])
@on_loop
async def test_the_end_of_the_drain_cancels_and_requeues_without_an_attempt(tmp_path, key):
    handler = Hanging()
    async with aio.Node(data=tmp_path) as owner:
        worker = await aio.Node(join=owner.endpoint)
        worker.consume("hang", handler)
        job = await owner.jobs.add("hang", max_attempts=1, key=key)
        await handler.started.get()
        await worker.close(drain=0.01)
        assert handler.cancelled.get_nowait() == "closing"
        owner.consume("hang", lambda job: job.attempt)
        assert await job.result(20) == 1  # An abandoned ordered job would wait for 33 s.


@on_loop
async def test_a_handler_that_ignores_the_cancellation_is_named(tmp_path, monkeypatch):
    monkeypatch.setattr(_consumers, "_CLEAN_UP_WITHIN", 0.01)
    started, go_on = asyncio.Event(), asyncio.Event()
    node = await aio.Node(data=tmp_path)

    @node.consumer("deaf")
    async def deaf(job):
        started.set()
        while not go_on.is_set():
            try:
                await go_on.wait()
            except asyncio.CancelledError:
                continue

    job = await node.jobs.add("deaf")
    await started.wait()
    try:
        with pytest.warns(RuntimeWarning, match=job.id):
            await node.close(drain=0)
    finally:
        go_on.set()
    async with aio.Node(data=tmp_path) as node:
        assert (await node.jobs.get(job.id)).state == "QUEUED"


def test_closing_a_synchronous_node_names_the_jobs_with_open_futures(tmp_path):
    started = threading.Event()
    future = Future()
    node = headrace.Node(data=tmp_path)
    node.consume("work", lambda job: started.set() or future)
    job = node.jobs.add("work")
    wait_for(lambda: started.is_set() and future._done_callbacks)
    with pytest.warns(RuntimeWarning, match=job.id):
        node.close(drain=0)


@on_loop
async def test_a_handler_stops_its_node_but_cannot_close_it(tmp_path):
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("end")
        async def end(job):
            with pytest.raises(headrace.Invalid, match=r"stop\(\)"):
                await node.close()
            node.stop()

        job = await node.jobs.add("end", max_attempts=1)
        await node.run()
        await job


@pytest.mark.parametrize("ending", ["asyncio.run", "loop.close"])
def test_the_jobs_of_a_loop_that_has_ended_run_elsewhere(node, ending):
    jobs = node.jobs.add_many([{"topic": "hang", "max_attempts": 1}] * 5)

    async def begin():
        worker = await aio.Node(join=node.endpoint)
        handler = Hanging()
        worker.consume("hang", handler, parallel=2)
        await handler.started.get()
        return worker

    if ending == "asyncio.run":
        worker = asyncio.run(begin())
    else:
        loop = asyncio.new_event_loop()
        loop.set_exception_handler(lambda *_: None)  # The loop reports its unfinished tasks.
        worker = loop.run_until_complete(begin())
        loop.close()
    node.consume("hang", lambda job: job.attempt)
    assert [job.result(20) for job in jobs] == [1] * 5
    asyncio.run(worker.close())


@on_loop
async def test_a_handler_task_that_the_program_cancels_fails_the_attempt(tmp_path):
    async with aio.Node(data=tmp_path) as node:

        @node.consumer("work")
        async def work(job):
            asyncio.current_task().cancel()
            await forever()

        with pytest.raises(headrace.JobFailed, match="CancelledError"):
            await (await node.jobs.add("work", max_attempts=1))


@pytest.mark.slow
def test_a_program_exits_with_a_stopped_loop_and_loses_no_job(node):
    job = node.jobs.add("hang", max_attempts=1)
    ended = run_script(
        """
        import asyncio, sys
        from headrace import aio

        async def main():
            global worker
            started = asyncio.Event()
            worker = await aio.Node(join=sys.argv[1])

            @worker.consumer("hang")
            async def hang(job):
                started.set()
                await asyncio.Event().wait()

            await started.wait()

        loop = asyncio.new_event_loop()
        loop.run_until_complete(main())
        """,
        node.endpoint,
    )
    assert ended.returncode == 0, ended.stderr
    node.consume("hang", lambda job: job.attempt)
    assert job.result(20) == 1


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_run_and_the_handlers_are_restored(number):
    ended = run_script(
        """
        import asyncio, os, signal, sys
        from headrace import aio

        async def main():
            number = int(sys.argv[1])
            before = signal.getsignal(number)
            async with aio.Node() as node:
                asyncio.get_running_loop().call_soon(os.kill, os.getpid(), number)
                await node.run()
            print(signal.getsignal(number) == before)

        asyncio.run(main())
        """,
        int(number),
    )
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "True\n", "")


@on_loop
async def test_closing_can_hand_the_jobs_over(tmp_path):
    async with aio.Node(data=tmp_path / "heir") as heir:
        leaving = await aio.Node(data=tmp_path / "leaving", join=heir.endpoint)
        await leaving.wait_ready(LONG)
        job = await leaving.jobs.add("work")
        await leaving.close(hand_over=True)
        heir.consume("work", lambda job: "done")
        assert await (await heir.jobs.handle(job.id, LONG)) == "done"
