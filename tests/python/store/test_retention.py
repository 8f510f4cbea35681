"""Which finished jobs give way on a small disk, and which stay."""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import headrace
import pytest
from processes import Daemon, run, run_command
from waiting import wait_for

MEGABYTE = os.urandom(1 << 20)


@pytest.fixture
def store(tmp_path: Path) -> Iterator[Daemon]:
    """A daemon on a disk of 300 MiB."""
    mount = 'mount -t tmpfs -o size=300m,mode=700 none "$0" && exec "$@"'
    small_disk = ["unshare", "--mount", "sh", "-c", mount, tmp_path]
    if run_command([*small_disk, "true"], code=None).returncode != 0:
        pytest.skip("a small disk of its own needs root")
    with Daemon("--data", tmp_path / "data", prefix=small_disk) as daemon:
        yield daemon


@pytest.fixture
def worker(store: Daemon) -> Iterator[headrace.Node]:
    with headrace.Node(join=store.endpoint) as node:
        node.consume("large.*", lambda job: MEGABYTE * 8)
        yield node


def give_up(job: headrace.RunningJob) -> None:
    raise headrace.GiveUp("the bank is down")


@pytest.mark.slow
def test_the_oldest_results_of_any_queue_give_way_and_say_why(worker: headrace.Node) -> None:
    worker.queues["first"].set(topics="large.first")
    jobs = []
    for topic in ["large.first"] + ["large.later"] * 49:
        jobs.append(worker.jobs.add(topic))
        jobs[-1].result(20)
    assert jobs[-2].result(20) == MEGABYTE * 8
    with pytest.raises(headrace.NotFound, match="deleted, because old results .* on the disk"):
        jobs[0].result(20)


@pytest.mark.slow
def test_results_give_way_before_an_add_is_refused(worker: headrace.Node) -> None:
    for _ in range(8):
        worker.jobs.add("large.result").result(20)
    assert worker.jobs.count(state="SUCCEEDED") == 8
    with pytest.raises(headrace.Full):
        for _ in range(300):
            worker.jobs.add("waiting", payload=MEGABYTE)
    assert worker.jobs.count(state="SUCCEEDED") == 1
    assert worker.jobs.count(state="QUEUED") > 180  # So they have got the space of the results.


@pytest.mark.slow
def test_status_warns_of_dead_letters_before_they_fill_the_disk(
    store: Daemon, worker: headrace.Node
) -> None:
    def troubles() -> dict[str, list[dict[str, str]]]:
        status = json.loads(run("status", "--json", "--node", store.endpoint, code=None).stdout)
        return {one["code"]: one["remedies"] for one in status["troubles"]}

    worker.consume("pay", give_up)
    worker.jobs.add("pay", payload=MEGABYTE * 8)
    wait_for(lambda: "jobs.failed" in troubles())
    assert "disk.failed_jobs" not in troubles()
    worker.jobs.add_many([{"topic": "pay", "payload": MEGABYTE * 8}] * 3)
    wait_for(lambda: "disk.failed_jobs" in troubles())
    assert "disk.low" not in troubles()
    assert "job remove --failed" in troubles()["disk.failed_jobs"][-1]["command"]
    run("job", "remove", "--failed", "--yes", "--node", store.endpoint)
    assert "disk.failed_jobs" not in troubles()


def test_a_removed_job_says_so(tmp_path: Path) -> None:
    with headrace.Node(data=tmp_path, beacon=False) as node:
        node.consume("work", lambda job: 1)
        job = node.jobs.add("work")
        job.result(20)
        node.jobs.remove(job.id)
        with pytest.raises(headrace.NotFound, match="because it was removed"):
            job.result(20)
