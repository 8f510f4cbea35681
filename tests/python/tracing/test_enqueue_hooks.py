"""`@app.around_enqueue` runs around each way to enqueue, and gives the jobs its headers."""

import asyncio
import contextlib
import sqlite3

import headrace
import pytest
from headrace import outbox
from processes import DEADLINE
from waiting import wait_for


@pytest.fixture
def app(node):
    made = headrace.App("shop")
    with made.running_on(node):
        yield made


def test_a_hook_sees_each_enqueue_and_its_headers_reach_each_job(app, node, tmp_path):
    calls, seen = [], []

    @app.around_enqueue
    def add_tenant(topic, count, headers):
        calls.append((topic.removeprefix("shop."), count))
        headers["tenant"] = "oak"
        yield

    @app.task
    def leaf():
        seen.append(headrace.current_job().headers)

    @app.task
    def branch():
        leaf.enqueue()
        return leaf.bind().then(leaf.bind())

    async def with_asyncio():
        await leaf.aenqueue()
        await leaf.aenqueue_many([()] * 2)
        await leaf.bind().aenqueue()

    part = leaf.bind()
    leaf.enqueue()
    leaf.enqueue_many([()] * 3)
    asyncio.run(with_asyncio())
    headrace.gather(part, part).then(part).on_error(part).enqueue()
    with contextlib.closing(sqlite3.connect(tmp_path / "shop.db")) as db:
        outbox.create(db)
        leaf.using(db=db).enqueue()
        db.commit()
    outbox.Relay(node, f"sqlite:{tmp_path / 'shop.db'}").once()
    branch.enqueue()
    for task in leaf, branch:
        node.consume(task.topic, task.run_job)
    wait_for(lambda: len(seen) == 15, DEADLINE, lambda: str(len(seen)))
    assert seen == [{"tenant": "oak"}] * 15
    counts = [("leaf", count) for count in (1, 3, 1, 2, 1, 4, 1)]
    assert calls == [*counts, ("branch", 1), ("leaf", 1), ("leaf", 2)]


def test_the_headers_of_a_job_take_precedence_also_in_the_test_fixture(headrace_app):
    app = headrace.App("shop")
    app.around_enqueue(lambda _, __, headers: contextlib.nullcontext(headers.update(a="1", b="2")))
    task = app.task(lambda: headrace.current_job().headers, name="work", headers={"a": "own"})
    job = task.enqueue()
    headrace_app.run_all()
    assert job.result() == app.client.jobs.get(job.id).headers == {"a": "own", "b": "2"}


def test_a_hook_copies_the_deepest_workflow(app, node):
    app.around_enqueue(lambda _, __, headers: contextlib.nullcontext(headers.update(a="1")))
    workflow = step = app.task(lambda: None, name="work").bind()
    for _ in range(999):
        workflow = workflow.then(step)
    workflow.enqueue()
    assert node.jobs.get(node.jobs.find(state="QUEUED")[0].id).headers == {"a": "1"}


def test_a_hook_can_refuse_an_enqueue_but_cannot_hide_a_failure(app, node):
    @app.around_enqueue
    def check(topic, count, headers):
        if count > 1:
            raise PermissionError("one at a time")
        with contextlib.suppress(headrace.NotFound):
            yield

    task = app.task(lambda: None, name="work")
    with pytest.raises(PermissionError):
        task.enqueue_many([(), ()])
    with pytest.raises(headrace.NotFound):
        task.using(queue="missing").enqueue()
    assert node.jobs.count() == 0


def test_a_wrong_hook_is_refused(app):
    async def later(topic, count, headers):
        yield

    with pytest.raises(TypeError, match="cannot be async"):
        app.around_enqueue(later)
    with pytest.raises(TypeError, match=r"must take the arguments \(topic, count, headers\)"):
        app.around_enqueue(lambda headers: None)


def test_using_copies_the_headers(app, node):
    headers = {"a": "1"}
    task = app.task(lambda: None, name="work").using(headers=headers)
    headers["a"] = "2"
    assert node.jobs.get(task.enqueue().id).headers == {"a": "1"}
