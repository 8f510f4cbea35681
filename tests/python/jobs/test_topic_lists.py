"""A consumer of a list of topics, whose jobs share its slots."""

import threading

import headrace
import pytest
from waiting import wait_for


def test_a_consumer_takes_the_listed_topics_and_patterns_in_the_order_of_their_jobs(pair):
    owner, worker = pair
    topics = ["b.one", "a", "c.x.y", "b.two", "a"]
    jobs = [owner.jobs.add(topic) for topic in topics]
    unlisted = [owner.jobs.add(topic) for topic in ("a.below", "b", "d")]
    seen = []
    consumer = worker.consume(["a", "b.*", "c.>", "b.one", "a"], lambda job: seen.append(job.topic))
    for job in jobs:
        job.result(30)
    assert seen == topics
    assert {job.info().why.rpartition(" ")[0] for job in unlisted} == {"no node consumes"}
    assert [row.topics for row in owner.queues["default"].info().consumers] == ["b.* and 3 more"]

    consumer.stop()
    wait_for(lambda: not owner.queues["default"].info().consumers)
    assert owner.jobs.add("c.z").info().why.startswith("no node consumes c.z; its last worker, ")


def test_lists_that_begin_alike_stay_apart(node):
    node.consume(["a", "b"], lambda job: "first")
    node.consume(["a", "c"], lambda job: "second")
    assert [node.jobs.add(topic).result(30) for topic in "bc"] == ["first", "second"]


@pytest.mark.parametrize("idle_topics", [["a", "b", "c"], ["b", "c", "d"]])
def test_prefetched_jobs_move_to_an_idle_consumer(pair, idle_topics):
    owner, worker = pair
    release = threading.Event()
    worker.consume(["a", "b", "c"], lambda job: release.wait(60), hwm=10)
    try:
        jobs = [owner.jobs.add(topic) for topic in "abc"]
        wait_for(lambda: all(job.info().state == "ACTIVE" for job in jobs))
        owner.consume(idle_topics, lambda job: "idle")
        assert [job.result(30) for job in jobs[1:]] == ["idle", "idle"]
    finally:
        release.set()


def test_each_topic_counts_against_the_limit_of_consumers(node):
    topics = [f"t{number}" for number in range(1025)]
    with pytest.raises(headrace.Full, match="1024 consumers"):
        node.consume(topics, print)
    node.consume(topics[:-1], print).stop()
    node.consume(topics[1:], lambda job: job.topic)
    assert node.jobs.add("t1024").result(30) == "t1024"


@pytest.mark.parametrize("topics", [[], ["a", "b..c"], ["a", 7]])
def test_a_wrong_list_is_refused(node, topics):
    with pytest.raises(headrace.Invalid):
        node.consume(topics, print)
