"""A consumer or a node that stops while its owner is letting jobs begin."""

from __future__ import annotations

import headrace
import pytest
from processes import run_script

JOBS = 20_000


def add_keyed_jobs(node: headrace.Node) -> None:
    """A job with a key begins when its owner's answer arrives, which can be at any moment."""
    node.jobs.add_many({"topic": "work", "key": f"k{n % 200}"} for n in range(JOBS))


@pytest.mark.slow
def test_a_consumer_stops_at_any_moment_without_an_abort(node: headrace.Node) -> None:
    add_keyed_jobs(node)
    worker = run_script(
        """
        import sys, threading, time, headrace
        with headrace.Node(join=sys.argv[1]) as node:
            node.wait_ready(20)
            end, patience = time.monotonic() + 3, 20
            while time.monotonic() < end:
                ran = threading.Semaphore(0)
                consumer = node.consume("work", lambda job: ran.release(), parallel=8)
                if not all(ran.acquire(timeout=patience) for _ in range(10)):
                    break
                patience = 1  # After the first round, the jobs may run out.
                time.sleep(0.002)  # the owner's answers now come at their own pace
                consumer.stop()
        """,
        node.endpoint,
    )
    assert worker.returncode == 0, worker.stderr
    assert node.jobs.count(state="SUCCEEDED") >= 10


def test_a_consumer_past_the_limit_is_refused_and_the_others_get_jobs(pair):
    owner, worker = pair
    consumers = [worker.consume(f"work.{n}", lambda job: job.topic) for n in range(1024)]
    with pytest.raises(headrace.Full, match="1024 consumers"):
        worker.consume("more", lambda job: job.topic)
    assert owner.jobs.add("work.1023").result(30) == "work.1023"
    consumers[0].stop()
    worker.consume("more", lambda job: job.topic)
    assert owner.jobs.add("more").result(30) == "more"
