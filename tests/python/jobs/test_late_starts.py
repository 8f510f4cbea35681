"""A handler does not begin a job that has gone to another worker while the handler waited."""

import sys
import time

import pytest
from processes import DEADLINE, Process
from waiting import wait_for

# The program holds the GIL, or blocks its loop, until a line arrives on its standard input.
PLAIN = """
import ctypes, sys, headrace
with headrace.Node(join=[sys.argv[1]]) as node:
    node.consume("work", lambda job: print("ran", job.params["n"], flush=True), parallel=4)
    node.wait_ready(30)
    libc = ctypes.PyDLL(None)
    libc.write(1, b"blocked\\n", 8)
    libc.read(0, ctypes.create_string_buffer(1), 1)
    node.run()
"""
ASYNC = """
import asyncio, sys, headrace.aio
async def work(job):
    print("ran", job.params["n"], flush=True)
    if job.params["n"] == 0:  # The tasks of the other jobs exist by now.
        sys.stdin.readline()
async def main():
    async with headrace.aio.Node(join=[sys.argv[1]]) as node:
        node.consume("work", work, parallel=4)
        await node.wait_ready(30)
        print("blocked", flush=True)
        sys.stdin.readline()
        await node.run()
asyncio.run(main())
"""


@pytest.mark.slow
@pytest.mark.parametrize("source", [PLAIN, ASYNC], ids=["plain", "async"])
def test_after_a_pause_no_handler_begins_a_job_that_has_run_elsewhere(node, source):
    node.queues["default"].set(lease=1)
    with Process([sys.executable, "-c", source, node.endpoint]) as worker:
        assert worker.line() == "blocked"
        (member,) = [one.name for one in node.members() if one.id != node.id]
        jobs = [node.jobs.add("work", {"n": n}, key=f"key-{n}") for n in range(4)]

        def running():
            return node.metrics(member)["headrace_consumer_jobs_running"].value

        wait_for(lambda: running() == 4, DEADLINE)
        if source == ASYNC:
            worker.tell("go")
            assert worker.line() == "ran 0"
        worker.pause()
        other = node.consume("work", lambda job: "elsewhere", parallel=4)
        assert [job.result(DEADLINE) for job in jobs] == ["elsewhere"] * 4
        other.stop()
        worker.tell("go")
        worker.resume()

        node.jobs.add("work", {"n": "new"}).result(DEADLINE)
        assert worker.stdout.rest() == "ran new\n"


PREFETCHING = """
import os, sys, headrace
def work(job):
    os.write(1, f"ran {job.params['n']}\\n".encode())
    if job.params["n"] == "last":
        sys.stdin.readline()
with headrace.Node(join=[sys.argv[1]]) as node:
    node.consume("work", work, hwm=200)
    node.run()
"""


@pytest.mark.slow
def test_after_a_pause_no_handler_begins_a_prefetched_job_that_has_run_elsewhere(node):
    node.queues["default"].set(lease=1)
    # After quick jobs, the node passes many jobs to a slot at once.
    names = [*range(1000), "last", *["prefetched"] * 100]
    jobs = node.jobs.add_many([{"topic": "work", "params": {"n": n}} for n in names])
    with Process([sys.executable, "-c", PREFETCHING, node.endpoint]) as worker:
        worker.stdout.line_with("ran last")
        worker.pause()
        other = node.consume("work", lambda job: None, parallel=4)
        for job in jobs[1000:]:
            job.result(DEADLINE)
        other.stop()
        worker.tell("go")
        worker.resume()

        node.jobs.add("work", {"n": "new"}).result(DEADLINE)
        assert "prefetched" not in worker.stdout.rest()


OWNER = """
import sys, headrace
def work(job):
    print("running", flush=True)
    sys.stdin.readline()
    return job._may_begin()
with headrace.Node(data="data") as node:
    node.queues["default"].set(lease=1)
    node.consume("work", work)
    print(node.jobs.add("work").result(60))
"""


def test_a_pause_does_not_concern_the_jobs_of_a_nodes_own_store(tmp_path):
    with Process([sys.executable, "-c", OWNER], cwd=tmp_path) as program:
        assert program.line() == "running"
        program.pause()
        time.sleep(1)  # The length of the pause.
        program.tell("go")
        program.resume()
        assert program.line() == "True"
