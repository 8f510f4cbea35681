"""Workflows of plain jobs, through nodes, clients, transactions, handlers and asyncio."""

import asyncio
import sqlite3
from datetime import datetime, timezone

import headrace
import pytest
from headrace import JobParts, WorkflowSpec, aio, outbox
from waiting import wait_for


def job(topic, parts=(), **more):
    links = {name: more.pop(name) for name in ("on_failure", "on_error") if name in more}
    return WorkflowSpec({"topic": topic, **more}, parts, **links)


def squares(count, **more):
    return job("collect", (job("square", params={"n": n}) for n in range(count)), **more)


def fail(running):
    raise headrace.Cancel("no luck")


@pytest.fixture
def busy(node):
    node.consume("square", lambda running: running.params["n"] ** 2, 4)
    node.consume("collect", lambda running: [part.result for part in running.parts()])
    node.consume("fail", fail)
    return node


@pytest.mark.parametrize("count", [0, 1, 5000])  # 5,000 outcomes need two pages.
def test_a_parent_reads_the_results_in_the_order_of_its_parts(busy, count):
    with headrace.connect(busy.endpoint) as client:
        assert client.jobs.add_workflow(squares(count)).result(60) == [n * n for n in range(count)]


@pytest.mark.long
def test_a_client_adds_100000_parts_with_results_of_1_kib(node):
    def result_of(n):
        return f"{n:01024}"

    def count_right(running):
        return sum(part.result == result_of(n) for n, part in enumerate(running.parts()))

    node.consume("square", lambda running: result_of(running.params["n"]))
    node.consume("collect", count_right)
    with headrace.connect(node.endpoint) as client:
        assert client.jobs.add_workflow(squares(100_000)).result(200) == 100_000


def test_a_waiting_parent_shows_its_parts(busy):
    parts = [job("square", params={"n": 3}), job("nobody"), job("fail")]
    root = busy.jobs.add_workflow(job("collect", parts))
    wait_for(lambda: root.info().parts == JobParts(total=3, succeeded=1, unsuccessful=1))
    info = root.info()
    assert (info.state, info.workflow, info.parent) == ("DELAYED", root.id, None)
    assert info.to_dict()["parts"] == {"total": 3, "succeeded": 1, "unsuccessful": 1}

    reader = headrace.connect(busy.endpoint).jobs.parts(root.id)  # It keeps the client open.
    good, bad = reader
    assert reader.total == 3
    assert (good.index, good.state, good.result, good.error) == (0, "SUCCEEDED", 9, "")
    assert (bad.index, bad.state, bad.result, bad.error) == (2, "ERROR", None, "no luck")
    part = busy.jobs.get(bad.id)
    assert (part.workflow, part.parent, part.parts) == (root.id, root.id, None)
    assert (bad.finished, bad.retried_as) == (part.finished, None)
    with pytest.raises(headrace.Invalid):
        busy.jobs.parts(bad.id)


def test_a_failed_part_fails_its_parent_unless_the_parent_runs_anyway(busy):
    seen = []
    busy.consume("alarm", lambda running: seen.extend(running.parts()))
    parts = [job("fail"), job("square", params={"n": 2})]
    assert busy.jobs.add_workflow(job("collect", parts, on_failure="run")).result(20) == [None, 4]
    root = busy.jobs.add_workflow(job("collect", parts, on_error={"topic": "alarm"}))
    with pytest.raises(headrace.JobFailed, match="no luck"):
        root.result(20)
    assert [(part.id, part.state) for part in wait_for(lambda: seen)] == [(root.id, "ERROR")]


def test_a_transaction_and_a_handler_add_workflows_only_if_they_succeed(busy):
    with pytest.raises(KeyError), busy.transaction() as tx:
        tx.add_workflow(squares(2))
        raise KeyError

    def add_and_fail(running):
        running.add_workflow(squares(2))
        fail(running)

    busy.consume("add.fail", add_and_fail)
    with pytest.raises(headrace.JobFailed):
        busy.jobs.add("add.fail").result(20)
    assert busy.jobs.count(topic="square") == 0

    with busy.transaction() as tx:
        id = tx.jobs.add_workflow(squares(3))
    assert tx.commit().jobs == [id]
    assert busy.jobs.handle(id).result(20) == [0, 1, 4]
    busy.consume("add", lambda running: running.add_workflow(squares(2)))
    assert busy.jobs.handle(busy.jobs.add("add").result(20)).result(20) == [0, 1]


def test_a_handler_returns_a_workflow(busy):
    busy.consume("split", lambda running: squares(3))
    assert busy.jobs.add("split").result(20) == [0, 1, 4]
    busy.consume("wrong", lambda running: job("collect", ["square"]))
    with pytest.raises(headrace.JobFailed, match="expected a headrace.WorkflowSpec, found str"):
        busy.jobs.add("wrong").result(20)


def test_a_repeated_add_stores_nothing(node):
    first = node.jobs.add_workflow(squares(2, unique="once"))
    again = node.jobs.add_workflow(squares(2, unique="once"))
    assert (again.id, again.existed, first.existed) == (first.id, True, False)
    assert node.jobs.count(topic="*") == 3


def test_async_code_adds_returns_and_reads_workflows(tmp_path):
    async def square(running):
        return running.params["n"] ** 2

    async def collect(running):
        return [part.result async for part in running.parts()]

    async def split(running):
        return squares(2)

    async def main():
        async with aio.Node(data=tmp_path) as node, aio.connect(node.endpoint) as client:
            node.consume("square", square)
            node.consume("split", split)
            root = await client.jobs.add_workflow(squares(3))
            while (await root.info()).parts.succeeded < 3:
                await asyncio.sleep(0.01)
            assert [part.result async for part in await client.jobs.parts(root.id)] == [0, 1, 4]
            node.consume("collect", collect)
            assert await root == [0, 1, 4]
            assert await (await node.jobs.add("split")) == [0, 1]
            async with node.transaction() as tx:
                id = tx.add_workflow(squares(1))
            assert await (await node.jobs.handle(id)) == [0]

    asyncio.run(asyncio.wait_for(main(), 60))


def chain(levels):
    workflow = job("collect")
    for _ in range(levels - 1):
        workflow = job("collect", [workflow])
    return workflow


def doubled(times, leaf):
    for _ in range(times):
        leaf = job("collect", [leaf, leaf])
    return leaf


def cycle():
    workflow = job("collect")
    workflow.parts = (workflow,)
    return workflow


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: chain(1001), "1000 levels"),
        (lambda: chain(100_000), "1000 levels"),
        (cycle, "1000 levels"),
        (lambda: job("collect", [job("square")] * 120_000), "120000 jobs"),
        (lambda: doubled(60, job("square")), "120000 jobs"),
        (lambda: doubled(16, job("square", payload=bytes(2**23))), "32 MiB"),
        (lambda: doubled(16, job("square", params={"n": bytes(2**19)})), "32 MiB"),
        (lambda: job("collect", [job("square", unique="a")]), "only for the last job"),
        (lambda: job("collect", [job("square", level="memory")]), "level memory"),
        (lambda: job("collect", [job("square", priorty=1)]), "'square' of the workflow.*priority"),
        (lambda: job("collect", on_failure="ignore"), "on_failure"),
        (lambda: WorkflowSpec("collect"), "expected a dict"),
    ],
)
def test_an_invalid_workflow_is_refused_whole(node, make, message):
    with pytest.raises(headrace.Invalid, match=message):
        node.jobs.add_workflow(make())
    assert node.jobs.count(topic="*") == 0


def test_a_workflow_may_have_1000_levels(node):
    node.jobs.add_workflow(chain(1000))
    assert node.jobs.count(topic="*") == 1000


def test_an_outbox_row_carries_a_whole_workflow(busy, tmp_path):
    now = datetime(2096, 1, 1, tzinfo=timezone.utc)
    busy.consume("echo", lambda running: [running.params, bytes(running.payload)])
    echo = job("echo", params={"$own": b"\0", "at": now}, payload=b"\xff", expires=now, priority=7)
    workflow = job("collect", [squares(2), echo, job("fail")], on_failure="run", id="ab" * 16)
    with sqlite3.connect(tmp_path / "app.db") as db:
        outbox.create(db)
        id = outbox.add_workflow(db, workflow)
    assert db.execute("SELECT id, kind, topic FROM headrace_outbox").fetchall() == [
        ("ab" * 16, "workflow", "collect")
    ]
    assert outbox.lookup(db, busy, id).state == "PENDING"
    db.close()
    with busy.relay(f"sqlite:{tmp_path / 'app.db'}"):
        result = busy.jobs.handle(id, 20).result(20)
    assert result == [[0, 1], [{"$own": b"\0", "at": now}, b"\xff"], None]
    assert [info.priority for info in busy.jobs.find(topic="echo")] == [7]
