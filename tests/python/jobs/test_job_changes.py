"""Changing the priority of waiting jobs, and running delayed jobs now."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import client_site
import headrace
import headrace.aio
import headrace.testing
import pytest
import travel_site
from commands import ask, at, complaint, say
from headrace import WorkflowSpec
from processes import DEADLINE
from travel_site import consume, holds
from waiting import wait_for

site = client_site.site
owners, ahead = travel_site.owners, travel_site.ahead
LATER = {"delay": 3600}


def test_changes_outlast_a_kill_of_the_owner(site):
    with headrace.connect(site.endpoint) as client:
        jobs = [client.jobs.add("work.a", {"n": n}) for n in range(4)]
        delayed = [client.jobs.add("work.b", **LATER) for _ in range(3)]
        assert jobs[0].change(priority=0) is True
        assert client.jobs.change(where="n >= 2", priority=8) == 2
        assert say(site, f"job change {delayed[0].id} --run-now --priority 9").stdout.split() == [
            delayed[0].id
        ]
        assert client.jobs.change(delayed[1].id, run_now=True) is True
    site.kill()
    site.start()
    listed = ask(site, "job list")
    assert [job["priority"] for job in listed] == [0, 4, 8, 8, 9, 4, 4]
    assert [job["state"] for job in listed] == ["QUEUED"] * 6 + ["DELAYED"]
    with headrace.Node(join=site.endpoint) as worker:
        ran = consume(worker)
        ran.expect([delayed[0], jobs[2], jobs[3], jobs[1], delayed[1], jobs[0]])
        assert ask(site, "job change --topic work.> --run-now --yes")["count"] == 1
        wait_for(lambda: ran[-1] == delayed[2].id)


def test_a_key_keeps_its_order_and_a_retried_copy_keeps_the_priority(node):
    jobs = [node.jobs.add("work.a", {"odd": n % 2}, key="k") for n in range(6)]
    other, stopped = node.jobs.add("work.a"), node.jobs.add("idle")
    assert node.jobs.change(where="odd = 1", priority=9) == 3
    assert other.change(priority=0) and stopped.change(priority=7) and node.jobs.stop(stopped.id)
    assert node.jobs.retry(stopped.id).info().priority == 7
    ran = consume(node)
    wait_for(lambda: len(ran) == 7)
    assert [id for id in ran if id != other.id] == [job.id for job in jobs]


def test_a_waiting_parent_gets_the_priority_but_never_runs_early(node):
    ran = consume(node, "work.sum")
    part = WorkflowSpec({"topic": "work.part", **LATER})
    root = node.jobs.add_workflow(WorkflowSpec({"topic": "work.sum"}, [part]))
    assert root.change(run_now=True) is False
    assert "waits for its parts" in complaint(
        "job", "change", root.id, "--run-now", *at(node), code=1
    )
    assert node.jobs.change(topic="work.>", run_now=True) == 1
    assert node.jobs.change(tag=f"workflow:{root.id}", priority=9, run_now=True) == 2
    assert (root.info().state, root.info().priority, ran) == ("DELAYED", 9, [])
    consume(node, "work.part")
    root.result(DEADLINE)


def test_what_cannot_be_changed_is_reported(node):
    job = node.jobs.add("work.a")
    for wrong in ({}, {"priority": 10}, {"priority": -1}, {"run_now": False}):
        with pytest.raises(headrace.Invalid, match="priority"):
            job.change(**wrong)
    with pytest.raises(headrace.Invalid, match="exactly one"):
        node.jobs.change(priority=1)
    with pytest.raises(headrace.NotFound):
        node.jobs.change("1" * 32, priority=1)
    assert "--run-now" in say(node, f"job change {job.id}", code=2).stderr
    assert "--priority" in say(node, f"job change {job.id} --priority 10", code=2).stderr
    node.jobs.stop(job.id)
    assert job.change(priority=9) is False
    assert "is STOPPED" in say(node, f"job change {job.id} --priority 9", code=1).stderr
    assert node.jobs.change(state="STOPPED", priority=9) == 0
    assert job.info().priority == 4


def test_async_calls_and_the_handles_of_tasks_change_jobs(site):
    app = headrace.App("shop", node=site.endpoint)

    @app.task
    def bill() -> None: ...

    async def change():
        async with headrace.aio.connect(site.endpoint) as client:
            job = await client.jobs.add("work.a", **LATER)
            assert await job.change(run_now=True)
            assert await client.jobs.change(topic="work.a", priority=7) == 1
            assert await task.achange(run_now=True)
            return await job.info(), await client.jobs.get(task.id)

    task = bill.using(**LATER).enqueue()
    assert task.change(priority=7)
    assert [(job.state, job.priority) for job in asyncio.run(change())] == [("QUEUED", 7)] * 2
    app.close()


@pytest.mark.ci
def test_all_jobs_change_while_their_queue_moves(owners):
    queue = owners.queue(type="ordered")
    specs = [
        {"topic": "work.a", "params": {"n": n % 3}, "payload": bytes(8000)} for n in range(1200)
    ]
    jobs = owners.a.jobs.add_many(specs)
    with ThreadPoolExecutor() as pool:
        moved = pool.submit(queue.move, "b", timeout=DEADLINE)
        assert jobs[0].change(priority=1, timeout=DEADLINE)
        for priority in (5, 6, 9):
            tally = owners.c.jobs.change(
                where="n = 1", cluster_queues=True, priority=priority, timeout=DEADLINE
            )
            assert (tally.refused, tally.away) == (0, [])
            found = owners.c.jobs.find(where="n = 1", everywhere=True, limit=1000)
            assert {job.priority for job in found} <= {priority}  # A search can miss moving jobs.
        moved.result()
    holds(owners.b, len(jobs))
    assert [job.priority for job in owners.b.jobs.find(limit=1200)] == [1, 9, 4] + [4, 9, 4] * 399
    consume(owners.b).expect(jobs)


@pytest.mark.ci
def test_all_jobs_stop_while_their_queue_moves(owners):
    queue = owners.queue()
    owners.a.jobs.add_many(
        [{"topic": f"work.{n % 6}", "payload": bytes(8000)} for n in range(1200)]
    )
    with ThreadPoolExecutor() as pool:
        moved = pool.submit(queue.move, "b", timeout=DEADLINE)
        for n in range(6):
            tally = owners.c.jobs.stop(topic=f"work.{n}", everywhere=True, timeout=DEADLINE)
            assert (tally, tally.refused) == (200, 0)
        moved.result()


def test_an_app_tester_records_a_change():
    app = headrace.App("shop")

    @app.task
    def bill() -> None: ...

    with headrace.testing.AppTester():
        first, second = bill.using(**LATER).enqueue(), bill.enqueue()
        assert first.change(priority=0)
        assert app.client.jobs.get(first.id).priority == 0
        assert app.client.jobs.change(topic="*", run_now=True) == 1
        with pytest.raises(headrace.Invalid):
            second.change()
        second.result()
        assert not app.client.jobs.change(second.id, priority=9)
