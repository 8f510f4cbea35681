"""key_until="done" does not order the parts of its job, so such a workflow causes one warning."""

import asyncio
import json
import sqlite3
from contextlib import closing

import headrace
import pytest
from commands import say
from headrace import WorkflowSpec, aio, outbox
from waiting import wait_for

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


def with_inner_parent(owner):
    owner.jobs.add_workflow(WorkflowSpec({"topic": "report"}, [SPEC]))


@pytest.mark.parametrize(
    "add", [with_task, with_jobs, with_asyncio, with_outbox, with_inner_parent]
)
def test_an_added_workflow_warns_at_the_callers_line(owner, add):
    with pytest.warns(RuntimeWarning, match="returns the workflow") as caught:
        add(owner)
    assert [one.filename for one in caught] == [__file__]


def logged(caplog):
    code = "workflow.parts_not_ordered"
    return [one.message for one in caplog.records if getattr(one, "headrace_code", "") == code]


def with_sql(owner, path):
    lines = [{"topic": "book", **HELD}, {"topic": "fetch", "parent": 1}]
    with closing(sqlite3.connect(path)) as db, db:
        outbox.create(db)
        db.execute(
            "INSERT INTO headrace_outbox (kind, topic, payload) VALUES ('workflow', 'book', ?)",
            ["\n".join(map(json.dumps, lines))],
        )
    outbox.Relay(owner, f"sqlite:{path}").once()


def test_a_handler_a_transaction_and_a_relay_log_the_warning(owner, tmp_path, caplog):
    with_handler(owner)
    with_transaction(owner)
    with_sql(owner, tmp_path / "app.db")
    wait_for(lambda: len(logged(caplog)) == 3)
    assert all("the parts of book" in message for message in logged(caplog))


def test_the_command_warns(owner):
    added = say(owner, "job add fetch --then book --key tenant --key-until done")
    assert added.stderr.count("does not order the parts of book") == 1


def test_a_job_that_returns_a_workflow_causes_no_warning(owner, caplog):
    owner.consume(["fetch", "book"], lambda job: None)
    owner.consume("plan", lambda job: WorkflowSpec({"topic": "book", "deadline": "1h"}, SPEC.parts))
    owner.jobs.add_workflow(WorkflowSpec({"topic": "plan", **HELD})).result(60)
    assert logged(caplog) == []
