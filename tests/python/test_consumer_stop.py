"""A consumer or a node that stops while its owner is letting jobs begin."""

from __future__ import annotations

import headrace
from conftest import run_script

JOBS = 20_000


def add_keyed_jobs(node: headrace.Node) -> None:
    """A job with a key begins when its owner's answer arrives, which can be at any moment."""
    node.jobs.add_many({"topic": "work", "key": f"k{n % 200}"} for n in range(JOBS))


def test_a_consumer_stops_at_any_moment_without_an_abort(node: headrace.Node) -> None:
    add_keyed_jobs(node)
    worker = run_script(
        """
        import sys, threading, time, headrace
        with headrace.Node(join=sys.argv[1]) as node:
            node.wait_ready(20)
            end = time.monotonic() + 3
            while time.monotonic() < end:
                ran = threading.Semaphore(0)
                consumer = node.consume("work", lambda job: ran.release(), parallel=8)
                if not all(ran.acquire(timeout=1) for _ in range(10)):
                    break
                time.sleep(0.002)  # the owner's answers now come at their own pace
                consumer.stop()
        """,
        node.endpoint,
    )
    assert worker.returncode == 0, worker.stderr
    assert node.jobs.count(state="SUCCEEDED") >= 10
