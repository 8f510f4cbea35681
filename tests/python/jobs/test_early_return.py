"""A node warns of a handler that has seen `stopping` and then reports success."""

import asyncio
import contextlib
import threading

import headrace
import pytest
from expectations import coded
from headrace import aio
from waiting import wait_for

CODE = "job.success_after_stop"
DEADLINE = 30


def returns_early(job):
    wait_for(lambda: job.stopping)


def returns_a_result(job):
    wait_for(lambda: job.stopping)
    return "the best so far"


def adds_the_rest(job):
    wait_for(lambda: job.stopping)
    job.add("rest")


def hands_back(job):
    wait_for(lambda: job.stopping)
    raise headrace.HandBack


def finishes_its_steps(job):
    wait_for(lambda: job.stopping)
    return [job.stopping for _ in range(2)]


def checks_the_reason(job):
    wait_for(lambda: job.stop_reason)


@pytest.mark.parametrize(
    ("handler", "warns"),
    [
        (returns_early, True),
        (returns_a_result, True),
        (hands_back, False),
        (finishes_its_steps, False),
        (checks_the_reason, False),
    ],
)
def test_a_closing_node_names_each_job_that_may_be_incomplete(tmp_path, caplog, handler, warns):
    began = threading.Semaphore(0)
    with headrace.Node(data=tmp_path) as node:
        node.consume("work", lambda job: began.release() or handler(job), parallel=2)
        ids = [node.jobs.add("work").id for _ in range(2)]
        assert all(began.acquire(timeout=DEADLINE) for _ in ids)
        node.close(DEADLINE)
    messages = coded(caplog, CODE)
    assert sorted(message.split()[2] for message in messages) == (sorted(ids) if warns else [])
    assert all("(closing)" in message and "HandBack" in message for message in messages)


@pytest.mark.parametrize(
    ("handler", "warnings"), [(returns_early, 1), (returns_a_result, 0), (adds_the_rest, 0)]
)
def test_a_soft_time_limit_warns_once_if_nothing_comes_of_the_jobs(node, caplog, handler, warnings):
    node.consume("work", handler)
    for job in [node.jobs.add("work", soft_time_limit=0.02) for _ in range(3)]:
        job.result(DEADLINE)
    node.close()
    assert len(coded(caplog, CODE)) == warnings


def test_a_stopped_job_causes_no_warning_because_its_result_is_ignored(node, caplog):
    began = threading.Event()
    node.consume("work", lambda job: began.set() or returns_early(job))
    job = node.jobs.add("work")
    assert began.wait(DEADLINE)
    node.jobs.stop(job.id)
    wait_for(lambda: job.info().state == "STOPPED")
    node.close()
    assert not coded(caplog, CODE)


async def polls():
    while not aio.current_job().stopping:
        await asyncio.sleep(0.005)


async def suppresses_its_cancellation():
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.Event().wait()


async def finishes_during_the_drain():
    while not aio.current_job().stop_reason:
        await asyncio.sleep(0.005)


@pytest.mark.parametrize(
    ("work", "drain", "warnings"),
    [
        (polls, DEADLINE, 1),
        (suppresses_its_cancellation, 0, 1),
        (finishes_during_the_drain, DEADLINE, 0),
    ],
)
def test_an_async_handler_causes_the_same_warning(tmp_path, caplog, work, drain, warnings):
    def await_warnings(_):
        """Blocks the loop, because a close without a drain waits only 0.3 s for the log."""
        wait_for(lambda: len(coded(caplog, CODE)) >= warnings)

    async def main():
        began = asyncio.Event()

        async def handler(_):
            asyncio.current_task().add_done_callback(await_warnings)
            began.set()
            await work()

        async with aio.Node(data=tmp_path) as node:
            node.consume("work", handler)
            await node.jobs.add("work")
            await began.wait()
            await node.close(drain)

    asyncio.run(asyncio.wait_for(main(), 2 * DEADLINE))
    assert len(coded(caplog, CODE)) == warnings
