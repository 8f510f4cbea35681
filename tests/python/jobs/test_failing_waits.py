"""A wait for a job that keeps failing names the job's error."""

import asyncio
import logging
import threading

import headrace
import pytest
from commands import at
from expectations import records
from headrace import WorkflowSpec as Spec
from headrace import aio
from processes import DEADLINE, Program, run
from waiting import wait_for

STATE = "is still DELAYED after attempt 1 of 10; the last error was: ZeroDivisionError"


@pytest.fixture
def app(node):
    node.queues["default"].set(backoff="1h", max_backoff="1h")
    node.consume("shop.divide", lambda job: 1 / 0)
    made = headrace.App("shop", node=node.endpoint)
    yield made
    made.client.close()


def add_failing(node, **options):
    job = node.jobs.add("shop.divide", **options)
    wait_for(lambda: job.info().state == "DELAYED")
    return job


async def first_of(handles):
    async for handle in handles:
        return handle
    return None


def test_each_timeout_names_the_attempt_and_the_last_error(node, app):
    waiting, job = node.jobs.add("shop.other"), add_failing(node, tags=["batch"])
    handles = app.job(waiting.id), app.job(job.id)
    for wait in (
        lambda: job.result(0.05),
        lambda: app.client.jobs.handle(job.id).result(0.05),
        lambda: asyncio.run(handles[1].aresult(0.05)),
        lambda: next(iter(headrace.as_completed(handles, 0.05))),
        lambda: asyncio.run(first_of(headrace.as_completed(handles, 0.05))),
    ):
        with pytest.raises(headrace.Timeout, match=STATE):
            wait()
    for command in ("wait", job.id), ("wait", "--tag", "batch"), ("log", "--follow", job.id):
        assert STATE in run("job", *command, "--timeout=0.1", *at(node), code=3).stderr


def test_a_wait_for_a_workflow_names_its_failing_part(node, app, warnings):
    root = node.jobs.add_workflow(Spec({"topic": "shop.sum"}, [Spec({"topic": "shop.divide"})]))
    waits = [root.result, lambda timeout=None: asyncio.run(app.job(root.id).aresult(timeout))]
    threads = wait_in_threads(waits)
    try:
        for wait in *waits, app.job(root.id).result:
            with pytest.raises(headrace.Timeout, match=rf"\(shop.divide\) {STATE}"):
                wait(1)
        wait_for(lambda: len(warnings()) == len(waits))
    finally:
        root.stop()
    for thread in threads:
        thread.join()


def test_the_timeout_names_a_running_attempt(node):
    release = threading.Event()
    node.consume("slow", lambda job: release.wait(DEADLINE))
    job = node.jobs.add("slow", max_attempts=3)
    wait_for(lambda: job.info().state == "ACTIVE")
    with pytest.raises(headrace.Timeout, match=r"is still ACTIVE in attempt 1 of 3$"):
        job.result(0.05)
    release.set()


def wait_in_threads(waits):
    def wait_for_stop(wait):
        with pytest.raises(headrace.JobFailed):
            wait()

    threads = [threading.Thread(target=wait_for_stop, args=[wait]) for wait in waits]
    for thread in threads:
        thread.start()
    return threads


@pytest.fixture
def warnings(caplog):
    return lambda: [one for one in records(caplog, logging.WARNING) if "still waiting" in one]


def test_a_wait_without_a_timeout_logs_the_first_failed_attempt(node, app, warnings):
    jobs = [add_failing(node) for _ in range(4)]
    threads = wait_in_threads(
        [
            jobs[0].result,
            app.client.jobs.handle(jobs[1].id).result,
            lambda: asyncio.run(app.job(jobs[2].id).aresult()),
            lambda: next(iter(headrace.as_completed([app.job(jobs[3].id)]))).result(),
        ]
    )
    try:
        with Program("job", "wait", jobs[0].id, *at(node)) as command:
            command.wait_for_log("ZeroDivisionError")
        wait_for(lambda: len(warnings()) == len(jobs))
    finally:
        node.jobs.stop(topic="shop.divide")
    for thread in threads:
        thread.join()
    for job in jobs:
        (warning,) = (one for one in warnings() if job.id in one)
        assert "ZeroDivisionError" in warning


def test_many_waits_log_only_a_few_lines(node, app, warnings):
    async def wait_for_all():
        async with aio.connect(node.endpoint) as client:
            jobs = await client.jobs.add_many([{"topic": "shop.divide"}] * 200)
            waits = asyncio.gather(*(job.result() for job in jobs), return_exceptions=True)
            await asyncio.to_thread(
                wait_for, lambda: any("not logged" in one for one in warnings())
            )
            await client.jobs.stop(topic="shop.divide")
            await waits

    asyncio.run(wait_for_all())
    assert len(warnings()) == 5
