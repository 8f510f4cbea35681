"""Outcomes that cannot give way, on a disk that is too small for them."""

import os
from collections.abc import Iterator
from pathlib import Path

import headrace
import pytest
from processes import Daemon, run, run_command
from waiting import wait_for
from workflow_rows import add_workflow, part

pytestmark = pytest.mark.slow

LARGE = os.urandom(4_000_000)


@pytest.fixture
def store(tmp_path: Path) -> Iterator[Daemon]:
    """A daemon on a disk of 160 MiB, of which the file `filler` takes 40."""
    mount = 'mount -t tmpfs -o size=160m,mode=700 none "$0" && fallocate -l 40M "$0/filler"'
    small_disk = ["unshare", "--mount", "sh", "-c", f'{mount} && exec "$@"', tmp_path]
    if run_command([*small_disk, "true"], code=None).returncode != 0:
        pytest.skip("a small disk of its own needs root")
    with Daemon("--data", tmp_path / "data", prefix=small_disk) as daemon:
        yield daemon


@pytest.fixture
def worker(store: Daemon) -> Iterator[headrace.Node]:
    with headrace.Node(join=store.endpoint) as node:
        yield node


def test_parts_wait_for_disk_space_while_other_jobs_go_on(
    store: Daemon, worker: headrace.Node, tmp_path: Path
) -> None:
    runs: list[str] = []

    def handle(job: headrace.RunningJob) -> bytes | None:
        runs.append(job.id)
        return LARGE if job.topic == "work.large" else None

    worker.consume("work.*", handle)
    root = add_workflow(worker, {"topic": "work.merge"}, *[part("work.large")] * 40)
    store.wait_for_log("job.waits_for_disk")
    worker.jobs.add("work.other").result(30)
    before = len(runs)
    os.truncate(f"/proc/{store.pid}/root{tmp_path}/filler", 0)
    wait_for(lambda: len(runs) > before + 2, 30)
    run("job", "remove", root, "--node", store.endpoint)
    wait_for(lambda: worker.jobs.count(state="ACTIVE") == 0, 30)
    assert len(runs) == len(set(runs)) < 40
    assert "could not be written" not in store.log()


def test_jobs_that_handlers_add_do_not_fill_the_disk(store: Daemon, worker: headrace.Node) -> None:
    worker.jobs.add_many([{"topic": "split"}] * 60)
    worker.consume("split", lambda job: job.add("piece", payload=LARGE))
    store.wait_for_log("job.waits_for_disk")

    def is_done() -> bool:
        return worker.jobs.count(topic="piece", state="SUCCEEDED") > before

    before = worker.jobs.count(topic="piece")
    assert before < 30
    worker.consume("piece", lambda job: None)
    wait_for(is_done, 60)
    assert "could not be written" not in store.log()
