"""How a worker ends."""

import os
import signal

import pytest
from processes import is_running
from waiting import wait_for
from worker_site import COMMAND, DEADLINE, site  # noqa: F401 - fixture

# ruff: noqa: F811 - the fixture `site` is an argument


def is_requeued(job):
    info = job.info()
    return (info.state, info.attempt, info.error) == ("QUEUED", 0, "")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_to_the_process_group_lets_running_jobs_finish(site, node, number):
    worker = site.start("--node", node.endpoint, "--threads=3", "--drain=10m")
    tasks = "hold", "async_hold", "run_program"
    jobs = [node.jobs.add(f"site.{task}", {"name": "held"}) for task in tasks]
    site.started("held", 3)
    os.killpg(worker.pid, number)
    wait_for(lambda: not node.queues["default"].info().consumers, DEADLINE)
    late = node.jobs.add("site.pid")
    site.release("held")
    assert worker.wait() == 0
    assert [job.info().state for job in jobs] == ["SUCCEEDED"] * 3
    assert jobs[2].result() == 0
    assert (late.info().state, site.marks("runs")) == ("QUEUED", [])
    assert site.marks("hook.left") == site.marks("hook.entered")


def test_a_worker_with_a_store_saves_the_last_results(site):
    worker, client = site.back_end()
    job = client.jobs.add("site.hold", {"name": "held"})
    pid = site.started("held")
    worker.terminate()
    worker.wait_for_log("stopping")
    site.release("held")
    assert worker.wait() == 0
    _, client = site.back_end()
    assert client.jobs.handle(job.id).result(DEADLINE) == pid


@pytest.mark.parametrize("drain", ["10m", "0.1"], ids=["second signal", "end of the drain"])
def test_interrupted_jobs_are_requeued(site, node, drain):
    worker = site.start("--node", node.endpoint, "--drain", drain)
    jobs = [node.jobs.add(f"site.{task}", {"name": "held"}) for task in ("obey", "async_hold")]
    pid = site.started("held", 2)
    worker.terminate()
    if drain == "10m":
        worker.wait_for_log("stopping")
        worker.terminate()
    assert worker.wait() == 0
    wait_for(lambda: all(map(is_requeued, jobs)))
    assert site.marks("held.cancelled") == site.marks("hook.left") == [pid]
    assert f"job {jobs[0].id} at site.obey was handed back" in worker.log()


def test_jobs_that_ignore_the_interruption_end_with_their_process(site, node):
    worker = site.start("--node", node.endpoint, "--drain=0")
    job = node.jobs.add("site.run_program", {"name": "program"})
    program = site.started("program")
    worker.terminate()
    assert worker.wait() == 0
    wait_for(lambda: is_requeued(job) and not is_running(program))
    assert site.marks("hook.left") == site.marks("hook.entered")


def test_a_third_signal_kills_a_process_that_hangs(site):
    worker, client = site.back_end("--drain=10m")
    client.jobs.add("site.hang_with_gil", {"name": "hung"})
    pid = site.started("hung")

    def has_exited():
        worker.terminate()
        return worker.returncode is not None

    wait_for(has_exited, DEADLINE)
    assert not is_running(pid)
    assert "so it is killed" not in worker.log()


def test_everything_ends_when_the_parent_is_killed(site):
    worker, client = site.back_end("--threads=2")
    client.jobs.add("site.run_program", {"name": "program"})
    program = site.started("program")
    client.jobs.add("site.hang_with_gil", {"name": "hung"})
    child = site.started("hung")
    worker.kill()
    wait_for(lambda: not is_running(child) and not is_running(program))


def test_a_process_that_gets_sigterm_finishes_its_job_and_is_replaced(site):
    _, client = site.back_end()
    job = client.jobs.add("site.hold", {"name": "held"})
    first = site.started("held")
    os.kill(first, signal.SIGTERM)
    site.release("held")
    assert job.result(DEADLINE) == first
    second = site.started("hook.entered", 2)
    assert client.jobs.add("site.pid").result(DEADLINE) == second


def test_sighup_lets_running_jobs_finish_however_often_it_comes(site, node):
    worker = site.start("--node", node.endpoint, "--drain=10m")
    job = node.jobs.add("site.async_hold", {"name": "held"})
    site.started("held")
    worker.send_signal(signal.SIGHUP)
    worker.wait_for_log("stopping")
    worker.send_signal(signal.SIGHUP)
    worker.terminate()  # systemd can send both signals.
    site.release("held")
    assert worker.wait() == 0
    assert (job.info().state, site.marks("held.cancelled")) == ("SUCCEEDED", [])


def test_a_worker_under_nohup_ignores_sighup(site):
    worker, client = site.back_end(command=("nohup", *COMMAND))
    worker.send_signal(signal.SIGHUP)
    client.jobs.add("site.pid").result(DEADLINE)
    assert "stopping" not in worker.log()
