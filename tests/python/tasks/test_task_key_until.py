"""The options of an added workflow cover its parts, or the workflow is refused."""

import asyncio
import json
import sqlite3
from contextlib import closing

import headrace
import pytest
from headrace import WorkflowSpec, aio, outbox
from processes import run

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
    "add", [with_task, with_jobs, with_asyncio, with_transaction, with_outbox, with_inner_parent]
)
def test_a_parent_cannot_hold_its_key_for_its_parts(owner, add):
    with pytest.raises(headrace.Invalid, match="returns the workflow"):
        add(owner)
    assert owner.jobs.count() == 0


def test_a_relay_refuses_such_a_row(owner, tmp_path):
    path = tmp_path / "app.db"
    lines = [{"topic": "book", **HELD}, {"topic": "fetch", "parent": 1}]
    with closing(sqlite3.connect(path)) as db, db:
        outbox.create(db)
        db.execute(
            "INSERT INTO headrace_outbox (kind, topic, payload) VALUES ('workflow', 'book', ?)",
            ["\n".join(map(json.dumps, lines))],
        )
    outbox.Relay(owner, f"sqlite:{path}").once()
    with closing(sqlite3.connect(path)) as db:
        [(state, error)] = db.execute("SELECT state, error FROM headrace_outbox")
    assert state == "DEAD" and "cannot order the parts of 'book'" in error


def test_the_command_refuses_such_a_workflow(owner):
    words = "job add fetch --then book --key tenant --key-until done --node"
    added = run(*words.split(), owner.endpoint, code=None)
    assert added.returncode != 0 and "cannot order the parts of 'book'" in added.stderr


def test_a_job_that_returns_a_workflow_can_hold_its_key(owner):
    owner.consume(["fetch", "book"], lambda job: None)
    owner.consume("plan", lambda job: WorkflowSpec({"topic": "book", "deadline": "1h"}, SPEC.parts))
    owner.jobs.add_workflow(WorkflowSpec({"topic": "plan", **HELD})).result(60)


def test_the_delay_of_a_workflow_holds_back_its_parts(owner):
    with closing(headrace.App("books", node=owner.endpoint)) as app:
        first, second, last, alert = (
            app.task(lambda _: None, name=name) for name in ("first", "second", "last", "alert")
        )

        def delayed_topics(workflow):
            jobs = owner.jobs.find(tag=f"workflow:{workflow.enqueue().id}")
            return {job.topic for job in jobs if job.not_before}

        chain = first.bind(0).then(second)
        later = chain.using(delay="1h")
        assert delayed_topics(later.on_error(alert).using(priority=1)) == {"first", "second"}
        assert delayed_topics(later.then(last)) == {"first", "second"}
        assert delayed_topics(later.using(delay=None)) == set()
        assert delayed_topics(chain.then(last.using(delay="1h"))) == {"last"}
