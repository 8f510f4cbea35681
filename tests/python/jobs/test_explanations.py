"""A node names the true cause when a job waits or is refused."""

import headrace
import pytest
from processes import run_script
from waiting import wait_for


def test_a_job_behind_a_lost_one_names_the_wait_for_its_worker(node):
    node.queues["work"].set(topics="work", lease="50s")
    _, second = (node.jobs.add("work", key="a") for _ in range(2))
    worker = """
        import os, sys
        import headrace
        with headrace.Node(join=sys.argv[1]) as node:
            node.consume("work", lambda job: os._exit(1))
            node.run()
        """
    assert run_script(worker, node.endpoint).returncode == 1
    wait_for(lambda: any(member.state == "dead" for member in node.members()))
    node.consume("work", lambda job: None)
    wait_for(lambda: "if its worker was lost" in second.info().why)
    assert second.info().why.startswith("queue work runs the jobs of each key in order")
    assert second.info().why.endswith("requeued after 55s")  # 1.1 leases


def test_a_batch_above_max_length_is_not_told_to_wait_for_room(node):
    node.queues["work"].set(topics="work", max_length=2)
    with pytest.raises(headrace.Full, match="no room for 3 more jobs.*add fewer jobs at once"):
        node.jobs.add_many([{"topic": "work"}] * 3)
    node.jobs.add_many([{"topic": "work"}] * 2)
    with pytest.raises(headrace.Full, match="no room for 1 more job:.*try again"):
        node.jobs.add("work")


def test_a_schedule_whose_consumer_is_refused_is_not_left_firing(node):
    for n in range(1024):
        node.consume(f"work.{n}", lambda job: None)
    with pytest.raises(headrace.Full, match="1024 consumers"):
        node.schedule("every 1h", name="late")(lambda job: None)
    assert list(node.schedules) == []
