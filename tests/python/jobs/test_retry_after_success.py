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


@pytest.mark.parametrize("options", [{}, {"level": "memory"}])
@pytest.mark.parametrize("is_stopped", [False, True])
def test_the_refusal_outlasts_the_successful_job(node, options, is_stopped):
    failed = node.jobs.add("charge", {"fails": True}, unique="order 7", **options)
    if is_stopped:
        failed.stop()
    node.consume("charge", charge)
    wait_for(lambda: failed.info().finished)
    other = finished(node, "order 8", True, **options)
    later = finished(node, "order 7", False, **options)
    node.jobs.remove(later.id)
    with pytest.raises(headrace.Invalid, match=f"job {later.id} has succeeded"):
        failed.retry()
    assert other.retry().info().retry_of == other.id


def test_the_refusal_outlasts_restarts_before_and_after_the_success(tmp_path):
    with headrace.Node(data=tmp_path) as node:
        node.consume("charge", charge)
        failed = finished(node, "order 7", True).id
    with headrace.Node(data=tmp_path) as node:
        node.consume("charge", charge)
        node.jobs.remove(finished(node, "order 7", False).id)
    with (
        headrace.Node(data=tmp_path) as node,
        pytest.raises(headrace.Invalid, match="has succeeded"),
    ):
        node.jobs.handle(failed).retry()


@pytest.mark.slow
def test_one_success_marks_thousands_of_failures_among_many_others(node):
    for _ in range(1100):
        node.jobs.add("charge", unique="sync", level="os").stop()
    node.jobs.add_many([{"topic": "charge", "unique": str(n)} for n in range(12_000)])
    assert node.jobs.stop(state="QUEUED") == 12_000
    consumer = node.consume("charge", charge)
    for key in "sync", "0", "11999":
        node.jobs.remove(finished(node, key, False).id)
    consumer.stop()
    assert "1102" in say(node, "job retry --state stopped --yes", code=1).stderr.replace(",", "")
    assert node.jobs.count(state="QUEUED") == 11_998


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
