"""Threads of the application that do not end."""

# ruff: noqa: F811 - the fixture `site` is an argument

import headrace
import pytest
from processes import is_running
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

POOLS = """
import asyncio, concurrent.futures, contextlib, threading
from headrace._worker import pool_calls
from worker_app import app, mark, run_program

pool_calls._IN_FULL_POOL = 0
pool = concurrent.futures.ThreadPoolExecutor(2)

@app.around_worker
async def async_life():
    yield
    mark("async_hook.left")

@app.task(name="hang")
async def hang(name: str) -> None:
    await asyncio.to_thread(run_program, name)

@app.task(name="give_up")
async def give_up(name: str) -> None:
    started = threading.Event()
    call = asyncio.wrap_future(pool.submit(lambda: (started.set(), run_program(name))))
    await asyncio.to_thread(started.wait)
    call.cancel()
"""


def start(site, source, *arguments):
    (site.folder / "shop.py").write_text(source)
    return site.back_end("--drain=10m", *arguments, app="shop")


@pytest.mark.ci
def test_a_process_is_replaced_if_a_job_that_timed_out_has_left_a_thread(site):
    worker, client = start(site, POOLS)
    other = client.jobs.add("site.hold", {"name": "held"})
    first = site.started("held")
    late = client.jobs.add("hang", {"name": "program"}, time_limit=1, max_attempts=1)
    with pytest.raises(headrace.JobFailed, match="time limit"):
        late.result(DEADLINE)
    site.release("held")
    assert other.result(DEADLINE) == first
    assert client.jobs.add("site.async_pid").result(DEADLINE) != first
    wait_for(lambda: not is_running(site.started("program")))
    worker.wait_for_log("has failed permanently")
    assert worker.log().count("has failed permanently") == 1


def test_a_process_is_replaced_once_cancelled_calls_fill_a_pool(site):
    worker, client = start(site, POOLS)
    first = site.started("hook.entered")
    client.jobs.add("give_up", {"name": "one"}).result(DEADLINE)
    assert client.jobs.add("site.async_pid").result(DEADLINE) == first
    client.jobs.add("give_up", {"name": "two"}).result(DEADLINE)
    second = site.started("hook.entered", 2)
    assert client.jobs.add("site.async_pid").result(DEADLINE) == second
    assert worker.log().count("has left a call running") == 1
    assert site.marks("async_hook.left") == site.marks("hook.left") == [first]
    assert "so it is killed" not in worker.log()


LINGERING = """
import atexit, multiprocessing, signal, threading
from headrace._worker import exit_limit
from worker_app import app, mark

exit_limit._THREADS_WITHIN = 0.2
exit_limit._EXIT_WITHIN = {exit_within}
atexit.register(mark, "atexit")
{keeper}.start()
"""


def test_a_thread_of_the_application_does_not_keep_the_worker_alive(site):
    keeper = "threading.Thread(target=threading.Event().wait, name='poller')"
    worker, _ = start(site, LINGERING.format(keeper=keeper, exit_within=600))
    worker.terminate()
    assert worker.wait() == 0
    assert site.marks("atexit") == [site.started("hook.entered"), worker.pid]
    assert worker.log().count(": poller; stop them") == 2


def test_a_process_of_the_application_does_not_keep_the_worker_alive(site):
    keeper = "multiprocessing.get_context('fork').Process(target=signal.pause)"
    worker, _ = start(site, LINGERING.format(keeper=keeper, exit_within=0.5))
    worker.terminate()
    wait_for(lambda: worker.returncode is not None, DEADLINE)
    assert worker.returncode == 0


@pytest.mark.ci
def test_a_job_that_outlasts_the_drain_of_such_a_process_counts_a_lost_worker(site):
    _, client = start(site, POOLS, "--drain=0.5")
    other = client.jobs.add("site.hold", {"name": "held"})
    site.started("held")
    for name in "one", "two":
        client.jobs.add("give_up", {"name": name})
    site.started("held", 2)
    assert [delivery.outcome for delivery in other.info().delivery_log] == ["lost", "active"]
    site.release("held")
