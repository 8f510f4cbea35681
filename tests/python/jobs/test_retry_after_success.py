"""A retry does not repeat the work that a later job with the same unique key has done."""

import headrace
import pytest
from commands import say
from waiting import wait_for


def charge(job):
    if job.params["fails"]:
        raise headrace.GiveUp("declined")


def finished(node, unique, fails, topic="charge", **options):
    job = node.jobs.add(topic, {"fails": fails}, unique=unique, **options)
    wait_for(lambda: job.info().state in ("SUCCEEDED", "GIVEN_UP"))
    return job


@pytest.mark.parametrize("options", [{}, {"level": "memory"}, {"unique_for": "1h"}])
def test_a_retry_is_refused_after_a_later_success(node, options):
    node.consume("charge", charge)
    failed = finished(node, "order 7", True, **options)
    later = finished(node, "order 7", False, **options)
    with pytest.raises(headrace.Invalid, match=f"job {later.id} has succeeded"):
        failed.retry()


def test_a_bulk_retry_leaves_out_only_the_work_that_is_done(node):
    consumers = [node.consume(topic, charge) for topic in ("charge", "refund")]
    finished(node, "earlier", False)
    open_work = [
        finished(node, "earlier", True),
        finished(node, "done", True, topic="refund"),
        finished(node, None, True),
    ]
    done = finished(node, "done", True)
    finished(node, "done", False)
    for consumer in consumers:
        consumer.stop()
    assert done.id in say(node, "job retry --failed --yes", code=1).stderr
    assert {job.retry_of for job in node.jobs.find(state="QUEUED")} == {job.id for job in open_work}
