"""Today's tasks share a cluster with a daemon of a release."""

from contextlib import closing

import headrace
import pytest
from other_build import Elsewhere
from processes import DEADLINE, Daemon, run
from releases import RELEASES, since
from waiting import wait_for

pytestmark = [pytest.mark.long, pytest.mark.released]


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_released_daemon_passes_the_options_of_tasks_on(release, tmp_path, caplog):
    app = headrace.App("shop")
    app.task(lambda: None, name="shop.charge", max_attempts=1, priority=8)
    with Daemon(
        "--name", "old", "--data", tmp_path / "old", program=RELEASES[release].program
    ) as old:
        with headrace.Node(join=old.endpoint) as worker:
            app.declare_tasks(worker)
        assert "does not get the options of its task: old;" in caplog.text
        with headrace.Node(data=tmp_path / "new", join=old.endpoint) as new:
            wait_for(lambda: new.settings.items("$task."), DEADLINE)
            added = run(
                "job",
                "add",
                "shop.charge",
                "--node",
                new.endpoint,
                program=RELEASES[release].program,
            )
            info = new.jobs.get(added.stdout.strip())
            assert (info.max_attempts, info.priority) == (1, 8)


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_worker_names_a_released_owner_that_calls_no_failure_hook(release, tmp_path, caplog):
    app = headrace.App("shop", queues={"mail": {"rate": "10/s"}})
    app.task(lambda: None, name="shop.charge")
    app.on_failure(lambda failure: None, name="shop.alert")
    with (
        Daemon("--name", "old", "--data", tmp_path, program=RELEASES[release].program) as old,
        headrace.Node(join=old.endpoint) as worker,
    ):
        app.declare_tasks(worker)
        assert worker.queues["mail"].info().options == {"rate": "10/s"}
    assert "call no failure hook and have the backoff of their queue" in caplog.text


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_released_owner_keeps_its_limit_of_follow_up_jobs(release, tmp_path):
    def fan_out(job):
        for _ in range(10_000):
            job.add("mail")
        with pytest.raises(headrace.Full, match="at most 10000 jobs.*release before 0.4"):
            job.add("mail")

    with (
        Daemon("--data", tmp_path, program=RELEASES[release].program) as old,
        headrace.Node(join=old.endpoint) as worker,
    ):
        worker.consume("newsletter", fan_out)
        worker.jobs.add("newsletter", max_attempts=1).result(DEADLINE)
        assert worker.queues["default"].info().queued == 10_000


@pytest.mark.parametrize("release", since("0.3.0"))
def test_waiting_handlers_get_their_results_from_a_released_owner(release, tmp_path):
    def descend(job):
        assert job.is_last_attempt is (None if release == "0.3.0" else False)
        depth = job.params["depth"]
        return depth and 1 + worker.jobs.add("tree", {"depth": depth - 1}).result(DEADLINE)

    with (
        Daemon("--data", tmp_path, program=RELEASES[release].program) as old,
        headrace.Node(join=old.endpoint) as worker,
    ):
        depths = [0] * 200 + [2] * 20
        jobs = worker.jobs.add_many({"topic": "tree", "params": {"depth": n}} for n in depths)
        worker.consume("tree", descend)
        assert [job.result(DEADLINE) for job in jobs] == depths


@pytest.mark.parametrize("release", since("0.3.0"))
def test_many_results_come_from_a_released_owner(release, tmp_path):
    def zeros(size: int) -> bytes:
        return bytes(size)

    with (
        Daemon("--data", tmp_path, program=RELEASES[release].program) as old,
        headrace.Node(join=old.endpoint) as worker,
        closing(headrace.App("shop", node=old.endpoint)) as app,
    ):
        task, sizes = app.task(zeros, name="shop.zeros"), [10, 20_000] * 150
        jobs = task.enqueue_many((size,) for size in sizes)
        worker.consume(task.topic, task.run_job)
        assert set(headrace.as_completed(jobs, DEADLINE)) == set(jobs)
        assert [len(job.result(DEADLINE)) for job in jobs] == sizes


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_kill_is_refused_at_a_released_owner_and_through_a_released_node(release, tmp_path):
    with (
        Elsewhere(RELEASES[release], {"data": str(tmp_path / "old")}) as old,
        headrace.Node(data=tmp_path / "new", join=old.endpoint) as new,
        headrace.connect(old.endpoint) as client,
    ):
        new.wait_ready(DEADLINE)
        at_old, at_new = client.jobs.add("work"), new.jobs.add("work")
        for jobs, job in (new.jobs, at_old), (client.jobs, at_old), (client.jobs, at_new):
            with pytest.raises(headrace.Unreachable, match="release 0.3, which cannot kill jobs"):
                jobs.stop(job.id, kill_after=0)
            assert job.info().state == "QUEUED"
        tally = new.jobs.stop(topic="work", everywhere=True, kill_after=0)
        assert (tally.refused, tally.away) == (1, []) and "cannot kill jobs" in tally.why


@pytest.mark.parametrize("release", ["0.3.0"])
def test_a_released_worker_is_not_expected_to_kill(release, tmp_path):
    with (
        headrace.Node(data=tmp_path) as new,
        Elsewhere(RELEASES[release], {"join": new.endpoint}) as old,
    ):
        old.do("node.consume('work', lambda job: __import__('time').sleep(600))")
        job = new.jobs.add("work")
        wait_for(lambda: job.info().state == "ACTIVE", DEADLINE)
        with pytest.raises(headrace.Invalid, match="runs release 0.3 or earlier"):
            job.stop(kill_after=0)
        assert job.stop()
