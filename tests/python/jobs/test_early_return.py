"""A handler that has seen `stopping` and then returns has handed its job back."""

import asyncio
import contextlib
import threading

import headrace
import pytest
from headrace import aio
from waiting import wait_for

DEADLINE = 30


def returns_early(job):
    wait_for(lambda: job.stopping)


def returns_a_result(job):
    wait_for(lambda: job.stopping)
    return "the best so far"


def adds_the_rest(job):
    wait_for(lambda: job.stopping)
    job.add("rest")


def checks_the_reason(job):
    wait_for(lambda: job.stop_reason)


def swallows_a_cancelled_wait(job, node):
    with contextlib.suppress(headrace.Closed):
        node.jobs.add("nobody").result()


def completes(job):
    wait_for(lambda: job.stopping)
    job.mark_complete()


def never_looks(job):
    wait_for(lambda: job._stop_reason)


def state_after_restart(folder, id):
    with headrace.Node(data=folder) as node:
        job = node.jobs.get(id)
        assert job.attempt == 0 or job.state == "SUCCEEDED"
        assert node.jobs.count(topic="rest") == 0
        return job.state


@pytest.mark.parametrize(
    ("handler", "state"),
    [
        (returns_early, "QUEUED"),
        (returns_a_result, "QUEUED"),
        (adds_the_rest, "QUEUED"),
        (checks_the_reason, "QUEUED"),
        (swallows_a_cancelled_wait, "QUEUED"),
        (completes, "SUCCEEDED"),
        (never_looks, "SUCCEEDED"),
    ],
)
def test_a_return_during_a_shutdown(tmp_path, handler, state):
    began = threading.Event()
    with headrace.Node(data=tmp_path) as node:
        further = [node] if handler is swallows_a_cancelled_wait else []
        node.consume("work", lambda job: began.set() or handler(job, *further))
        id = node.jobs.add("work").id
        assert began.wait(DEADLINE)
        if further:
            wait_for(lambda: node.jobs.count(topic="nobody"))
        node.close(DEADLINE)
    assert state_after_restart(tmp_path, id) == state


@pytest.mark.parametrize(
    ("handler", "state"),
    [
        (returns_early, "GIVEN_UP"),
        (returns_a_result, "SUCCEEDED"),
        (adds_the_rest, "SUCCEEDED"),
        (completes, "SUCCEEDED"),
    ],
)
def test_after_a_soft_time_limit_a_handler_must_deliver_something(node, handler, state):
    node.consume("work", handler)
    job = node.jobs.add("work", soft_time_limit=0.02, max_attempts=1)
    wait_for(lambda: job.info().finished)
    assert job.info().state == state


@pytest.mark.parametrize(("work", "state"), [(returns_early, "QUEUED"), (never_looks, "SUCCEEDED")])
def test_a_hook_sees_the_outcome_and_may_read_stopping_after_the_task(tmp_path, work, state):
    app, began, seen = headrace.App("shop"), threading.Event(), []
    task = app.task(lambda: began.set() or work(headrace.current_job()), name="work")

    @app.around_job
    def record(job):
        try:
            yield
        except headrace.HandBack:
            seen.append("QUEUED")
        else:
            seen.append(job.stopping and "SUCCEEDED")

    with headrace.Node(data=tmp_path) as node:
        node.consume(task.topic, task.run_job)
        id = node.jobs.add(task.topic).id
        assert began.wait(DEADLINE)
        node.close(DEADLINE)
    assert seen == [state] == [state_after_restart(tmp_path, id)]


def test_an_async_task_runs_on_an_asyncio_node_with_the_same_rule(tmp_path):
    @headrace.App("shop").task
    async def work() -> None:
        await polls(headrace.current_job())

    async def main():
        async with aio.Node(data=tmp_path) as node:
            node.consume(work.topic, work.arun_job)
            await (await node.jobs.add(work.topic, soft_time_limit=0.02, max_attempts=1))

    with pytest.raises(headrace.JobFailed, match="soft time limit"):
        asyncio.run(asyncio.wait_for(main(), DEADLINE))


async def polls(job):
    while not job.stopping:
        await asyncio.sleep(0.005)


async def suppresses_its_cancellation(_):
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.Event().wait()


async def completes_during_the_drain(job):
    await polls(job)
    job.mark_complete()


@pytest.mark.parametrize(
    ("work", "drain", "state"),
    [
        (polls, DEADLINE, "QUEUED"),
        (suppresses_its_cancellation, 0, "QUEUED"),
        (completes_during_the_drain, DEADLINE, "SUCCEEDED"),
    ],
)
def test_an_async_handler_follows_the_same_rule(tmp_path, work, drain, state):
    async def main():
        began = asyncio.Event()

        async def handler(job):
            began.set()
            await work(job)

        async with aio.Node(data=tmp_path) as node:
            node.consume("work", handler)
            job = await node.jobs.add("work")
            await began.wait()
            await node.close(drain)
        return job.id

    id = asyncio.run(asyncio.wait_for(main(), 2 * DEADLINE))
    assert state_after_restart(tmp_path, id) == state
