"""The order and the owner of a client's adds hold even if the client hears nothing for a while."""

import contextlib
import uuid

import headrace
import pytest
from client_site import site  # noqa: F401 - a fixture
from lossy_link import LossyLink
from replica_sets import DEADLINE, cluster  # noqa: F401 - a fixture
from waiting import wait_for


def check_lost_refusal(endpoint, fault, queue_type="unordered"):
    """Lets a full queue refuse two adds unheard, and stores a later add before the `fault`."""
    with (
        contextlib.closing(LossyLink(endpoint)) as link,
        headrace.connect(endpoint) as direct,
        headrace.connect(link.endpoint) as client,
    ):
        direct.queues["steps"].set(topics=["step"], type=queue_type, max_length=1)
        client.jobs.add("step")
        link.loses_answers = True
        first_id = uuid.uuid4().hex
        first = client.jobs.submit("step", key="a", id=first_id)
        other_key = client.jobs.submit("step", key="b")
        client.jobs.submit("after")
        wait_for(lambda: direct.jobs.count(topic="after") == 1)
        direct.queues["steps"].set(max_length=10)
        second = client.jobs.submit("step", key="a")
        wait_for(lambda: direct.jobs.count(topic="step") == 2)
        fault()
        link.reset()

        second.result(DEADLINE)
        with pytest.raises(headrace.Full, match="a later job with the same key"):
            first.result(DEADLINE)
        assert (other_key.exception(DEADLINE) is None) == (queue_type == "unordered")
        assert client.jobs.add("step", key="a", id=first_id).id == first_id


@pytest.mark.parametrize("queue_type", ["unordered", "ordered"])
def test_a_refusal_that_is_lost_with_a_restart_reorders_nothing(site, queue_type):  # noqa: F811
    check_lost_refusal(site.endpoint, lambda: (site.kill(), site.start()), queue_type)


@pytest.mark.ci
def test_a_refusal_that_is_lost_with_a_failover_reorders_nothing(cluster):  # noqa: F811
    cluster.create()
    primary = cluster.primary()
    backup = next(host for host in cluster.hosts if host is not primary)
    check_lost_refusal(backup.endpoint, lambda: (primary.kill(), backup.kill(), backup.start()))


@pytest.mark.ci
def test_a_former_host_stores_no_add_that_demands_the_set(cluster):  # noqa: F811
    cluster.create()
    with (
        contextlib.closing(LossyLink(cluster["a"].endpoint)) as link,
        headrace.connect(link.endpoint, owner="main") as client,
    ):
        client.jobs.add("early")
        link.loses_answers = True
        cluster.run("replicas", "dissolve", "main", "--heir", "a", "--yes")
        link.loses_answers = False
        with pytest.raises(headrace.Unreachable, match="demands the owner main"):
            client.jobs.add("late", timeout=2)
    assert [job["topic"] for job in cluster.json("job", "list")] == ["early"]
