"""Other content under a used ID is refused, and a true repeat is not."""

import sqlite3
from contextlib import closing

import headrace
import pytest
from headrace import WorkflowSpec, outbox
from headrace._values.metadata import with_order
from processes import DEADLINE

ID = "17" * 16
SIZES = [14, 100_000]


def refused():
    return pytest.raises(headrace.Invalid, match=r"the id \w+ belongs to")


def check_payload(jobs, size, id=ID, **options):
    with refused():
        jobs.add("pay", payload=b"b" * size, id=id, **options)
    assert jobs.add("pay", payload=b"a" * size, id=id, **options).id == id


@pytest.mark.parametrize("size", SIZES)
def test_a_payload_is_compared_for_as_long_as_the_id_is_known(tmp_path, size):
    with headrace.Node(data=tmp_path) as node, headrace.connect(node.endpoint) as client:
        job = client.jobs.add("pay", payload=b"a" * size, id=ID)
        check_payload(client.jobs, size)
        node.consume("pay", lambda _: None)
        job.result(DEADLINE)
        check_payload(client.jobs, size)
        node.jobs.remove(ID)
    with headrace.Node(data=tmp_path) as node:
        check_payload(node.jobs, size)
        assert node.jobs.count() == 0


@pytest.mark.parametrize("level", ["disk", "memory"])
@pytest.mark.parametrize("size", SIZES)
def test_the_payload_under_a_generated_id_is_compared(node, size, level):
    check_payload(node.jobs, size, node.jobs.add("pay", payload=b"a" * size, level=level).id)


def test_one_add_cannot_have_two_payloads_under_one_id(node):
    with refused():
        node.jobs.add_many([{"topic": "pay", "payload": one, "id": ID} for one in (b"a", b"b")])
    assert node.jobs.count() == 0


def workflow(id=ID, count=1, **part):
    return WorkflowSpec({"topic": "sum", "id": id}, [WorkflowSpec({"topic": "a", **part})] * count)


def test_the_parts_of_a_workflow_are_compared(node):
    node.jobs.add_workflow(workflow(params={"n": 1}))
    for other in workflow(params={"n": 2}), workflow(params={"n": 1}, payload=b"x"):
        with refused():
            node.jobs.add_workflow(other)
    with refused():
        node.jobs.add("sum", id=ID)
    assert node.jobs.add_workflow(workflow(params={"n": 1}, headers={"try": "2"})).id == ID
    generated = node.jobs.add_workflow(workflow(id=None)).id
    assert node.jobs.add_workflow(workflow(id=generated)).id == generated
    with refused():
        node.jobs.add_workflow(workflow(id=generated, count=2))
    assert node.jobs.count() == 4


@pytest.mark.parametrize("size", [1, 2 << 20])
def test_the_order_of_a_dict_does_not_count(node, size):
    with closing(headrace.App("shop", node=node.endpoint)) as app:
        step = app.task(lambda values: None, name="step")

        def enqueue(values):
            step.using(id="18" * 16).enqueue(values)
            step.bind(values).then(step).using(id=ID).enqueue()

        enqueue({"a": "x" * size, "b": 1})
        enqueue({"b": 1, "a": "x" * size})
        with refused():
            step.bind({"a": "x" * size, "b": 2}).then(step).using(id=ID).enqueue()
    assert node.jobs.count() == 3


def test_an_outbox_row_with_another_payload_is_dead(node, tmp_path):
    with closing(sqlite3.connect(tmp_path / "app.db")) as db:
        outbox.create(db)
        for payload in b"a", b"b", b"a":
            outbox.add(db, "pay", payload=payload * 1000, id=ID)
        db.commit()
        outbox.Relay(node, f"sqlite:{tmp_path / 'app.db'}").once()
        dead = db.execute("SELECT payload FROM headrace_outbox WHERE state = 'DEAD'").fetchall()
    assert dead == [(b"b" * 1000,)] and node.jobs.count() == 1


def test_a_different_event_refuses_its_whole_transaction(node):
    node.subscribe("order", lambda event: None, durable="billing")
    node.publish("order.paid", {"n": 1}, durable=True, id=ID)
    with refused():
        node.publish("order.paid", {"n": 2}, durable=True, id=ID)
    for id in ID, "18" * 16:
        with refused(), node.transaction() as transaction:
            transaction.add("ship")
            transaction.publish("order.paid", {"n": 1}, id=id)
            transaction.publish("order.paid", {"n": 2}, id=id)
    assert node.jobs.count() == 0
    assert node.publish("order.paid", {"n": 1}, durable=True, id=ID).repeated


def test_the_order_of_a_dict_in_a_typed_event_does_not_count(node):
    node.subscribe("order", lambda event: None, durable="billing")
    for lines in {"pen": 1, "ink": 2}, {"ink": 2, "pen": 1}:
        stored = node.publish("order.paid", with_order({"lines": lines}), durable=True, id=ID)
    assert stored.repeated
