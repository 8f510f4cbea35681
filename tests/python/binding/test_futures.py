"""Futures: of results, and of handles."""

from __future__ import annotations

import asyncio
import concurrent.futures
import threading
from pathlib import Path

import headrace
import pytest
from processes import run_script
from waiting import wait_for


def test_a_future_has_what_result_returns_or_raises(node: headrace.Node) -> None:
    good, bad = node.jobs.add("good"), node.jobs.add("bad")
    futures = [good.future(), bad.future(), good.future()]
    assert not any(future.done() for future in futures)

    @node.consumer(">")
    def run(job: headrace.RunningJob) -> dict[str, int]:
        if job.topic == "bad":
            raise headrace.Cancel("broken")
        return {"a": 1}

    done, _ = concurrent.futures.wait(futures, 20)
    assert len(done) == 3
    assert futures[0].result() == futures[2].result() == {"a": 1}
    with pytest.raises(headrace.JobFailed, match="broken"):
        futures[1].result()


def test_thousands_of_futures_need_no_thread_each(node: headrace.Node) -> None:
    threads = threading.active_count()
    jobs = node.jobs.add_many([{"topic": "work", "params": {"i": i}} for i in range(2000)])
    futures = [job.future() for job in jobs]
    assert threading.active_count() == threads
    assert len(list(Path("/proc/self/task").iterdir())) < 100
    node.consume("work", lambda job: job.params["i"], parallel=4)
    assert [future.result(20) for future in futures] == list(range(2000))


def test_a_node_that_closes_ends_its_futures(tmp_path: Path) -> None:
    with headrace.Node(data=tmp_path) as node:
        job = node.jobs.add("nobody.runs.this")
        future, cancelled = job.future(), job.future()
        assert cancelled.cancel()
    with pytest.raises(headrace.Closed):
        future.result(20)
    assert cancelled.cancelled()
    with pytest.raises(headrace.Closed):
        job.future()


def test_who_waits_for_a_cancelled_future_is_told(node: headrace.Node) -> None:
    jobs = [node.jobs.add("work") for _ in range(3)]
    before, meanwhile, ended = (job.future() for job in jobs)
    assert before.cancel()
    assert concurrent.futures.wait([before], 20).done == {before}
    waits = threading.Thread(target=concurrent.futures.wait, args=([meanwhile], 20))
    waits.start()
    assert meanwhile.cancel()
    assert meanwhile.cancel()
    waits.join(10)
    assert not waits.is_alive()
    node.consume("work", lambda job: 7)
    assert jobs[0].result(20) == ended.result(20) == 7
    assert set(concurrent.futures.as_completed([before, meanwhile, ended], 20)) == {
        before,
        meanwhile,
        ended,
    }


def test_asyncio_may_give_up_and_the_program_ends(tmp_path: Path) -> None:
    done = run_script(
        """
        import asyncio, sys, headrace
        async def wait(job):
            try:
                await asyncio.wait_for(asyncio.wrap_future(job.future()), 0.05)
            except asyncio.TimeoutError:
                print("gave up", flush=True)
        node = headrace.Node(data=sys.argv[1])
        asyncio.run(wait(node.jobs.add("nobody.runs.this")))
        """,
        tmp_path,
        timeout=20,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "gave up\n", "")


def test_asyncio_gets_a_result(node: headrace.Node) -> None:
    async def ask() -> object:
        job = node.jobs.add("work")
        node.consume("work", lambda job: "done")
        return await asyncio.wait_for(asyncio.wrap_future(job.future()), 20)

    assert asyncio.run(ask()) == "done"


def test_an_open_future_lets_go_of_what_waits_for_it(node: headrace.Node) -> None:
    class Seen:
        pass

    job = node.jobs.add("work")
    future = job.future()
    seen: list[object] = []
    future.add_done_callback(lambda done: seen.append(done.result()))
    del future
    node.consume("work", lambda job: 7)
    wait_for(lambda: seen == [7])


# The class Future is imported by the first of these calls.
def test_the_first_submits_may_come_from_many_threads_at_once(tmp_path: Path) -> None:
    done = run_script(
        """
        import builtins, sys, threading, time, headrace
        usual = builtins.__import__
        def slow(*arguments, **named):  # lets the others run, as a real import does now and then
            time.sleep(0.02)
            return usual(*arguments, **named)
        with headrace.Node(data=sys.argv[1]) as node:
            together = threading.Barrier(4)
            def add():
                together.wait()
                node.jobs.submit("work").result(20)
            threads = [threading.Thread(target=add) for _ in range(4)]
            builtins.__import__ = slow
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            print(len(node.jobs.find()))
        """,
        tmp_path,
        timeout=20,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, "4\n", "")
