"""Tasks that wait for other jobs."""

import signal

import headrace
import pytest
from processes import children_of
from waiting import wait_for
from worker_site import DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument

APP = {"app": "failing_app:app"}


@pytest.mark.parametrize("task", ["tree", "async_tree"])
def test_a_lent_slot_takes_only_awaited_jobs(site, task):
    _, client = site.back_end("--async-jobs=1", "--log-level=warning", **APP)
    # After many quick jobs, the process fetches jobs in advance.
    leaves = [{"topic": f"site.{task}", "params": {"root": 0, "depth": 0}}] * 300
    roots = [{"topic": f"site.{task}", "params": {"root": n, "depth": 2}} for n in range(10)]
    jobs = client.jobs.add_many(leaves + roots)[len(leaves) :]
    assert [job.result(DEADLINE) for job in jobs] == [1] * len(roots)


def test_a_part_that_is_retried_can_depend_on_jobs_that_nobody_awaits(site):
    _, client = site.back_end("--threads=1", **APP)
    assert client.jobs.add("site.gather_siblings").result(DEADLINE) == 3


def test_a_task_learns_that_its_part_has_hung(site):
    _, client = site.back_end("--drain=10m", **APP)
    job = client.jobs.add("site.whole", {"does": "hold", "time_limit": 0.2})
    assert "time limit" in job.result(DEADLINE)
    assert len(site.marks("whole")) == 1


def test_a_task_outlives_a_part_that_hangs_with_the_gil(site):
    _, client = site.back_end("--drain=0", **APP)
    job = client.jobs.add("site.whole", {"does": "hold_gil", "time_limit": 0.2})
    assert "time limit" in job.result(DEADLINE)
    assert len(site.marks("whole")) == 3


@pytest.mark.ci
def test_a_part_that_crashes_is_blamed_and_its_parent_is_not(site):
    worker, client = site.back_end(**APP)
    client.queues["default"].set(max_crashes=1)
    job = client.jobs.add("site.whole", {"does": "kill"})
    assert "it crashes its worker" in job.result(DEADLINE)
    assert "crashed" not in [delivery.outcome for delivery in job.info().delivery_log]
    wait_for(lambda: len(children_of(worker.pid)) == 1, DEADLINE)


@pytest.mark.ci
def test_the_retry_of_a_hung_part_gets_a_process_during_the_drain(site):
    _, client = site.back_end("--drain=10m", **APP)
    client.queues["default"].set(backoff="1ms")
    job = client.jobs.add("site.whole", {"does": "hold", "time_limit": 1, "max_attempts": 2})
    site.started("part", 2)
    site.release("part")
    assert job.result(DEADLINE) == "done"
    assert len(site.marks("whole")) == 1


@pytest.mark.parametrize("task", ["whole", "async_whole"])
def test_a_shutdown_requeues_a_task_whose_part_does_not_run(site, task):
    _, client = site.back_end("--queues=default", **APP)
    client.queues["parents"].set(topics=f"site.{task}")
    worker = site.start(f"--node={client.endpoint}", "--queues=parents", "--drain=10m", **APP)
    job = client.jobs.add(f"site.{task}", {"does": "hold", "delay": 3600})
    site.started("whole")
    worker.send_signal(signal.SIGTERM)
    assert worker.wait() == 0
    info = job.info()
    assert (info.state, info.attempt) == ("QUEUED", 0)
    assert "WARNING" not in worker.log() and "failed" not in worker.log()


def test_a_shutdown_waits_for_a_task_whose_part_runs_elsewhere(site):
    _, client = site.back_end("--queues=default", **APP)
    client.queues["parents"].set(topics="site.whole")
    worker = site.start(f"--node={client.endpoint}", "--queues=parents", "--drain=10m", **APP)
    job = client.jobs.add("site.whole", {"does": "hold"})
    site.started("part")
    worker.send_signal(signal.SIGTERM)
    with pytest.raises(headrace.Timeout):
        job.result(2.5)  # A task whose part does not run is interrupted within this time.
    site.release("part")
    assert job.result(DEADLINE) == "done"
    assert worker.wait() == 0
