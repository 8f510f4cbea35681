"""--limit holds for all processes of a worker together, and each process knows its index."""

import itertools

import headrace
import pytest
from headrace._worker.queue_limits import limits_tag
from processes import Daemon
from waiting import first_that, wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixtures are arguments

APP = """
import asyncio, os, time, headrace
from worker_app import app
INDEX = headrace.process_index()

@app.task
def fit() -> list:
    began = time.monotonic()
    time.sleep(0.05)
    return [began, time.monotonic(), INDEX, os.getpid()]

@app.task
async def afit() -> list:
    return await asyncio.to_thread(fit)

@app.task
def nest() -> list:
    return fit.using(queue="big", now=True).enqueue().result()
"""


@pytest.fixture(autouse=True)
def application(site):
    (site.folder / "lab.py").write_text(APP)


def most_at_once(runs):
    return max(sum(run[0] <= other[0] < run[1] for run in runs) for other in runs)


def test_the_places_are_dealt_out_in_turn():
    tags = [limits_tag({"a": 1, "b": 4}, index, 3)["headrace.limits"] for index in range(3)]
    assert tags == ["a=1,b=1", "a=0,b=2", "a=0,b=1"]


@pytest.mark.parametrize("mode", ["--processes=2", "--foreground"])
def test_the_limit_covers_all_processes_threads_and_owners(site, mode):
    worker, client = site.back_end(mode, "--threads=4", "--limit=big=1", app="lab:app")
    with (
        Daemon("--data", site.folder / "other", "--join", worker.ready["listen"]) as daemon,
        headrace.connect(daemon.endpoint) as other,
    ):
        other.jobs.add("site.pid").result(DEADLINE)
        other.queues["big"].set(backoff=1)
        client.jobs.add("site.hold", {"name": "first"}, queue="big")
        site.started("first")
        topics = ["site.fit", "site.afit"] * 3
        jobs = [one.jobs.add(topic, queue="big") for topic in topics for one in (client, other)]
        other.jobs.add("site.pid").result(DEADLINE)  # Other queues go on.
        assert not any(job.info().finished for job in jobs)
        site.release("first")
        runs = [job.result(DEADLINE) for job in jobs]
        assert (most_at_once(runs), {run[2] for run in runs}) == (1, {0})
        assert client.jobs.add("site.nest", queue="big").result(DEADLINE)


def test_a_waiting_task_in_a_process_without_a_place_does_not_get_the_awaited_job(site):
    _, client = site.back_end("--processes=2", "--limit=big=1", app="lab:app")
    client.jobs.add("site.hold", {"name": "first"}, queue="big")
    site.started("first")
    parent = client.jobs.add("site.nest")
    wait_for(lambda: client.jobs.count(topic="site.fit"), DEADLINE)
    with pytest.raises(headrace.Timeout):
        parent.result(1)
    site.release("first")
    assert parent.result(DEADLINE)[2] == 0


def test_the_index_survives_recycling(site):
    options = "--processes=2", "--max-jobs=1", "--limit=a=1", "--limit=b=1"
    _, client = site.back_end(*options, app="lab:app")
    jobs = [client.jobs.add("site.fit", queue=queue) for queue in "abab"]
    runs = [job.result(DEADLINE) for job in jobs]
    assert [run[2] for run in runs] == [0, 1, 0, 1]
    assert len({run[3] for run in runs}) == 4


@pytest.mark.parametrize("limit", ["big", "big=0", "big=1,big=2", "other=1"])
def test_a_wrong_limit_is_refused(site, limit):
    done = site.run("lab:app", "--data=data", "--queues=big", "--limit", limit)
    assert done.returncode == 2 and "--limit" in done.stderr


def test_a_process_with_a_place_takes_ordinary_jobs_last_and_the_limit_is_named(site):
    _, client = site.back_end("--processes=3", "--threads=1", "--limit=big=1", app="lab:app")
    pids, held, numbers = {}, [], itertools.count()

    def hold(name, **options):
        job = client.jobs.add("site.hold", {"name": name}, **options)
        site.started(name)
        return job

    def next_index():
        *_, index, pid = client.jobs.add("site.fit").result(DEADLINE)
        pids[index] = pid
        return index

    def hold_process_without_place():
        job = hold(name := f"ordinary{next(numbers)}")
        if site.started(name) in (pids[1], pids[2]):
            held.append(name)
            return True
        site.release(name)
        job.result(DEADLINE)
        return False

    wait_for(lambda: len(client.queues["default"].info().consumers) == 6, DEADLINE)
    # An owner waits only briefly for the credit of a process, so a delayed process misses its turn.
    first_that(lambda seen: seen == {1, 2}, lambda: {next_index() for _ in range(6)}, DEADLINE)
    for _ in range(2):
        wait_for(hold_process_without_place, DEADLINE)
    limited = hold("limited", queue="big")
    second = client.jobs.add("site.fit", queue="big")
    wait_for(lambda: "queue big is at the --limit of worker" in second.info().why, DEADLINE)
    site.release("limited")
    for job in limited, second:
        job.result(DEADLINE)
    hold("three")  # No other process has a free thread.
    reasons = [one.reason for one in client.queues["big"].info().consumers]
    assert sorted(reasons) == ["", "", "limit", "limit", "limit", "limit"]
    for name in *held, "three":
        site.release(name)
