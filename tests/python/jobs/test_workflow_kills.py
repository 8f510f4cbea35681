"""A kill during the add of a workflow leaves all of its jobs, or none (Celery 1700)."""

import sys
import time

import headrace
import pytest
from processes import DEADLINE, Daemon, Process, run_script

PARTS = 10_000
PRODUCER = f"""
import random, sys, headrace

noise = random.Random(1).randbytes  # The store must not be able to compress the payloads.
parts = [headrace.WorkflowSpec(dict(topic="part", payload=noise(500))) for _ in range({PARTS})]
workflow = headrace.WorkflowSpec(dict(topic="root", id="ab" * 16), parts)
with headrace.connect(sys.argv[1]) as client:
    print("adding", flush=True)
    client.jobs.add_workflow(workflow, timeout={DEADLINE})
"""


def bytes_in(data):
    try:
        return sum(file.stat().st_size for file in data.glob("**/[0-9]*.l[od][gb]"))
    except FileNotFoundError:  # LevelDB has just replaced a log with a table.
        return 0


def count_jobs(endpoint):
    with headrace.connect(endpoint) as client:
        return client.jobs.count(timeout=DEADLINE)


def check_all_or_none_and_add_again(data):
    with Daemon("--data", data) as owner:
        assert count_jobs(owner.endpoint) in (0, PARTS + 1)
        run_script(PRODUCER, owner.endpoint)
        assert count_jobs(owner.endpoint) == PARTS + 1


@pytest.mark.slow
@pytest.mark.parametrize("written", [100_000, pytest.param(2_000_000, marks=pytest.mark.ci)])
def test_the_owner_is_killed_while_it_writes_the_jobs(tmp_path, written):
    with (
        Daemon("--data", tmp_path) as owner,
        Process([sys.executable, "-c", PRODUCER, owner.endpoint]) as producer,
    ):
        owner.wait_until(lambda: bytes_in(tmp_path) > written, "the first rows", interval=0.0005)
        owner.kill()
        producer.kill()
    check_all_or_none_and_add_again(tmp_path)


@pytest.mark.parametrize("after", [0.03, pytest.param(0.1, marks=pytest.mark.ci)])
def test_the_producer_is_killed_while_it_sends_the_jobs(tmp_path, after):
    with (
        Daemon("--data", tmp_path) as owner,
        Process([sys.executable, "-c", PRODUCER, owner.endpoint]) as producer,
    ):
        assert producer.line() == "adding"
        time.sleep(after)
        producer.kill()
    check_all_or_none_and_add_again(tmp_path)
