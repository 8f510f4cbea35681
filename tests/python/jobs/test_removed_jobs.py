"""Jobs that are removed from the middle of a backlog leave the other jobs in place."""

from __future__ import annotations

import headrace
from waiting import wait_for

ROUNDS = 100


def test_removing_a_job_and_a_delayed_neighbour_keeps_the_others(node: headrace.Node) -> None:
    # The plain jobs of "work" are three numbers apart, and a delayed job lies between each two.
    one_round = [{"topic": "work"}, {"topic": "other"}, {"topic": "work", "delay": 0.05}]
    jobs = node.jobs.add_many(one_round * ROUNDS)
    wait_for(lambda: node.queues["default"].info().delayed == 0)
    work = [job.id for n, job in enumerate(jobs) if n % 3 != 1]
    removed = work[20:60]
    for job_id in removed:
        node.jobs.remove(job_id)

    ran: list[str] = []
    node.consume("work", lambda job: ran.append(job.id))
    wait_for(lambda: len(ran) >= len(work) - len(removed))
    assert sorted(ran) == sorted(set(work) - set(removed))
