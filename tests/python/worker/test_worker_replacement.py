"""Crashes, --max-jobs, --max-memory and hard time limits, each of which replaces a process."""

import os
import signal
from collections import Counter

import headrace
import pytest
from processes import is_running
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

LIMITED = {"time_limit": 0.2, "max_attempts": 1}


def failure(job):
    with pytest.raises(headrace.JobFailed):
        job.result(DEADLINE)
    return job.info()


def test_probation_finds_the_job_that_crashes_its_process(site):
    worker, client = site.back_end("--threads=2")
    client.queues["default"].set(max_crashes=1)
    neighbour = client.jobs.add("site.hold", {"name": "held"})
    site.started("held")
    guilty = client.jobs.add("site.crash")
    site.started("hook.entered", 2)
    site.release("held")
    assert "it crashes its worker" in failure(guilty).error
    neighbour.result(DEADLINE)
    assert neighbour.info().attempt == 0
    assert "was killed by SIGKILL" in worker.log()
    assert len(client.members()) == 2


def test_the_key_of_a_crashed_job_is_free_without_waiting_for_the_lease(site):
    _, client = site.back_end()
    client.queues["default"].set(lease="1h")
    job = client.jobs.add("site.run_program", {"name": "program"}, key="k")
    program = site.started("program")
    os.kill(site.started("hook.entered"), signal.SIGKILL)
    site.started("program", 2)
    wait_for(lambda: not is_running(program))
    site.release("program")
    assert job.result(DEADLINE) == 0


def test_a_worker_whose_app_no_longer_imports_gives_up(site):
    worker, _ = site.back_end()
    (site.folder / "broken").touch()
    os.kill(site.started("hook.entered"), signal.SIGKILL)
    assert worker.wait() == 1
    assert worker.log().count("RuntimeError: the deployment is broken") == 5


def test_max_jobs_neither_loses_nor_repeats_a_job(site):
    _, client = site.back_end("--processes=2", "--threads=3", "--max-jobs=50")
    specs = [{"topic": topic} for topic in ("site.pid", "site.async_pid")] * 100
    jobs = client.jobs.add_many(specs)
    by_process = Counter(job.result(DEADLINE) for job in jobs)
    assert by_process == Counter(site.marks("runs"))
    assert max(by_process.values()) == 50
    assert {job.info().attempt for job in jobs} == {0}
    wait_for(lambda: len(client.members()) == 3, DEADLINE)


def test_max_memory_replaces_a_process_once_its_other_jobs_have_finished(site):
    worker, client = site.back_end("--threads=2", "--max-memory=200MB", "--drain=0")
    neighbour = client.jobs.add("site.hold", {"name": "neighbour"})
    first = site.started("neighbour")
    sizes = [1, 200, 0, 0]
    jobs = client.jobs.add_many([{"topic": "site.leak", "params": {"mebibytes": n}} for n in sizes])
    assert [job.result(DEADLINE) for job in jobs[:2]] == [first, first]
    site.release("neighbour")
    assert neighbour.result(DEADLINE) == first
    second = site.started("hook.entered", 2)
    assert [job.result(DEADLINE) for job in jobs[2:]] == [second, second]
    assert client.jobs.add("site.async_leak", {"mebibytes": 200}).result(DEADLINE) == second
    site.started("hook.entered", 3)
    assert site.marks("runs") == [first] * 2 + [second] * 3
    assert {job.info().attempt for job in jobs} == {0}
    assert worker.log().count("--max-memory is 191 MiB, so a new process replaces it") == 2


@pytest.mark.long
def test_a_process_that_starts_above_max_memory_warns_and_runs_one_job(site):
    worker, client = site.back_end("--max-memory=0.1 GiB", env={"LEAKED_AT_IMPORT": 110})
    jobs = client.jobs.add_many([{"topic": "site.pid"}] * 2)
    assert len({job.result(DEADLINE) for job in jobs}) == 2
    assert "raise --max-memory, which is 102 MiB" in worker.log()


def test_the_last_job_of_a_process_can_wait_for_another_job(site):
    _, client = site.back_end("--max-jobs=1")
    assert client.jobs.add("site.wait_for_another").result(DEADLINE) == site.started("runs")


@pytest.mark.parametrize("task", ["hold", "hang_with_gil", "block_loop"])
def test_a_time_limit_kills_the_process(site, task):
    worker, client = site.back_end("--drain=10m")
    job = client.jobs.add(f"site.{task}", {"name": "hung"}, time_limit=1, max_attempts=1)
    assert "time limit of 1s" in failure(job).error
    replacement = site.started("hook.entered", 2)
    assert not is_running(site.started("hook.entered"))
    assert client.jobs.add("site.pid").result(DEADLINE) == replacement
    assert f"job {job.id} at site.{task} has exceeded its time limit" in worker.log()


def test_a_cancelled_coroutine_does_not_cost_its_process(site):
    _, client = site.back_end()
    job = client.jobs.add("site.async_hold", {"name": "held"}, time_limit=1, max_attempts=1)
    assert "time limit" in failure(job).error
    assert client.jobs.add("site.pid").result(DEADLINE) == site.started("held.cancelled")


def test_after_a_time_limit_neighbours_finish_and_no_job_starts(site):
    worker, client = site.back_end("--threads=3", "--drain=10m")
    neighbour = client.jobs.add("site.hold", {"name": "neighbour"})
    first = site.started("neighbour")
    failure(client.jobs.add("site.hold", {"name": "hung"}, **LIMITED))
    later = client.jobs.add("site.pid")
    worker.wait_for_log("exceeded its time limit")
    site.release("neighbour")
    assert neighbour.result(DEADLINE) == first
    assert later.result(DEADLINE) != first


@pytest.mark.parametrize("options", [{}, {"key": "k"}], ids=["plain", "ordered"])
def test_interrupted_neighbours_pay_nothing(site, options):
    _, client = site.back_end("--threads=2", "--drain=0")
    neighbour = client.jobs.add("site.hold", {"name": "neighbour"}, max_attempts=1, **options)
    # A job that had lost its worker twice would be on probation.
    for run in 1, 2:
        site.started("neighbour", run)
        failure(client.jobs.add("site.hang_with_gil", {"name": "hung"}, **LIMITED))
    last = site.started("neighbour", 3)
    assert (neighbour.info().errors, neighbour.info().probation) == ([], False)
    site.release("neighbour")
    assert neighbour.result(DEADLINE) == last


@pytest.mark.parametrize("queue", [{"type": "ordered"}, {"concurrency": 1}])
def test_a_restricted_job_is_killed_before_its_place_is_reused(site, queue):
    worker, client = site.back_end("--threads=2", "--drain=2")
    # The drain is longer than the grace of 1.5 s, after which an ordinary node frees the place.
    client.queues["strict"].set(lease=5, **queue)
    client.jobs.add("site.hold", {"name": "neighbour"})
    site.started("neighbour")
    hung = client.jobs.add("site.hold", {"name": "hung"}, queue="strict", **LIMITED)
    site.started("hung")
    site.start("--node", worker.ready["listen"])
    after = client.jobs.add("site.is_alive", {"name": "hung"}, queue="strict")
    assert after.result(DEADLINE) is False
    info = failure(hung)
    assert (info.attempt, info.error) == (1, "it ran longer than its time limit of 200ms")


def test_a_silent_owner_cuts_the_drain_short_for_a_restricted_job(site):
    worker, client = site.back_end("--threads=2", "--drain=10m")
    client.queues["strict"].set(lease=2, concurrency=1)
    client.jobs.add("site.hold", {"name": "neighbour"})
    child = site.started("neighbour")
    client.jobs.add("site.hang_with_gil", {"name": "hung"}, queue="strict", **LIMITED)
    worker.wait_for_log("exceeded its time limit")
    worker.pause()
    wait_for(lambda: not is_running(child), DEADLINE)
