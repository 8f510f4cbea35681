"""A job that is added by its topic gets the keys of its task, or is refused."""

import sqlite3
from contextlib import closing
from typing import Literal
from uuid import UUID

import headrace
import pytest
from commands import say
from headrace import WorkflowSpec, outbox
from processes import DEADLINE
from task_types import Color
from waiting import wait_for


@pytest.fixture
def app(node):
    with closing(headrace.App("shop", node=node.endpoint)) as made:
        yield made


def declare(app, node, annotation=None, **options):
    def charge(order=0, account="guest"):
        pass

    charge.__annotations__ = {} if annotation is None else {"order": annotation}
    task = app.task(charge, name="shop.charge", **options)
    app.declare_tasks(node)
    return task


def test_every_way_to_add_a_job_gets_the_keys(app, node, tmp_path):
    task = declare(app, node, key="of {account}", unique="{order}")

    def params(order):
        return {"order": order, "account": "ada"}

    node.jobs.add(task.topic, params(1))
    say(node, "job add shop.charge order:=2 account=ada")
    node.consume("parent", lambda job: job.add(task.topic, params(3)))
    node.jobs.add("parent").result(DEADLINE)
    with node.transaction() as transaction:
        transaction.add(task.topic, params(4))
    with closing(sqlite3.connect(tmp_path / "shop.db")) as db, db:
        outbox.create(db)
        outbox.add(db, task.topic, params(5))
    node.relay(f"sqlite:{tmp_path / 'shop.db'}")
    root = WorkflowSpec({"topic": task.topic, "params": params(6)}, [WorkflowSpec({"topic": "a"})])
    node.jobs.add_workflow(root)
    wait_for(lambda: node.jobs.count(topic=task.topic) == 6)
    found = {job.unique: job.key for job in node.jobs.find(topic=task.topic)}
    assert found == {str(order): "of ada" for order in range(1, 7)}
    many = app.client.jobs.add_many([{"topic": task.topic, "params": params(n)} for n in (6, 7, 7)])
    assert [job.existed for job in many] == [True, False, True]


def test_each_job_of_a_large_add_gets_its_own_key(app, node):
    task = declare(app, node, key="{order}")
    jobs = [{"topic": task.topic, "params": {"order": n}} for n in range(20_000)]
    with pytest.raises(headrace.Invalid, match="no string or integer named 'order'"):
        app.client.jobs.add_many([*jobs, {"topic": task.topic}])
    assert node.jobs.count() == 0
    assert app.client.jobs.add_many(jobs)[-1].info().key == "19999"


@pytest.mark.parametrize(
    ("annotation", "value", "stored"),
    [
        (int, -17, -17),
        (None, 2**64 - 1, 2**64 - 1),
        (str | None, "ü{account}", "ü{account}"),
        (str | int, "", ""),
        (str, "x" * 256, "x" * 256),
        (Literal["a", "b"], "a", "a"),
        (Color, Color.RED, "red"),
    ],
)
def test_the_store_and_the_task_give_the_same_key(app, node, annotation, value, stored):
    task = declare(app, node, annotation, unique="{order}")
    assert node.jobs.add(task.topic, {"order": stored}).id == task.enqueue(value).id


@pytest.mark.parametrize(
    ("template", "annotation", "params"),
    [
        ("{order}", None, {}),
        ("{order}", None, {"order": 1.5}),
        ("{order}", None, {"order": True}),
        ("{order}", UUID, {"order": "A" * 32}),
        ("{order:05d}", int, {"order": 1}),
        ("{order[id]}", dict, {"order": {"id": 1}}),
    ],
)
@pytest.mark.parametrize("option", ["key", "unique"])
def test_any_other_job_needs_a_key_of_its_own(app, node, option, template, annotation, params):
    task = declare(app, node, annotation, **{option: template})
    with pytest.raises(headrace.Invalid, match=f"declares {option}=.*pass the option {option}"):
        app.client.jobs.add(task.topic, params)
    assert getattr(node.jobs.add(task.topic, params, **{option: "own"}).info(), option) == "own"


def test_a_key_comes_with_its_options(app, node):
    task = declare(app, node, unique="all", unique_for="1h", unique_after="any")
    first = node.jobs.add(task.topic)
    first.stop()
    assert node.jobs.add(task.topic).id == first.id


def test_a_removed_key_stays_removed(app, node):
    task = declare(app, node, key="{account}", unique="{order}")
    info = node.jobs.get(task.using(key=None, unique=None).enqueue(1, "ada").id)
    assert (info.key, info.unique) == (None, None)


def test_a_job_from_before_the_declaration_can_be_repeated_and_retried(app, node):
    first = node.jobs.add("shop.charge", id="17" * 16)
    declare(app, node, key="{account}")
    assert node.jobs.add("shop.charge", id=first.id).id == first.id
    wait_for(lambda: first.info().state == "ERROR")
    assert first.retry().info().key is None


def test_a_workflow_that_would_ignore_a_key_is_refused(app, node):
    task = declare(app, node, key="k", key_until="done", unique="u")
    with pytest.raises(headrace.Invalid, match="only the last job"):
        node.jobs.add_workflow(WorkflowSpec({"topic": "a"}, [WorkflowSpec({"topic": task.topic})]))
    with pytest.raises(headrace.Invalid, match="cannot order the parts"):
        node.jobs.add_workflow(WorkflowSpec({"topic": task.topic}, [WorkflowSpec({"topic": "a"})]))


def test_jobs_from_before_the_declaration_get_the_keys(app, node):
    def add(order, **params):
        return node.jobs.add("shop.charge", {"order": order, **params})

    jobs = [add(order, account="ada") for order in (1, 2, 1, 3)]
    keyless = add(4)
    declare(app, node, key="{account}", unique="{order}")
    runs = []
    node.consume("shop.charge", lambda job: runs.append((job.params["order"], job.key)), 4)
    wait_for(lambda: node.jobs.count(state="SUCCEEDED") == 3 and keyless.info().state == "ERROR")
    assert runs == [(1, "ada"), (2, "ada"), (3, "ada")]
    assert jobs[2].info().state == "DROPPED"
    assert "to run the job without the key, retry it" in keyless.info().error
    keyless.retry().result(DEADLINE)
    assert runs[-1] == (4, None)


def test_the_retry_of_a_job_from_before_the_declaration_gets_the_keys(app, node):
    def add(order):
        return node.jobs.add("shop.charge", {"order": order, "account": "ada"})

    done_later, first, duplicate = failed = [add(order) for order in (1, 2, 2)]
    for job in failed:
        job.stop()
    declare(app, node, key="{account}", unique="{order}")
    consumer = node.consume("shop.charge", lambda job: None)
    success = add(1)
    success.result(DEADLINE)
    node.jobs.remove(success.id)
    consumer.stop()
    with pytest.raises(headrace.Invalid, match="has succeeded with the same unique key"):
        done_later.retry()
    copy = first.retry().info()
    assert (copy.key, copy.unique) == ("ada", "2")
    with pytest.raises(headrace.Invalid, match="holds its unique key"):
        duplicate.retry()


def test_a_late_key_takes_no_job_out_of_a_suspended_queue(app, node):
    node.queues["payments"].set(concurrency=4)
    node.queues["default"].suspend()
    job = node.jobs.add("shop.charge", {"account": "ada"})
    declare(app, node, key="{account}", queue="payments")
    wait_for(lambda: job.info().key == "ada")
    assert job.info().queue == "default"


@pytest.mark.parametrize("level", ["disk", "memory"])
@pytest.mark.parametrize("is_holder_older", [True, False])
@pytest.mark.parametrize(
    ("first", "second", "state"),
    [
        ({"params": {"order": 8}}, {"params": {"order": 8}}, "DROPPED"),
        ({"params": {"order": "8"}}, {"params": {"order": 8}}, "ERROR"),
        ({"payload": b"a"}, {"payload": b"b"}, "ERROR"),
        ({"payload": b"a" * 999}, {"payload": b"b" * 999}, "ERROR"),
        ({"payload": b"a" * 999}, {"payload": b"a" * 999}, "DROPPED"),
        ({"payload": b"a" * 99_999}, {"payload": b"b" * 99_999}, "ERROR"),
    ],
)
def test_a_late_duplicate_stays_for_a_retry_unless_it_is_an_exact_copy(
    app, node, first, second, state, is_holder_older, level
):
    def add(options):
        return node.jobs.add("shop.charge", **{"params": {"order": 8}, "level": level, **options})

    jobs = [add(first), add(second if is_holder_older else {**second, "unique": "8"})]
    holder, duplicate = jobs if is_holder_older else reversed(jobs)
    declare(app, node, unique="{order}")
    wait_for(lambda: duplicate.info().finished)
    assert (holder.info().state, duplicate.info().state) == ("QUEUED", state)
    assert holder.id in duplicate.info().error
    holder.stop()
    if level == "disk":
        assert duplicate.retry().info().unique == "8"


def test_a_workflow_with_other_parts_is_no_exact_copy(app, node):
    def add(part):
        root = {"topic": "shop.charge", "params": {"order": 8}}
        parts = [WorkflowSpec({"topic": "part", "params": {"n": part}})]
        return node.jobs.add_workflow(WorkflowSpec(root, parts))

    first, second = add(1), add(2)
    declare(app, node, unique="{order}", unique_for="1h")
    node.consume("shop.charge", lambda job: None)
    node.consume("part", lambda job: None, 1)
    wait_for(lambda: first.info().finished and second.info().finished)
    assert {first.info().state, second.info().state} == {"SUCCEEDED", "ERROR"}


def test_a_job_joins_the_queue_of_its_task_when_that_queue_returns(app, node):
    node.queues["payments"].set(type="ordered")
    declare(app, node, key="{account}", queue="payments")
    node.queues["payments"].remove()
    job = {"topic": "shop.charge", "params": {"account": "ada"}}
    first = node.jobs.add(**job)
    app.client.jobs.add_many([job] * 5000)
    assert first.info().queue == "default"
    with pytest.raises(headrace.NotFound):
        node.jobs.add(**job, queue="payments")
    node.queues["payments"].set(type="ordered")
    assert node.jobs.count(queue="payments") == 5001
    runs = []
    node.consume("shop.charge", lambda job: runs.append(job.id), 4)
    wait_for(lambda: runs)
    assert runs[0] == first.id


@pytest.mark.parametrize("has_succeeded", [False, True])
def test_a_late_duplicate_is_not_retried_after_its_holders_success(app, node, has_succeeded):
    window = {"unique": "8", "unique_for": "1h"} if has_succeeded else {}
    holder = node.jobs.add("shop.charge", {"order": 8, "cents": 100}, **window)
    if has_succeeded:
        consumer = node.consume("shop.charge", lambda job: None)
        holder.result(DEADLINE)
        consumer.stop()
    duplicate = node.jobs.add("shop.charge", {"order": 8, "cents": 120})
    declare(app, node, unique="{order}", **({"unique_for": "1h"} if has_succeeded else {}))
    wait_for(lambda: duplicate.info().state == "ERROR")
    node.consume("shop.charge", lambda job: None)
    holder.result(DEADLINE)
    with pytest.raises(headrace.Invalid, match="has succeeded with the same unique key"):
        duplicate.retry()
