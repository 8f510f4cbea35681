"""Delayed jobs that have become due keep the order of their times when their queue moves."""

from __future__ import annotations

import travel_site
from travel_site import consume
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


def test_a_move_keeps_due_jobs_in_the_order_of_their_times(owners):
    queue = owners.queue(type="ordered")
    jobs = owners.a.jobs.add_many(
        [{"topic": "work.a", "delay": delay} for delay in (0.15, 0.1, 0.05)]
    )
    wait_for(lambda: queue.info().queued == len(jobs))
    queue.move("b")
    consume(owners.b).expect(list(jobs)[::-1])
