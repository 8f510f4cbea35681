"""The record of a job's deliveries moves with the job to another owner."""

from __future__ import annotations

import headrace
from travel_site import Owners, holds
from waiting import wait_for


def postpone(job):
    raise headrace.HandBack(after=3600)


def test_a_move_keeps_the_deliveries_of_a_job_that_has_no_error(tmp_path):
    with Owners(tmp_path) as owners:
        queue = owners.queue()
        owners.a.consume("work.a", postpone)
        job = owners.a.jobs.add("work.a")
        wait_for(lambda: job.info().state == "DELAYED", 60)
        before = job.info().delivery_log
        assert [(one.worker, one.outcome) for one in before] == [("a", "returned")]
        queue.move("b")
        holds(owners.b, 1)
        holds(owners.a, 0)
        moved = owners.b.jobs.get(job.id)
        assert (moved.owner, moved.delivery_log) == (owners.b.id, before)
