"""key_until="done" orders only returned workflows, so an added workflow causes one warning."""

import asyncio
import sqlite3
from contextlib import closing

import headrace
import pytest
from headrace import WorkflowSpec, aio, outbox

HELD = {"key": "tenant", "key_until": "done"}
SPEC = WorkflowSpec({"topic": "book", **HELD}, [WorkflowSpec({"topic": "fetch"})])


@pytest.fixture
def owner(tmp_path):
    with headrace.Node(data=tmp_path / "store") as node:
        yield node


def with_task(owner):
    app = headrace.App("books", node=owner.endpoint)
    task = app.task(lambda _: None, name="step")

    @app.around_enqueue
    def sign(topic, count, headers):  # A header makes the app copy the workflow.
        headers["user"] = "ada"
        yield

    with closing(app):
        task.bind(0).then(task).using(**HELD).enqueue()


def with_jobs(owner):
    owner.jobs.add_workflow(SPEC)


def with_asyncio(owner):
    async def add():
        async with aio.connect(owner.endpoint) as client:
            await client.jobs.add_workflow(SPEC)

    asyncio.run(add())


def with_handler(owner):
    owner.consume("plan", lambda job: job.add_workflow(workflow=SPEC))
    owner.jobs.add("plan").result(60)


def with_transaction(owner):
    with owner.transaction() as transaction:
        transaction.add_workflow(SPEC)


def with_outbox(_):
    with closing(sqlite3.connect(":memory:")) as db:
        outbox.create(db)
        outbox.add_workflow(db, SPEC)


@pytest.mark.parametrize(
    "add", [with_task, with_jobs, with_asyncio, with_handler, with_transaction, with_outbox]
)
def test_an_added_workflow_warns_at_the_callers_line(owner, add):
    with pytest.warns(RuntimeWarning, match="returns the workflow") as caught:
        add(owner)
    assert [one.filename for one in caught] == [__file__]


@pytest.mark.filterwarnings("error")
def test_a_job_that_returns_a_workflow_causes_no_warning(owner):
    owner.consume(["fetch", "book"], lambda job: None)
    owner.consume("plan", lambda job: SPEC)
    plan = WorkflowSpec({"topic": "plan", "key": "other", "key_until": "done"})
    owner.jobs.add_workflow(plan).result(60)
