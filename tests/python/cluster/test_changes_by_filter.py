"""Changes by filter in a cluster with several owners."""

import headrace
import pytest
import travel_site
from headrace import WorkflowSpec
from job_support import DEADLINE, add
from travel_site import agree, holds
from waiting import wait_for

owners, ahead = travel_site.owners, travel_site.ahead


@pytest.mark.parametrize("change", ["stop", "remove"])
def test_a_change_by_tag_starts_no_root_whose_parts_are_at_another_owner(owners, change):
    a, b, c = owners.all
    for node, name in (a, "a"), (b, "b"):
        node.queues[name].set(topics=f"{name}.>", scope="cluster")
        agree([node, *owners.all], f"$queue.{name}")
    ran = []
    c.consume("*.publish", lambda job: ran.append(job.id))
    for home, here, there in (a, "a", "b"), (b, "b", "a"):  # Either owner may be searched first.
        parts = [WorkflowSpec({"topic": f"{there}.render"})] * 3
        workflow = WorkflowSpec({"topic": f"{here}.publish"}, parts, on_failure="run")
        roots = [home.jobs.add_workflow(workflow) for _ in range(5)]
        holds(b if home is a else a, 15)
        for root in roots:
            tally = getattr(c.jobs, change)(tag=f"workflow:{root.id}", everywhere=True)
            assert (tally.refused, tally.away, tally.partial) == (0, [], False)
        assert {root.info().state for root in roots} == {
            "STOPPED" if change == "stop" else "DROPPED"
        }
        assert c.jobs.count(state=["QUEUED", "DELAYED", "ACTIVE"], everywhere=True) == 0
    assert not ran


@pytest.mark.parametrize("change", ["stop", "remove"])
@pytest.mark.parametrize("apart", [False, True])
def test_a_change_starts_no_error_handler_that_it_selects(owners, change, apart):
    a, b, c = owners.all
    for node, name in (a, "a"), (b, "b"):
        node.queues[name].set(topics=f"{name}.>", scope="cluster")
        agree([node, *owners.all], f"$queue.{name}")
    ran = []
    for node in a, b:
        node.consume(f"{node.name}.alarm", lambda job: ran.append(job.id))
    for home, other in (a, b), (b, a):
        watcher = other if apart else home
        handler = {"topic": f"{watcher.name}.alarm"}
        part = WorkflowSpec({"topic": f"{home.name}.render"}, on_error=handler)
        workflow = WorkflowSpec({"topic": f"{home.name}.publish"}, [part], on_error=handler)
        for _ in range(20):
            home.jobs.add_workflow(workflow)
        holds(watcher, 40 if apart else 80)
        unfinished = ["QUEUED", "DELAYED"]
        tally = getattr(c.jobs if apart else home.jobs, change)(state=unfinished, everywhere=apart)
        assert (tally, tally.refused) == (80, 0)
        assert c.jobs.count(state=[*unfinished, "ACTIVE"], everywhere=True) == 0
    assert not ran


def test_a_stop_spares_the_parts_of_a_parent_at_an_offline_owner(owners):
    a, b, c = owners.all
    b.queues["b"].set(topics="b.>", scope="cluster")
    agree([b, *owners.all], "$queue.b")
    part = WorkflowSpec({"topic": "b.render", "tags": ["customer"]})
    a.jobs.add_workflow(WorkflowSpec({"topic": "publish", "tags": ["customer"]}, [part] * 2))
    c.jobs.add_workflow(WorkflowSpec({"topic": "publish"}, [part]))
    b.jobs.add("b.plain", tags=["customer"])
    holds(b, 4)
    a.close()
    travel_site.misses(c, "a")
    tally = c.jobs.stop(tag="customer", everywhere=True)
    assert (tally, tally.refused, [one.name for one in tally.away]) == (2, 2, ["a"])
    assert "has to end first" in tally.why
    assert c.jobs.stop(topic="b.render", everywhere=True) == 2


def test_a_change_at_one_owner_says_that_it_has_left_jobs_out(owners, caplog):
    owners.queue()
    add(owners.b, 3)
    holds(owners.a, 3)
    with headrace.Node(join=owners.b.endpoint, owner="b") as storeless:
        storeless.wait_ready(DEADLINE)
        for node in owners.b, storeless:
            caplog.clear()
            tally = node.jobs.stop(topic="work.>")
            assert (tally, tally.partial) == (0, True)
            wait_for(lambda: "left out the cluster queue" in caplog.text)
            assert node.jobs.count().partial and node.jobs.find().partial
    with headrace.connect(owners.b.endpoint) as client:
        caplog.clear()
        assert client.jobs.stop(topic="other").partial
        assert "left out" not in caplog.text
        for _ in range(2):
            assert client.jobs.stop(topic="work.a").partial
        assert caplog.text.count("left out the cluster queue") == 1
        tally = client.jobs.stop(topic="work.a", everywhere=True)
        assert (tally, tally.partial) == (3, False)


def test_a_single_owner_leaves_nothing_out(node):
    assert not node.jobs.stop(topic="*").partial
    assert not node.jobs.find().partial
